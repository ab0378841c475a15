"""The rights of each role in a mesh. SECURITY.md has the same table for users.

A worker's or artist's role is in its node certificate. An admin's follows from an issuer certificate, which every
node knows (`mesh/roster`). Only the root key signs those, so an admin without it cannot appoint another.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum

from mesh.model.pools import POOL_WORKER


class Role(StrEnum):
    WORKER = "worker"
    ARTIST = "artist"
    ADMIN = "admin"


class Right(StrEnum):
    RENDER = "render jobs of others"
    SUBMIT = "submit jobs and manage them"
    STEER = "manage jobs of others"
    MANAGE = "manage other machines"
    ADMIT = "invite machines and renew their certificates"
    REMOVE = "remove machines from the mesh"
    ROTATE = "replace the mesh key"


RIGHTS: Mapping[Role, frozenset[Right]] = {
    Role.WORKER: frozenset({Right.RENDER}),
    Role.ARTIST: frozenset({Right.RENDER, Right.SUBMIT}),
    Role.ADMIN: frozenset(Right),
}

_BYTES = {Role.WORKER: b"w", Role.ARTIST: b"a"}
FORMAT1_MEMBER = b"m"
"""Marks a warrant of release b57ee70. That release had no roles: every member had the rights of an artist."""


def certified(role: Role) -> Role:
    """Return the role that a node certificate states for `role`. An admin's node certificate states artist."""
    return Role.ARTIST if role is Role.ADMIN else role


def to_byte(role: Role) -> bytes:
    """Encode a role for a warrant."""
    return _BYTES[certified(role)]


def from_byte(byte: bytes) -> Role | None:
    """Decode a warrant's role. Return None for one that this release does not know."""
    if byte == POOL_WORKER:
        return Role.WORKER
    if byte == FORMAT1_MEMBER:
        return Role.ARTIST
    return next((role for role, known in _BYTES.items() if known == byte), None)
