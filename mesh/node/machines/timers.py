"""Runs the timers of the state machines under trio, with one heap and one task."""

from __future__ import annotations

import heapq
import itertools
import math
from collections.abc import Callable, Sequence

import trio

from mesh.wire.effects import Token


class TimerQueue:
    """Calls `fire(tokens)` with all timers that are due. Times are seconds on trio's clock.

    Due timers fire as one batch, so that an overloaded node does the follow-up work only once.
    """

    def __init__(self, fire: Callable[[Sequence[Token]], None]) -> None:
        self._fire = fire
        self._heap: list[tuple[float, int, Token]] = []
        self._numbers = itertools.count()
        self._earlier = trio.Event()

    def set(self, token: Token, at: float) -> None:
        if not self._heap or at < self._heap[0][0]:
            self._earlier.set()
        heapq.heappush(self._heap, (at, next(self._numbers), token))

    async def run(self) -> None:
        """Fire timers until cancelled."""
        while True:
            self._earlier = trio.Event()
            with trio.move_on_at(self._heap[0][0] if self._heap else math.inf):
                await self._earlier.wait()
            now = trio.current_time()
            due: list[Token] = []
            while self._heap and self._heap[0][0] <= now:
                due.append(heapq.heappop(self._heap)[2])
            if due:
                self._fire(due)
