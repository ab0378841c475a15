"""The disk twin: blobs and scenes over a shelf of blocks. Synchronous; the node calls it from threads.

`put`, `put_blob`, `put_tree` and `put_pinned` are durable when they return, and what `missing` says is whole is durable too;
between those, blocks that are fetched one by one are not synced one by one.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from mmap import ACCESS_READ, mmap
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO

from mesh.blocks.blend_file import ZSTD, decompress
from mesh.blocks.chunking import cut
from mesh.blocks.disk import fault
from mesh.blocks.disk_cache import DiskCache
from mesh.blocks.errors import BadRecipe, BadTree, BlockAbsent, BlockCorrupt, NoRoomToUnpack, WrongBytes
from mesh.blocks.formats import REST
from mesh.blocks.index import Row
from mesh.blocks.recipe import (
    BLOCK_MAX,
    INLINE_MAX,
    BlobKind,
    Part,
    RecipeEntry,
    build_recipes,
    inline_recipe,
)
from mesh.blocks.tree import TreeEntry, encode_tree
from mesh.blocks.walk import missing_parts, missing_under, present_blocks, read_blob, read_tree, unpack_block
from mesh.config.aside import make_folder
from mesh.model.ids import Digest
from mesh.wire.blocks import BlockData

_FOLDER_BYTES = 4096

Saved = tuple[Part, ...] | WrongBytes | BadRecipe
"""The parts under a block that are missing here; or that it is the peer's fault; or the blob's."""


class BlockStore(DiskCache):
    """Blobs by the digests of their roots. See BlockShelf for blocks, pins and the cap."""

    def put_blob(self, chunks: Iterable[bytes], kind: BlobKind = BlobKind.BYTES) -> tuple[Digest, int]:
        """Cut bytes into blocks, by their format where it is known, and store them durably, holding a few
        megabytes at a time; a Blender file is on the disk meanwhile. Returns (root, bytes). Raises DiskFault.

        A compressed Blender file is read back uncompressed: other versions of zstd than Blender's give other bytes.
        """
        source = iter(chunks)
        head = bytearray()
        for chunk in source:
            head += chunk
            if len(head) > INLINE_MAX:
                break
        else:
            return self.put(inline_recipe(bytes(head), kind)), len(head)
        whole = chain((bytes(head),), source)
        if kind is BlobKind.BYTES and head.startswith((b"BLENDER", ZSTD)):
            return self._put_blend(self._spool(whole))
        return self._put_pieces(cut(whole, (REST,) if kind is BlobKind.TREE else None), kind)

    def _put_blend(self, file: mmap) -> tuple[Digest, int]:
        from mesh.blocks.blend import take_apart  # here, as most nodes should not pay for numpy

        try:
            plain = self._spool(decompress(memoryview(file))) if file[:4] == ZSTD else file
            parts = take_apart(memoryview(plain))
        except ValueError:
            return self._put_pieces(cut(iter(partial(file.read, BLOCK_MAX), b"")), BlobKind.BYTES)
        root, _ = self._put_pieces(cut(parts.chunks, parts.segments), BlobKind.BLEND)
        return root, len(plain)

    def _put_pieces(self, pieces: Iterable[bytes], kind: BlobKind) -> tuple[Digest, int]:
        with self._guarding() as add:
            leaves = [RecipeEntry(add(piece), len(piece)) for piece in pieces]
            for recipe in build_recipes(leaves, kind):
                root = add(recipe)
        self.flush()
        return root, sum(leaf.length for leaf in leaves)

    def _spool(self, chunks: Iterable[bytes]) -> mmap:
        """All of them, at least one, in a file that is gone when nobody looks at it any more. Raises DiskFault."""
        try:
            make_folder(self._partial)
            with TemporaryFile(dir=self._partial) as file:
                for chunk in chunks:
                    self._with_room(partial(_write_at, file, file.tell(), chunk), len(chunk))
                return mmap(file.fileno(), 0, access=ACCESS_READ)
        except OSError as error:
            raise fault(self.folder, error) from error

    def put_tree(self, entries: Iterable[TreeEntry]) -> Digest:
        """Store a scene's table of files, durably. Raises BadTree, DiskFull."""
        return self.put_blob((encode_tree(entries),), BlobKind.TREE)[0]

    def put_pinned(self, blocks: Mapping[Digest, bytes], pins: Sequence[tuple[bytes, Digest | None]]) -> None:
        """Store blocks under their names, durably, many with one sync; pin before that, in order, roots for
        owners (None lets all go that is pinned for one). Raises DiskFull."""
        if pins:
            self.pin_all(pins)
        if blocks:
            self._add([self._row(digest, data) for digest, data in blocks.items()])
            self.flush()

    def save(self, blocks: Sequence[tuple[Part, BlockData]]) -> list[Saved]:
        """Check blocks from peers, and store the good ones in the form they came in. Answers for each of them.

        Not durable before `missing` says that their blob is whole, or `flush`. Raises DiskFault.
        """
        checked: list[Saved] = []
        rows = {}
        for part, block in blocks:
            try:
                _, recipe = unpack_block(part, block)
            except (WrongBytes, BadRecipe) as error:
                checked.append(error)
            else:
                checked.append(() if recipe is None else recipe.parts)
                rows[part.digest] = Row(part.digest, block.form, len(block.data), block.data)
        self._add(list(rows.values()))
        return [self._missing_under(each) if isinstance(each, tuple) else each for each in checked]

    def _missing_under(self, parts: tuple[Part, ...]) -> Saved:
        try:
            return missing_under(self, parts)
        except BadRecipe as error:
            return error

    def missing(self, root: Digest) -> tuple[Part, ...]:
        """What is not here yet of a blob, as far as the recipes that are here tell; of a tree, of its files
        too. When the answer is empty the whole is durable. Raises BadRecipe, BadTree."""
        missing = missing_parts(self, root)
        if not missing:
            self.flush()
        return missing

    def take_up(self, root: Digest) -> bool:
        """Whether all of a blob is here; it then counts as just stored. Raises BadRecipe."""
        if self.missing(root):
            return False
        self.touch(present_blocks(self, (root,)))
        return True

    def read_blob(self, root: Digest) -> Iterator[bytes]:
        """The blob's bytes, each block checked. Raises BlockAbsent, BlockCorrupt, BadRecipe."""
        return read_blob(self, root)

    def tree(self, root: Digest) -> tuple[TreeEntry, ...]:
        """The files of scene `root`. Raises BadTree, BadRecipe, BlockAbsent, BlockCorrupt."""
        return read_tree(self, root)

    def materialise(self, root: Digest, folder: Path, earlier: tuple[Path, Digest] | None = None) -> None:
        """Write the files of scene `root` under `folder`, which appears whole or not at all. Nothing to do
        where it exists already. `earlier` is the folder and root of another version: files that are the same there become
        hard links. Raises what `tree` and `read_blob` raise, NoRoomToUnpack and DiskFault.
        """
        if folder.exists():
            return
        files = self.tree(root)
        temporary = folder.with_name(f".{folder.name}.{os.getpid()}-{self._next_serial()}")
        try:
            make_folder(folder.parent)
            linked = self._link(files, temporary, *earlier) if earlier else set()
            files = tuple(entry for entry in files if entry not in linked)
            self.check_room(files, folder.parent)
            for entry in files:
                path = temporary / entry.path
                path.parent.mkdir(parents=True, exist_ok=True)
                self._with_room(partial(self._write_file, path, entry), entry.size)
            temporary.mkdir(parents=True, exist_ok=True)
            try:
                temporary.rename(folder)
            except OSError:
                if not folder.exists():
                    raise
        except OSError as error:
            raise fault(folder.parent, error) from error
        finally:
            shutil.rmtree(temporary, ignore_errors=True)

    def _link(self, files: Iterable[TreeEntry], folder: Path, earlier: Path, root: Digest) -> set[TreeEntry]:
        """Returns those that are linked. It only saves time and room, so whatever goes wrong leaves the rest to be written."""
        linked = set()
        with suppress(OSError, BlockAbsent, BlockCorrupt):
            for entry in set(files).intersection(self.tree(root)):
                (folder / entry.path).parent.mkdir(parents=True, exist_ok=True)
                (folder / entry.path).hardlink_to(earlier / entry.path)
                linked.add(entry)
        return linked

    def check_room(self, files: Sequence[TreeEntry], folder: Path) -> None:
        """Whether they fit onto the disk of `folder`: a few kilobytes of blocks may be terabytes of files. Raises
        NoRoomToUnpack."""
        folders = {entry.path[: entry.path.rfind("/") + 1] for entry in files}
        size = sum(entry.size for entry in files) + _FOLDER_BYTES * sum(path.count("/") for path in folders)
        room = shutil.disk_usage(folder).free
        if size > room and folder.stat().st_dev == self.folder.stat().st_dev:
            room += self.evictable()
        if size > room:
            raise NoRoomToUnpack(needed=size / 1e9, folder=folder, room=room / 1e9)

    def _write_file(self, path: Path, entry: TreeEntry) -> None:
        size = 0
        with path.open("wb") as file:
            for data in self.read_blob(entry.root):
                size += len(data)
                if size > entry.size:
                    break
                file.write(data)
        if size != entry.size:
            raise BadTree(reason=f"{entry.path!r} does not have the listed size")


def _write_at(file: IO[bytes], start: int, data: bytes) -> None:
    """Can be tried again after a failure."""
    file.seek(start)
    file.write(data)
    file.flush()
