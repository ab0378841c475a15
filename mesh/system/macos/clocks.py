"""CLOCK_MONOTONIC keeps counting during sleep on macOS, unlike the clock of `time.monotonic`."""

from __future__ import annotations

import time


def including_suspend() -> float:
    return time.clock_gettime(time.CLOCK_MONOTONIC)
