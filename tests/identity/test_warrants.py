"""Warrants: an issuer's word about a key, and about no other key, mesh or time."""

from __future__ import annotations

from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from mesh.identity.certificates import Role, make_issuer, make_root, raw_public, utc_now
from mesh.identity.errors import Untrusted
from mesh.identity.folder import found_mesh
from mesh.identity.warrants import SIZE, Warrants, make_warrant, warrant_in

NOW = 1_800_000_000.0
ISSUER = Ed25519PrivateKey.from_private_bytes(bytes(range(32)))
MEMBER = raw_public(Ed25519PrivateKey.from_private_bytes(bytes(32)).public_key())


def issuers(*keys: Ed25519PrivateKey) -> Warrants:
    return Warrants(tuple(raw_public(key.public_key()) for key in keys))


def test_a_warrant_holds_for_its_key_until_it_expires() -> None:
    warrant = make_warrant(ISSUER, MEMBER, Role.WORKER, int(NOW))
    book = issuers(Ed25519PrivateKey.generate(), ISSUER)
    assert len(warrant) == SIZE
    assert book.role(MEMBER, warrant, NOW) is Role.WORKER
    assert book.role(MEMBER, warrant, NOW + 1.0) is None, "remembered beyond its end"


@pytest.mark.parametrize("place", [0, 7, 8, SIZE - 1])
def test_a_warrant_with_one_bit_changed_does_not_hold(place: int) -> None:
    warrant = bytearray(make_warrant(ISSUER, MEMBER, Role.WORKER, int(NOW) + 1000))
    book = issuers(ISSUER)
    assert book.role(MEMBER, bytes(warrant), NOW) is Role.WORKER
    warrant[place] ^= 1
    assert book.role(MEMBER, bytes(warrant), NOW) is None


def test_a_warrant_is_worth_nothing_for_another_key_or_in_another_mesh() -> None:
    warrant = make_warrant(ISSUER, MEMBER, Role.WORKER, int(NOW))
    other = raw_public(Ed25519PrivateKey.generate().public_key())
    assert issuers(ISSUER).role(other, warrant, NOW) is None
    assert issuers(Ed25519PrivateKey.generate()).role(MEMBER, warrant, NOW) is None


@pytest.mark.parametrize("garbage", [b"", bytes(SIZE), b"\xff" * SIZE, bytes(SIZE - 1), bytes(4096)])
def test_garbage_is_no_warrant(garbage: bytes) -> None:
    assert issuers(ISSUER).role(MEMBER, garbage, 0.0) is None


def test_every_certificate_carries_one(tmp_path: Path) -> None:
    founder = found_mesh(tmp_path / "identity", "studio", "ada")
    key = raw_public(Ed25519PrivateKey.generate().public_key())
    joiner = founder.issue(key, "grace", Role.ARTIST)

    book, now = Warrants([founder.public_key]), utc_now().timestamp()

    assert book.role(founder.public_key, founder.warrant, now) is Role.ARTIST
    assert book.role(key, warrant_in(joiner), now) is Role.ARTIST
    assert book.role(key, warrant_in(joiner), joiner.not_valid_after_utc.timestamp() + 1.0) is None


def test_a_certificate_without_one_is_refused_in_a_sentence() -> None:
    root_key = Ed25519PrivateKey.generate()
    root = make_root(root_key, "studio", utc_now())
    bare = make_issuer(root_key, root, Ed25519PrivateKey.generate().public_key(), utc_now())
    with pytest.raises(Untrusted, match="carries no warrant"):
        warrant_in(bare)
