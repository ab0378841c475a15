"""Divides a renderer's output among its units, and keeps the start and the end of each part in memory.

The output and the answers come through different pipes, and a renderer begins its next unit at once. So the moment of an
answer does not show where a unit's output ends. The renderer writes a mark there instead (`log_mark`).
"""

from __future__ import annotations

import re

import trio

from mesh.config.settings import MAX_LOG_SIZE
from mesh.engines.protocol import LOG_MARK, MAX_FRAME_LOG, SCENE_OPENED
from mesh.model.words import size

_MARK = re.compile(re.escape(LOG_MARK) + rb"(\d{1,20}|%b)\x1f" % SCENE_OPENED.encode())
_MAX_MARK_BYTES = len(LOG_MARK) + 21
_UP_TO_LINE_END = re.compile(r"\A[^\r\n]*(\r\n?|\n)")
_NOTICE_BYTES = 100
_TAIL_BYTES = 32 << 10
_REPEATED_OPENING_BYTES = 16 << 10
"""How much of the output from opening a scene is repeated in the logs of later units."""


def end_of_output(text: str) -> str:
    """Return at most `MAX_FRAME_LOG` bytes, from the start of a line if there is one.

    A follower finds what is new by the overlap of two such texts. Half a character or colour code would overlap with nothing.
    """
    data = text.encode()
    if len(data) <= MAX_FRAME_LOG:
        return text
    end = data[-MAX_FRAME_LOG:].decode(errors="ignore")
    return _UP_TO_LINE_END.sub("", end) or end


class BoundedLog:
    """Keeps a quarter of `MAX_LOG_SIZE` from the start, where settings and warnings are, and the rest from the end."""

    def __init__(self) -> None:
        self._start, self._end = bytearray(), bytearray()
        self.size = 0
        """All bytes that were added, including those that are no longer kept."""

    def add(self, data: bytes) -> None:
        self.size += len(data)
        room = MAX_LOG_SIZE // 4 - len(self._start)
        self._start += data[:room]
        self._end += data[room:]
        del self._end[: -(MAX_LOG_SIZE - MAX_LOG_SIZE // 4)]

    def tail(self, limit: int) -> bytes:
        return bytes(self._start[-limit:] + self._end[-limit:])[-limit:]

    def abridged(self, limit: int) -> bytes:
        """Return at most `limit` bytes. A notice replaces the middle of a longer log."""
        kept = bytes(self._start + self._end)
        if self.size <= limit:
            return kept
        start = kept[: limit // 4]
        end = kept[len(start) + _NOTICE_BYTES - limit :]
        # Cut at the ends of lines, unless there are none.
        start = start[: start.rfind(b"\n") + 1] or start
        end = end.partition(b"\n")[2] or end
        omitted = size(self.size - len(start) - len(end))
        return start + f"\n[mesh: {omitted} left out here, because the log is too long]\n\n".encode() + end


class UnitOutput:
    """What a renderer has printed for one unit, after what it printed while it opened the scene."""

    def __init__(self) -> None:
        self.complete = trio.Event()
        """Once this is set, nothing changes any more, and any thread may read the text."""
        self.opening, self.own = BoundedLog(), BoundedLog()
        self.is_first = True

    def text(self, limit: int) -> bytes:
        share = limit // 2 if self.is_first else min(limit // 2, _REPEATED_OPENING_BYTES)
        opening = self.opening.abridged(share)
        return opening + self.own.abridged(limit - len(opening))

    def tail(self) -> str:
        """Return the end of `text`, which is stored with the job if the unit fails."""
        opening = self.opening.tail(_TAIL_BYTES if self.is_first else _REPEATED_OPENING_BYTES)
        return (opening + self.own.tail(_TAIL_BYTES))[-_TAIL_BYTES:].decode(errors="replace")


class OutputSplitter:
    """A scene can print marks too, but that only spoils the logs of its own renderer."""

    def __init__(self) -> None:
        self._expected: dict[int, UnitOutput] = {}
        self._opening, self._current = BoundedLog(), BoundedLog()
        self._is_first = True
        self._held_back = b""
        """What may be the beginning of a mark."""

    def expect(self, attempt: int) -> UnitOutput:
        output = self._expected[attempt] = UnitOutput()
        return output

    def forget(self, attempt: int) -> None:
        """The unit has ended without a mark."""
        self._expected.pop(attempt, None)

    def tail_so_far(self, output: UnitOutput | None) -> str:
        """Return the end of a unit's output, although more may be on its way."""
        if output is None or not output.complete.is_set():
            output = UnitOutput()
            output.opening, output.own, output.is_first = self._opening, self._current, self._is_first
        return output.tail()

    def feed(self, data: bytes) -> bytes:
        """Return the output without its marks."""
        *parts, rest = _MARK.split(self._held_back + data)
        texts, marks = parts[::2], parts[1::2]
        for text, mark in zip(texts, marks, strict=True):
            self._current.add(text)
            if mark.isdigit():
                self._complete(int(mark))
                self._is_first = False
            else:
                self._opening, self._is_first = self._current, True
            self._current = BoundedLog()
        cut = rest.rfind(LOG_MARK[:1], -_MAX_MARK_BYTES)
        rest, self._held_back = (rest, b"") if cut < 0 else (rest[:cut], rest[cut:])
        self._current.add(rest)
        return b"".join((*texts, rest))

    def finish(self) -> None:
        """The process has ended. Its last output explains the failure of every unit that it still had."""
        self._current.add(self._held_back)
        for attempt in list(self._expected):
            self._complete(attempt)

    def _complete(self, attempt: int) -> None:
        if output := self._expected.pop(attempt, None):
            output.opening, output.own, output.is_first = self._opening, self._current, self._is_first
            output.complete.set()
