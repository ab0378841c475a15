"""Reads and writes the DELIVERED register, in which a job's submitter reports the frames that are on its disk.

The register's number is the count of those frames. Its words are the state of the delivery and the frame set. A set that is
too long is cut short, which only means that the other frames are protected like frames that were not delivered.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import lru_cache

from mesh.errors import BadFrameSet
from mesh.model.delivery import Delivery, DeliveryState
from mesh.model.frames import few_ranges, format_frames, parse_ranges
from mesh.model.ids import NodeId
from mesh.model.rerenders import Rerenders
from mesh.sched.ledger.edits import Edits
from mesh.wire.jobs import Edit, EditName

_MAX_SET = 250
"""Characters of the frame set."""
_REOPENING = (EditName.RETRY, EditName.WANTED)
"""Besides a rerender, these edits ask for work on a job that may have been delivered."""


def delivery_words(state: DeliveryState, frames: Iterable[int]) -> tuple[str, str]:
    text = format_frames(frames)
    return state.value, text if len(text) <= _MAX_SET else text[:_MAX_SET].rpartition(",")[0]


def is_fully_delivered(edits: Edits, submitter: NodeId, rerenders: Rerenders) -> bool:
    """Whether every frame was delivered, and no work has been requested since."""
    edit = _report(edits, submitter)
    return (
        edit is not None
        and edit.words[0] == DeliveryState.DELIVERED
        and rerenders.newest < edit.counter
        and not edits.written_since(_REOPENING, edit.counter)
    )


class DeliveredFrames:
    """The frames on the submitter's disk. Those that were to be rendered again after its report are not among them."""

    def __init__(self, edits: Edits, submitter: NodeId, rerenders: Rerenders, frames: Sequence[int]) -> None:
        """`frames` are all frames of the job."""
        self._rerenders = rerenders
        self._report = Delivery()
        self._sets: tuple[Sequence[int], ...] = ()
        edit = _report(edits, submitter)
        if edit is not None:
            state = next((known for known in DeliveryState if known == edit.words[0]), DeliveryState.PARTIAL)
            self._report = Delivery(state, min(edit.number, len(frames)), edit.counter)
            self._sets = (frames,) if state is DeliveryState.DELIVERED else tuple(_ranges(edit.words[1]))

    def __contains__(self, frame: int) -> bool:
        return self._was_reported(frame) and self._rerenders.epoch(frame) < self._report.unix_ms

    def summary(self) -> Delivery:
        """The submitter's report, corrected for the rerenders that it has not answered yet."""
        report = self._report
        newer = (
            request
            for request in self._rerenders.requests
            if request.epoch > report.unix_ms and report.frames
        )
        outdated = (
            _count_named(tuple(request.frames for request in newer), self._sets) if self._rerenders else 0
        )
        if not outdated:
            return report
        return Delivery(DeliveryState.PENDING, max(0, report.frames - outdated), report.unix_ms)

    def _was_reported(self, frame: int) -> bool:
        return any(frame in frames for frames in self._sets)


@lru_cache(maxsize=64)
def _count_named(requests: tuple[str, ...], reported: tuple[Sequence[int], ...]) -> int:
    """Count the reported frames that these frame sets name. Every view of the job asks, and the sets may be huge."""
    named = {frame for text in requests for part in few_ranges(text) for frame in part}
    return sum(any(frame in frames for frames in reported) for frame in named)


def _report(edits: Edits, submitter: NodeId) -> Edit | None:
    """Return the DELIVERED edit, if the submitter wrote it and it has both words."""
    edit = edits.get(EditName.DELIVERED)
    return edit if edit is not None and edit.author == submitter and len(edit.words) > 1 else None


def _ranges(text: str) -> list[range]:
    try:
        return parse_ranges(text)
    except BadFrameSet:  # an empty set, for example
        return []
