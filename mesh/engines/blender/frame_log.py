"""Passes Blender's output to the renderer's log, and keeps the part that belongs to each frame."""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager

_STATUS = ("Fra:", "Time:")
"""Blender prints hundreds of these progress lines for each frame. They are dropped."""
_MAX_OPENING_LINES, _MAX_FRAME_LINES, _MAX_LINE = 50, 200, 1000


class LogSplitter:
    """A frame's log starts with what Blender printed while opening the file, where most warnings appear."""

    def __init__(self) -> None:
        self._opening: deque[str] = deque(maxlen=_MAX_OPENING_LINES)
        self._frame: deque[str] = deque(maxlen=_MAX_FRAME_LINES)
        self._current = self._frame

    def write(self, line: str) -> None:
        """Safe to call from any thread."""
        if not line.lstrip().startswith(_STATUS):
            self._current.append(line[:_MAX_LINE])
            sys.stderr.write(f"{line}\n")
            sys.stderr.flush()

    @contextmanager
    def opening(self) -> Iterator[None]:
        """Lines written meanwhile replace those of the previous file, and go into the log of every later frame."""
        self._opening.clear()
        self._current = self._opening
        try:
            yield
        finally:
            self._current = self._frame

    def take(self) -> str:
        """Return the log of the frame that has just ended, and start that of the next."""
        lines = [*self._opening.copy(), *self._frame.copy()]
        self._frame.clear()
        return "\n".join(lines)


def with_note(log: str, note: str) -> str:
    """Add a line to a log that has been taken. It is printed too, so that the frame's whole log has it."""
    sys.stderr.write(f"{note}\n")
    return f"{log}\n{note}"
