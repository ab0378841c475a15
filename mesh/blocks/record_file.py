"""A file that holds one small record: an optional header, an optional checksum, and the encoded record."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Generic, TypeVar

from mesh.config.aside import make_folder
from mesh.identity.files import write_private
from mesh.lazy.dataclasses import dataclass
from mesh.system import files

Record = TypeVar("Record")


class DamagedRecord(ValueError):
    """A record file exists but cannot be read. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class RecordFile(Generic[Record]):
    path: Path
    encode: Callable[[Record], bytes]
    decode: Callable[[bytes], Record]
    """Any exception that it raises means that the file is damaged."""
    checksum: Callable[[bytes], bytes] = lambda _data: b""
    """It must always return the same number of bytes."""
    header: bytes = b""
    """A file with a different header belongs to something else, and counts as missing."""
    is_cache: bool = False
    """A cache is neither private nor synced, and several processes may write it at once."""

    def read(self) -> Record | None:
        """Return the record, or None if the file is missing or has a different header. Raises DamagedRecord."""
        try:
            content = self.path.read_bytes()
            if not content.startswith(self.header):
                return None
            data = content[len(self.header) + len(self.checksum(b"")) :]
            if content != self._content(data):
                raise ValueError("its checksum is wrong")
            return self.decode(data)
        except FileNotFoundError:
            return None
        except Exception as error:  # no byte on disk may crash a node
            raise DamagedRecord(str(error)) from error

    def read_if_intact(self) -> Record | None:
        with suppress(DamagedRecord):
            return self.read()
        return None

    def write(self, record: Record) -> None:
        """Replace the file in one step, and wait until that is on the disk. Never call this on a node's event loop.

        Raises OSError.
        """
        content = self._content(self.encode(record))
        if self.is_cache:
            unfinished = self.path.with_name(f"{self.path.name}.{os.getpid()}")
            files.write(unfinished, content)
            files.replace(unfinished, self.path)
            return
        make_folder(self.path.parent, files.PRIVATE_FOLDER)
        with suppress(OSError):  # another user's folder; the file itself is still private
            files.make_private(self.path.parent)
        write_private(self.path, content)

    def _content(self, data: bytes) -> bytes:
        return self.header + self.checksum(data) + data
