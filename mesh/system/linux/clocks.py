"""A clock that keeps counting during suspend, which CLOCK_MONOTONIC does not on Linux."""

from __future__ import annotations

import time


def including_suspend() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)
