"""A folder whose files get their times from a simulated clock, as on a file server or an external drive. It also sets this machine's."""

from __future__ import annotations

import os
import time
from pathlib import Path

SECOND = 1_000_000_000
YEAR = 365 * 86400


class FileServer:
    def __init__(self, monkeypatch, folder: Path, lead: int = 0, tick_ns: int = 1, change_times: bool = True):
        """`lead` is how many seconds its clock is ahead. Without `change_times`, `st_ctime` equals `st_mtime`."""
        self.lead, self._tick_ns, self._has_change_times = lead, tick_ns, change_times
        self.local_ns = 1_800_000_000 * SECOND + 1
        self.looked_at: list[str] = []
        self._folder, self._seconds = f"{folder}{os.sep}", 0.0
        self._times: dict[tuple, tuple[int, int]] = {}
        self._stat, self._utime = os.stat, os.utime
        monkeypatch.setattr(os, "stat", self._simulated_stat)
        monkeypatch.setattr(os, "utime", self._simulated_utime)
        monkeypatch.setattr(time, "time_ns", lambda: self.local_ns)
        monkeypatch.setattr(time, "monotonic", lambda: self._seconds)

    @property
    def now_ns(self) -> int:
        return self.local_ns + self.lead * SECOND

    def wait(self, seconds: int = 60) -> None:
        self.local_ns += seconds * SECOND
        self._seconds += seconds

    def write(self, file: Path, content: bytes, modified_ns: int | None = None) -> None:
        """A minute passes before and after it. A copy keeps its `modified_ns`."""
        self.wait()
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        self._set_times(file, self.now_ns if modified_ns is None else modified_ns)
        self.wait()

    def change_permissions(self, file: Path) -> None:
        self.wait()
        self._set_times(file, file.stat().st_mtime_ns)
        self.wait()

    def _set_times(self, path, modified_ns: int) -> None:
        times = modified_ns, self.now_ns if self._has_change_times else modified_ns
        self._times[self._version(path)] = tuple(one - one % self._tick_ns for one in times)

    def _version(self, path) -> tuple:
        status = self._stat(path)
        return str(path), status.st_ino, status.st_size, status.st_mtime_ns

    def _simulated_utime(self, path, *times, **options) -> None:
        self._utime(path, *times, **options)
        if str(path).startswith(self._folder):
            self._set_times(path, self._stat(path).st_mtime_ns)

    def _simulated_stat(self, path, **options):
        if not str(path).startswith(self._folder):
            return self._stat(path, **options)
        self.looked_at.append(str(path))
        kind, (fields, named) = self._stat(path, **options).__reduce__()
        if self._version(path) not in self._times:
            self._set_times(path, self.now_ns)
        modified_ns, changed_ns = self._times[self._version(path)]
        return kind(fields, {**named, "st_mtime_ns": modified_ns, "st_ctime_ns": changed_ns})
