"""A clock that keeps counting during suspend.

trio uses the same clock, so the state machines notice a suspend as a late timer. `time.monotonic` is a different clock,
which advances in steps of 16 ms before Python 3.13.
"""

from __future__ import annotations

import time


def including_suspend() -> float:
    return time.perf_counter()
