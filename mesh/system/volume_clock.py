"""Reads the clock that gives a volume's files their times. On a share that is the server's, which may be wrong by any amount."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from mesh.system import files

_SECOND_NS = 1_000_000_000
_COARSE_TICK_NS, _FINE_TICK_NS = 2 * _SECOND_NS, 20_000_000
_EXFAT_TICK_NS = 10_000_000
_DAY_NS = 86400 * _SECOND_NS


@dataclass(frozen=True, slots=True)
class VolumeClock:
    volume_ns: int
    local_ns: int
    """This machine's time at the same moment."""
    error_ns: int
    """How far a file's time may be off once it is converted to this machine's."""
    has_change_times: bool
    """Whether `st_ctime` says when a file has got its content, even if it was copied with its modification time."""

    @property
    def lead_ns(self) -> int:
        return self.volume_ns - self.local_ns


def read_clock(scratch: Path) -> VolumeClock:
    """Create a file in a folder that the caller removes afterwards. Blocks while the volume hangs. Raises OSError."""
    probe = scratch / "clock"
    before_ns = time.time_ns()
    files.write(probe, b"\n")
    created = os.stat(probe)
    after_ns = time.time_ns()
    tick_ns = _FINE_TICK_NS if created.st_mtime_ns % _SECOND_NS else _COARSE_TICK_NS
    error_ns = tick_ns + abs(after_ns - before_ns)
    return VolumeClock(created.st_mtime_ns, after_ns, error_ns, _has_change_times(probe, created))


def _has_change_times(probe: Path, created: os.stat_result) -> bool:
    # FAT and exFAT keep a change time only until they are unmounted, and on Windows `st_ctime` is the creation time.
    if created.st_mtime_ns % _EXFAT_TICK_NS == 0 or files.hidden_change_time(probe):
        return False
    with suppress(OSError):
        os.utime(probe, ns=(created.st_mtime_ns - _DAY_NS,) * 2)
        backdated = os.stat(probe)
        is_backdated = backdated.st_mtime_ns not in (created.st_mtime_ns, backdated.st_ctime_ns)
        return is_backdated and backdated.st_ctime_ns >= created.st_ctime_ns
    return False
