"""The list of a scene's files that are on shared volumes. It is a file in the scene's tree, written by the submitter's node.

Each file has a *proof*: a hash of all its bytes, keyed with the submitter's ID. Only a node that has the file can compute it,
whereas every member may know the file's digest. A node that reads the volume checks the same hash, so it also notices edits.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Sequence
from functools import cache
from typing import NamedTuple

from blake3 import blake3

from mesh.blocks.recipe import INLINE_MAX
from mesh.config.volumes import Volume, on_volume
from mesh.model.ids import NodeId

_PROOF_CONTEXT = b"render mesh: proof of a file on a volume"


class VolumeFile(NamedTuple):
    name: str
    """Its path in the scene."""
    volume: str
    path: str
    """Its path relative to the volume, with forward slashes."""
    size: int
    """Its size on the volume. A compressed .blend is larger in the scene."""
    proof: str


def proof_hasher(submitter: NodeId) -> blake3:
    return blake3(key=blake3(_PROOF_CONTEXT + submitter).digest())


def is_worth_listing(size: int) -> bool:
    """Tiny files arrive with their roots. Leaving them out also keeps anyone from testing guesses of a short secret."""
    return size > INLINE_MAX


def find_on_volumes(paths: Iterable[str], volumes: Sequence[Volume]) -> list[tuple[Volume, str] | None]:
    """Return the volume and the relative path of each file that is on one, also if a link leads to its folder."""

    @cache
    def find_folder(folder: str) -> tuple[Volume, str] | None:
        return on_volume(os.path.realpath(folder), volumes) or on_volume(os.path.normpath(folder), volumes)

    found: list[tuple[Volume, str] | None] = []
    for folder, name in map(os.path.split, paths):
        place = find_folder(folder)
        found.append(place and (place[0], f"{place[1]}/{name}".lstrip("/")))
    return found


def encode_listing(submitter: NodeId, files: Iterable[VolumeFile]) -> bytes:
    return json.dumps({"submitter": submitter.hex(), "files": sorted(files)}, separators=(",", ":")).encode()


def decode_listing(data: bytes, submitter: NodeId) -> dict[str, VolumeFile]:
    """Return the files by name. The result is empty if the list is malformed, or was made by another node.

    A path counts only once, so that one job cannot try many guesses of a file's content.
    """
    try:
        listing = json.loads(data)
        files = (
            [VolumeFile(*row) for row in listing["files"]] if listing["submitter"] == submitter.hex() else []
        )
    except (ValueError, TypeError, KeyError, RecursionError):
        return {}
    valid = (
        one
        for one in files
        if tuple(map(type, one)) == (str, str, str, int, str) and is_worth_listing(one.size)
    )
    return {one.name: one for one in {(one.volume, one.path): one for one in valid}.values()}
