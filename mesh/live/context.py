"""What the roles of the live machine share: the time, the effects of the current event, and one timer."""

from __future__ import annotations

import math
from collections import deque
from itertools import count

from mesh.live.events import LiveFarm, RendererEffect
from mesh.model.bounds import cut_to_bytes
from mesh.model.ids import NodeId
from mesh.wire.base import Message
from mesh.wire.effects import Notify, Send, SetTimer

HEARTBEAT_SECONDS = 2.0
SILENCE_SECONDS = 10.0
"""After this long without a message, a peer counts as gone."""

LiveEffect = Send | SetTimer | Notify | RendererEffect


class LiveContext:
    def __init__(self, me: NodeId, farm: LiveFarm) -> None:
        self.me = me
        self.farm = farm
        self.now = 0.0
        self.numbers = count(1)
        """The source of unique numbers for loans, transfers and attempts."""
        self.out: list[LiveEffect] = []
        self.loopback: deque[Message] = deque()
        """Messages from one role of this node to another."""
        self._timer_at = math.inf

    def send(self, to: NodeId, message: Message) -> None:
        if to == self.me:
            self.loopback.append(message)
        else:
            self.out.append(Send(to, message))

    def reached(self, time: float) -> bool:
        """Return whether `time` has come. If not, the machine advances again by then.

        Only the earliest time is remembered, so every advance must ask again for what it still waits for.
        """
        if self.now < time:
            self.wake(time)
        return self.now >= time

    def wake(self, time: float) -> None:
        """Set the timer for `time`, unless it is already set to fire by then."""
        if time < self._timer_at:
            self._timer_at = time
            self.out.append(SetTimer(time, time))

    def timer_fired(self, token: object) -> None:
        if token == self._timer_at:
            self._timer_at = math.inf


def shortened(text: str, size: int) -> str:
    """Return the printable beginning of a text that fits into `size` bytes."""
    printable = "".join(letter if letter.isprintable() else " " for letter in text[:size])
    return cut_to_bytes(printable, size)
