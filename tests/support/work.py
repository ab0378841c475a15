"""Measures the scheduler's work in lines of code, which are the same on every machine."""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import FrameType


def lines_of(action: Callable[[], object]) -> int:
    """How many lines of the scheduler run; a comprehension's once for each element."""
    count = 0

    def line(_frame: FrameType, event: str, _arg: object) -> object:
        nonlocal count
        count += event == "line"
        return line

    def call(frame: FrameType, _event: str, _arg: object) -> object:
        return line if "/mesh/sched/" in frame.f_code.co_filename else None

    before = sys.gettrace()
    sys.settrace(call)  # type: ignore[arg-type]  # typeshed wants a recursive type here
    try:
        action()
    finally:
        sys.settrace(before)
    return count
