"""The messages of work stealing: requests, grants, refusals, and returned work."""

from __future__ import annotations

from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost, Range
from mesh.model.extensible import added
from mesh.model.features import Feature
from mesh.model.frames import MAX_FRAME, MIN_FRAME
from mesh.model.ids import Boot, Digest, JobId, NodeId
from mesh.model.traits import MAX_PIECES
from mesh.wire.base import Message
from mesh.wire.fields import Counter, Seconds, Size, Spans
from mesh.wire.ledger import Hint, Hints


@dataclass(frozen=True, slots=True)
class Want:
    job: JobId
    speed: Annotated[float, Range(0, 1e9)]
    """The thief's buckets per second, or 0 if unknown."""
    lanes: Annotated[int, Range(1, 2**32)] = added(1)
    """This and the following fields are as in `mesh.sched.state.pace.Pace`."""
    sending_pace: Seconds = added(0.0)
    backlog: Seconds = added(0.0)
    is_guess: bool = added(False)


@dataclass(frozen=True, slots=True)
class StealRequest(Message):
    """A thief asks for work of one of these jobs, in order of preference. It already has their scenes."""

    request: Counter
    boot: Boot
    wants: Annotated[tuple[Want, ...], AtMost(64)]
    wait: bool
    """No node had work, so the victim keeps the request, and answers with a grant or a hint once there is
    some. Otherwise it answers at once."""
    idle: bool
    """The thief is rendering nothing. Otherwise it only asks ahead, and the last small pieces of work are
    left for others."""


@dataclass(frozen=True, slots=True)
class StealGrant(Message):
    """Grants these positions to the thief. It is valid only for the boot and request that it answers;
    otherwise the thief sends `WorkReturned`."""

    job: JobId
    request: Counter
    boot: Boot
    """The thief's boot number."""
    spans: Spans
    pace: Seconds
    """The victim's seconds per bucket, or 0 if unknown."""
    speculative: bool = False
    """The victim keeps rendering them too, and the first to finish publishes
    (`mesh/sched/stealing/speculation.py`)."""
    is_overdue: bool = added(False)
    """The victim shows no progress on them. They may never finish, so the thief returns them as soon as it has other work."""


@dataclass(frozen=True, slots=True)
class StealRefused(Message):
    """The victim has no work to spare. `hints` name nodes that may have some."""

    request: Counter
    boot: Boot
    hints: Hints


@dataclass(frozen=True, slots=True)
class WorkHint(Message):
    """Tells a thief whose request is waiting here that another node has work, so that it asks there."""

    request: Counter
    boot: Boot
    """The thief's boot number."""
    hint: Hint
    late: bool
    """That node has no spare work, but is a straggler on a unit. The thief should wait there for a
    speculative grant."""


@dataclass(frozen=True, slots=True)
class GrantTaken(Message):
    """The thief has accepted a grant. From now on its own claim covers those positions."""

    job: JobId
    request: Counter


@dataclass(frozen=True, slots=True)
class WorkReturned(Message):
    """The sender gives up these positions, or never had them. The receiver owns those that are still missing."""

    job: JobId
    spans: Spans
    is_second_try: bool = added(False)
    """The sender was only asked to render them beside the receiver. Nothing is handed over, so neither side owns them because
    of this message, even if it is lost."""
    has_failed: bool = added(False)
    """That second try has failed at the unit. The ledger has no entry for it."""


@dataclass(frozen=True, slots=True)
class Piece:
    """A part of a frame."""

    pixels: Digest
    holders: Annotated[tuple[NodeId, ...], AtMost(4)]
    frame: Annotated[int, Range(MIN_FRAME, MAX_FRAME)] = added(0, Feature.INPUTS)
    """For a job with inputs: the source frame that this result belongs to."""


@dataclass(frozen=True, slots=True)
class FinishFrame(Message):
    """A keeper assigns the post-processing of a frame whose buckets are all rendered. It is the work at
    `position`.

    The receiver sends `WorkReturned` if it cannot do it, and otherwise adds it to its claim. For a job
    with inputs, `position` is a whole unit and `pieces` are the results that it reads.
    """

    job: JobId
    position: Annotated[int, Range(0, 2**56 - 1)]
    """The bound leaves room for `position + 1`, which ends the span if the work is returned."""
    pieces: Annotated[tuple[Piece, ...], AtMost(MAX_PIECES)]
    """The results that together cover the frame, in order."""
    epoch: Counter = added(0, Feature.RERENDER)
    """The frame's epoch as the sender knows it. A receiver that knows another sends the step back."""


@dataclass(frozen=True, slots=True)
class WorkAdopted(Message):
    """Tells the submitter and the job's watchers that the sender has adopted `buckets` of work in `frames`
    frames. The node `gone` had not finished that work, or no node had claimed it."""

    job: JobId
    gone: NodeId | None
    buckets: Size
    frames: Size


@dataclass(frozen=True, slots=True)
class AssignSeat(Message):
    """From the first keeper of a job with a machine limit. The receiver's claims confirm it."""

    job: JobId
    seat: Counter
    """Seats are numbered from 1. With 0, the receiver starts no more units."""
