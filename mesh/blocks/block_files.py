"""Names and reads the files that hold one block each. A file is named by its digest, with `.zst` if it is compressed."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from mesh.blocks.compression import from_form
from mesh.blocks.disk import Disk
from mesh.blocks.errors import WrongBytes
from mesh.blocks.index import BlockIndex, BlockRow
from mesh.blocks.recipe import digest_of
from mesh.model.ids import DIGEST_SIZE, Digest
from mesh.wire.blocks import BLOCK_DATA_MAX, BlockForm

_EXTENSIONS = {BlockForm.PLAIN: "", BlockForm.ZSTD: ".zst"}


class BlockFiles:
    def __init__(self, folder: Path, disk: Disk) -> None:
        self.folder = folder
        self._disk = disk

    def path(self, digest: Digest, form: BlockForm) -> Path:
        name = digest.hex()
        return self.folder.joinpath(name[0], name + _EXTENSIONS[form])

    def load(self, row: BlockRow) -> tuple[bytes, bytes]:
        """Return a block's stored bytes and its verified plain bytes. Raises OSError or WrongBytes."""
        stored = self._disk.read(self.path(row.digest, row.form)) if row.data is None else row.data
        plain = from_form(row.form, stored)
        if digest_of(plain) != row.digest:
            raise WrongBytes("a block that changed on disk")
        return stored, plain

    def rows(self) -> Iterator[BlockRow]:
        """Yield a row for each block file, based on its name."""
        return filter(None, (self._row_for(path, size) for path, size in self._disk.files(self.folder)))

    def reconcile(self, index: BlockIndex) -> bool:
        """Make the index agree with the files after an unclean shutdown. Returns whether blocks were lost.

        A row is removed if its file is missing or has the wrong size. A file without a row is indexed if
        it is an intact block that the index lacks, and deleted otherwise.
        """
        files = dict(self._disk.files(self.folder))
        lost = []
        for digest, size, form in index.by_use():
            if form is not None and files.get(path := self.path(digest, form)) == size:
                del files[path]
            elif form is not None:
                lost.append((digest, size))
        index.remove(lost)
        strays = [row for path, size in files.items() if (row := self._row_for(path, size)) is not None]
        known = index.present([row.digest for row in strays])
        adopted = {row.digest: row for row in strays if row.digest not in known and self._is_intact(row)}
        index.add(adopted.values())
        for path in files.keys() - {self.path(row.digest, row.form) for row in adopted.values()}:
            self._disk.remove(path)
        return bool(lost)

    def _row_for(self, path: Path, size: int) -> BlockRow | None:
        """Return the row for a block file based on its name, or None if it is not a block file."""
        name, dot, extension = path.name.partition(".")
        form = BlockForm.ZSTD if dot + extension == _EXTENSIONS[BlockForm.ZSTD] else BlockForm.PLAIN
        try:
            digest = Digest(bytes.fromhex(name))
        except ValueError:
            return None
        is_block = path == self.path(digest, form) and len(digest) == DIGEST_SIZE and size <= BLOCK_DATA_MAX
        return BlockRow(digest, form, size, None) if is_block else None

    def _is_intact(self, row: BlockRow) -> bool:
        try:
            self.load(row)
        except (OSError, WrongBytes):
            return False
        return True
