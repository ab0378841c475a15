"""Gets the output of running frames from any machine, and finds what is new in it."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Sequence
from dataclasses import replace

from mesh.api.bodies.core import RunningEntry
from mesh.api.bodies.previews import LoggedAttempt
from mesh.api.errors import RefusedByNode
from mesh.control.client import Client

MAX_REMOTE_FRAMES = 8
"""Each frame costs a request to another node at every poll, and the output of more would be unreadable."""
_REMEMBERED = 32
"""The texts that are remembered of each node, which may run several renderers at once."""


def with_output(client: Client, job: str, running: Sequence[RunningEntry]) -> list[RunningEntry]:
    """Add the output of other machines, as the web page gets it. A node lists only its own with the attempts."""
    frames = sorted({unit.frame for unit in running if not unit.words})[:MAX_REMOTE_FRAMES]
    texts = {
        (attempt.node, frame): attempt.text
        for frame in frames
        for attempt in _logged_attempts(client, job, frame)
        if attempt.running
    }
    return [replace(unit, words=unit.words or texts.pop((unit.node, unit.frame), "")) for unit in running]


def _logged_attempts(client: Client, job: str, frame: int) -> Sequence[LoggedAttempt]:
    try:
        return client.frame_log(job, frame).attempts
    except RefusedByNode as error:
        if error.details["kind"] != "BadRequest":
            raise
        return ()  # the earliest releases lack the route


class OutputHistory:
    """A renderer's output continues from one frame to the next, so it is compared with all recent texts of its node."""

    def __init__(self) -> None:
        self._recent: dict[str, deque[str]] = defaultdict(lambda: deque(maxlen=_REMEMBERED))

    def fresh(self, node: str, text: str) -> str:
        recent = self._recent[node]
        if not text or text in recent:
            return ""
        fresh = min((news(before, text) for before in recent), key=len, default=text)
        recent.append(text)
        return fresh


def news(before: str, now: str) -> str:
    """The part of `now` that follows `before`, where both are tails of one growing text. Returns all of `now` if they do
    not overlap."""
    last = before[-1:]
    end = now.rfind(last, 0, len(before)) + 1
    while last and end:
        if before.endswith(now[:end]):
            return now[end:]
        end = now.rfind(last, 0, end - 1) + 1
    return now
