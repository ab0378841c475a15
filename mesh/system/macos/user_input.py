"""Finds the time since the last keyboard or mouse input in the I/O registry, which also works without a login."""

from __future__ import annotations

import re
import subprocess

_QUERY = ("ioreg", "-r", "-d", "1", "-c", "IOHIDSystem")
_IDLE_NANOSECONDS = re.compile(rb'"HIDIdleTime" = (\d+)')


class HidMonitor:
    def __init__(self) -> None:
        self.sources: tuple[str, ...] = ()

    def idle_seconds(self) -> float | None:
        try:
            listing = subprocess.run(_QUERY, capture_output=True, check=True, timeout=5).stdout
        except (OSError, subprocess.SubprocessError):
            listing = b""
        found = _IDLE_NANOSECONDS.search(listing)
        self.sources = ("IOKit",) if found else ()
        return int(found[1]) / 1e9 if found else None

    def close(self) -> None:
        """Nothing stays open between queries."""


def open_monitor() -> HidMonitor:
    return HidMonitor()
