"""A file of keyed records that several processes append to, and that each reads only once.

A line is a key, a tab, a checksum and the record, in JSON. Lines that are damaged or cut off count as absent.
Every method blocks while the disk hangs.
"""

from __future__ import annotations

import errno
import json
import os
import secrets
import stat
import threading
import zlib
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any
from weakref import WeakValueDictionary

from mesh.jobs.results.claims import ClaimRecord, open_like
from mesh.system import files

_MAX_BYTES = 256 << 20
"""Only the end of a longer file is read."""
_COMPARED_BYTES = 256
"""How many bytes are compared at each end of the part that was read. A change in between goes unnoticed."""
_CANNOT_APPEND = (errno.ESPIPE, errno.EPERM, errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOSYS, errno.EINVAL)
_DECODER = json.JSONDecoder()


class LineLog:
    def __init__(self, path: Path) -> None:
        self.path = path
        self._lock = threading.Lock()
        self._lines: dict[str, list[bytes]] = {}
        self._spellings: dict[str, set[str]] = {}
        """The keys by their lower case. It may keep keys that have gone."""
        self._head, self._tail, self._offset = b"", b"", 0

    def append(self, records: Iterable[tuple[str, Sequence[object]]], *, sync: bool = False) -> None:
        """Raises OSError."""
        data = b"".join(_line(key, record) for key, record in records)
        if not data:
            return
        with ClaimRecord(self.path.parent).appending():  # on NFS, two appends at once overwrite each other
            if os.path.lexists(self.path) and not self._is_plain():
                raise OSError(None, f"{self.path} is not a plain file")
            data = b"\n" + data  # this ends a line that a crash has cut off
            try:
                _write(self.path, "ab", data, sync=sync)
            except OSError as error:
                if error.errno not in _CANNOT_APPEND:
                    raise
                self._rewrite(data, sync=sync)
            open_like(self.path.parent, self.path)

    def extended(self, records: Iterable[tuple[str, Sequence[object]]]) -> LineLog:
        """A copy in memory that also has these records."""
        copy = LineLog(self.path)
        with self._lock:
            copy._lines = {key: list(lines) for key, lines in self._lines.items()}
            copy._spellings = {key: set(keys) for key, keys in self._spellings.items()}
        copy._take_in(b"".join(_line(key, record) for key, record in records))
        return copy

    def _rewrite(self, added: bytes, *, sync: bool) -> None:
        """Mounts of cloud storage can only write whole files. Raises OSError."""
        draft = self.path.with_name(f"new-{secrets.token_hex(8)}")
        try:
            with self.path.open("rb") as old:
                old.seek(max(0, old.seek(0, os.SEEK_END) - _MAX_BYTES))
                _write(draft, "xb", old.read(_MAX_BYTES) + added, sync=sync)
            files.replace(draft, self.path)
        finally:
            files.remove(draft)

    def read(self) -> LineLog:
        """Take in what was appended since the last call, or all of a replaced file. An unreadable one counts as empty."""
        with self._lock:
            try:
                self._read()
            except OSError:
                self._forget()
        return self

    def __bool__(self) -> bool:
        return bool(self._lines)

    def names(self) -> Iterator[str]:
        return iter(list(self._lines))

    def other_spellings(self, key: str) -> set[str]:
        """Return the keys that differ from this one only in case."""
        return self._spellings.get(key.lower(), set()) - {key}

    def newest_first(self, key: str) -> Iterator[Any]:
        for line in reversed(self._lines.get(key, ())):
            coded, _, rest = line.partition(b"\t")
            checksum, body = rest[:8], rest[8:]
            if checksum == _checksum(coded, body) and (record := _decode(body)) is not None:
                yield record

    def _is_plain(self) -> bool:
        """Any user of a share may have put a link or a pipe here."""
        found = self.path.lstat()
        return stat.S_ISREG(found.st_mode) and found.st_nlink == 1 and not self.path.parent.is_symlink()

    def _read(self) -> None:
        if not self._is_plain():
            raise OSError
        with self.path.open("rb") as file:
            head, size = file.read(_COMPARED_BYTES), file.seek(0, os.SEEK_END)
            file.seek(self._offset - len(self._tail))
            if (
                size < self._offset
                or not head.startswith(self._head)
                or file.read(len(self._tail)) != self._tail
            ):
                self._forget()  # the file was recreated, or restored from a backup
            start = file.seek(max(self._offset, size - _MAX_BYTES))
            data = file.read(size - start)
        whole = data[: data.rfind(b"\n") + 1]
        self._take_in(whole)
        before = self._tail if start == self._offset else b""
        self._tail = (before + whole[-_COMPARED_BYTES:])[-_COMPARED_BYTES:]
        self._head, self._offset = head, start + len(whole)

    def _forget(self) -> None:
        self._lines, self._head, self._tail, self._offset = {}, b"", b"", 0

    def _take_in(self, lines: bytes) -> None:
        for line in filter(None, lines.split(b"\n")):
            if not isinstance(key := _decode(line.partition(b"\t")[0]), str):
                continue
            if key not in self._lines:
                self._spellings.setdefault(key.lower(), set()).add(key)
            self._lines.setdefault(key, []).append(line)


_IN_USE: WeakValueDictionary[Path, LineLog] = WeakValueDictionary()
"""The logs that a caller still holds, even if `log_at` has dropped them from its cache.

An update reads each folder's log twice, and a film can have more folders than that cache can hold.
"""


@lru_cache(maxsize=64)
def log_at(path: Path) -> LineLog:
    return _IN_USE.setdefault(path, LineLog(path))


def _write(path: Path, mode: str, data: bytes, *, sync: bool) -> None:
    with path.open(mode) as file:
        file.write(data)
        if sync:
            files.sync_file(file)


def _decode(data: bytes) -> Any:
    """Return None if the data is damaged.

    This is faster than `json.loads`, which also detects the encoding and skips spaces.
    """
    try:
        return _DECODER.raw_decode(data.decode())[0]
    except (ValueError, RecursionError):
        return None


def _line(key: str, record: Sequence[object]) -> bytes:
    coded, body = json.dumps(key).encode(), json.dumps(record, separators=(",", ":")).encode()
    return b"%b\t%b%b\n" % (coded, _checksum(coded, body), body)


def _checksum(key: bytes, body: bytes) -> bytes:
    return b"%08x" % zlib.crc32(body, zlib.crc32(key))
