"""Reads a scene's files as they were stored, whatever has become of the user's files since."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cached_property

import zstandard

from mesh.blocks.blend_file import ZSTD
from mesh.blocks.errors import BadRecipe, BadTree, BlockAbsent, BlockCorrupt, DiskFault
from mesh.blocks.store import BlockStore
from mesh.blocks.tree import TreeEntry
from mesh.model.ids import Digest

_CHUNK = 1 << 20
_UNREADABLE = (BadRecipe, BadTree, BlockAbsent, BlockCorrupt, DiskFault)


class StoredFiles:
    """Reads the files of some scenes from the store. Every method does blocking I/O."""

    def __init__(self, store: BlockStore, scenes: Sequence[Digest]) -> None:
        """If several scenes have a file of the same name, that of the first one counts."""
        self._store, self._scenes = store, scenes

    @cached_property
    def entries(self) -> dict[str, TreeEntry]:
        """The files by path. Those of an evicted scene are left out."""
        found: dict[str, TreeEntry] = {}
        for scene in reversed(self._scenes):
            with suppress(*_UNREADABLE):
                found |= {entry.path: entry for entry in self._store.tree(scene)}
        return found

    def read(self, entry: TreeEntry) -> Iterator[bytes]:
        """Raises OSError if the file is no longer stored."""
        try:
            yield from self._store.read_blob(entry.root)
        except _UNREADABLE as error:
            raise OSError(str(error)) from error


def compressed_sha256(path: str, size: int, sha256: str) -> str:
    """Return the SHA-256 of a compressed `.blend` if it expands to `size` bytes with the hash `sha256`, or
    else "".

    The store keeps such a file uncompressed, so the hash of the stored bytes differs from that of the
    user's file.
    """
    compressed = hashlib.sha256()
    expanded = hashlib.sha256()

    class Source:
        def read(self, count: int) -> bytes:
            compressed.update(chunk := file.read(count))
            return chunk

    if not os.path.isfile(path):  # opening a pipe would block
        return ""
    with suppress(OSError, zstandard.ZstdError), open(path, "rb") as file:
        if not file.peek().startswith(ZSTD):
            return ""
        with zstandard.ZstdDecompressor().stream_reader(Source(), read_across_frames=True) as reader:  # type: ignore[arg-type]
            while size >= 0 and (chunk := reader.read(_CHUNK)):
                expanded.update(chunk)
                size -= len(chunk)
        if size == 0 and expanded.hexdigest() == sha256:
            return compressed.hexdigest()
    return ""
