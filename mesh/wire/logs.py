"""Requests for a frame's log from the node that renders it, or has rendered it.

They are sent only to nodes with `Feature.PROBLEMS`, and each gets one `PreviewAnswer`. See docs/design/logs.md.
"""

from __future__ import annotations

from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.attempts import ATTEMPT_ID_BYTES
from mesh.model.bounds import AtMost, Range
from mesh.model.frames import MAX_FRAME, MIN_FRAME
from mesh.model.ids import JobId
from mesh.wire.base import Message
from mesh.wire.fields import Counter


@dataclass(frozen=True, slots=True)
class WholeLogRequest(Message):
    """Asks for the whole log of a finished attempt. The answer is empty if the node no longer has it."""

    number: Counter
    job: JobId
    attempt: Annotated[bytes, AtMost(ATTEMPT_ID_BYTES)]


@dataclass(frozen=True, slots=True)
class RunningLogRequest(Message):
    """Like `LiveLogRequest`, but leaves out the renderers that work on other frames at the same time."""

    number: Counter
    job: JobId
    frame: Annotated[int, Range(MIN_FRAME, MAX_FRAME)]


LogRequest = WholeLogRequest | RunningLogRequest

LOG_MESSAGES: dict[int, type[Message]] = {210: WholeLogRequest, 211: RunningLogRequest}
