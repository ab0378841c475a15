"""How work goes from one node to another: requests, grants, refusals, and work that comes back."""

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
    """The thief's buckets a second; 0 while unknown."""
    lanes: Annotated[int, Range(1, 2**32)] = added(1)
    """This and the following fields are as in `mesh.sched.state.pace.Pace`."""
    sending_pace: Seconds = added(0.0)
    backlog: Seconds = added(0.0)
    is_guess: bool = added(False)


@dataclass(frozen=True, slots=True)
class StealRequest(Message):
    """Give me work of one of these jobs, the first preferred; their scenes are here."""

    request: Counter
    boot: Boot
    wants: Annotated[tuple[Want, ...], AtMost(64)]
    wait: bool
    """Nobody had any: remember me, and give me some or tell me who has when there is some. Else answer at once."""
    idle: bool
    """Nothing is being rendered; otherwise the thief only looks ahead, and last crumbs are for others."""


@dataclass(frozen=True, slots=True)
class StealGrant(Message):
    """These positions are yours. Valid only for the boot and request it answers: otherwise the receiver
    sends WorkReturned."""

    job: JobId
    request: Counter
    boot: Boot
    """The thief's."""
    spans: Spans
    pace: Seconds
    """The victim's seconds a bucket; 0 while unknown."""
    speculative: bool = False
    """The victim goes on rendering them: whoever is done first publishes (`mesh/sched/stealing/speculation.py`)."""
    is_overdue: bool = added(False)
    """The victim shows no progress on them. They may never finish, so the thief returns them as soon as it has other work."""


@dataclass(frozen=True, slots=True)
class StealRefused(Message):
    """Nothing to give; `hints` name nodes that may have."""

    request: Counter
    boot: Boot
    hints: Hints


@dataclass(frozen=True, slots=True)
class WorkHint(Message):
    """To a node whose request waits here: somebody has work. It asks there."""

    request: Counter
    boot: Boot
    """Of the node that waits."""
    hint: Hint
    late: bool
    """Takes too long for a unit, and has nothing to give: wait there, to be given a part in it."""


@dataclass(frozen=True, slots=True)
class GrantTaken(Message):
    """The thief owns what it was granted: from now on its claims speak for it."""

    job: JobId
    request: Counter


@dataclass(frozen=True, slots=True)
class WorkReturned(Message):
    """The sender does not have, or gives up, these positions; the receiver owns them where they are
    still missing."""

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
    """From a keeper of the ledger: all buckets of a frame are rendered, and the receiver is to do its last step, at
    `position`. It sends WorkReturned where it cannot; else its claims say that it has it.

    For a job with inputs, `position` is a whole unit and `pieces` are the results that it reads."""

    job: JobId
    position: Annotated[int, Range(0, 2**56 - 1)]
    """That after it can be named as well, where the step is sent back."""
    pieces: Annotated[tuple[Piece, ...], AtMost(MAX_PIECES)]
    """They have the frame between them, in order."""
    epoch: Counter = added(0, Feature.RERENDER)
    """The frame's epoch as the sender knows it. A receiver that knows another sends the step back."""


@dataclass(frozen=True, slots=True)
class WorkAdopted(Message):
    """To the submitter and to those who watch: the sender has adopted `buckets` of work in `frames` frames
    that `gone` had not finished, or that nobody held."""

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
