"""The messages of live sessions. See docs/design/live.md.

The *viewer* is the node whose client looks at the picture. It borrows *workers*, and may have a site's relay merge their sums.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost, Range
from mesh.model.ids import NodeId
from mesh.model.live_status import MAX_MACHINES, MAX_NOTES, MAX_VIEW_SAMPLES, SessionNumber
from mesh.model.live_view import Deltas, LiveView, SceneOutline, ViewSide
from mesh.model.manifest import Manifest
from mesh.model.samples import SampleSet
from mesh.model.traits import Side
from mesh.wire.base import Message
from mesh.wire.fields import Counter, Seconds, Sentence, Size

MAX_BAND = 512 << 10
"""The maximum bytes of pixels in one message, before compression."""
MAX_QUEUED = 8
"""The maximum number of tasks that a worker holds for one session."""

_Machines = Annotated[tuple[NodeId, ...], AtMost(MAX_MACHINES)]
_Notes = Annotated[tuple[Sentence, ...], AtMost(MAX_NOTES)]
_Sample = Annotated[int, Range(0, MAX_VIEW_SAMPLES)]


@dataclass(frozen=True, slots=True)
class LiveId:
    viewer: NodeId
    """The only node that may send orders for the session."""
    number: SessionNumber


@dataclass(frozen=True, slots=True)
class LiveOffer(Message):
    """Asks a worker to open a scene. It is repeated as a heartbeat, and each one is answered by a `LoanReport`."""

    session: LiveId
    loan: Counter
    """A higher number makes the worker forget its tasks and deltas."""
    tasks: Counter
    """How many tasks were sent in this loan, so that the worker notices a lost one."""
    manifest: Manifest
    workers: _Machines = ()
    """The others that fetch the scene."""
    relay: NodeId | None = None
    """Where to send full-size sums, if not to the viewer."""
    standby: bool = False
    """The worker is free for jobs, and keeps the scene open until one comes."""


@dataclass(frozen=True, slots=True)
class LiveTarget:
    """What the picture of one epoch shows, apart from the deltas."""

    epoch: Counter
    view: LiveView
    total: Annotated[int, Range(1, MAX_VIEW_SAMPLES)]
    denoise: bool


@dataclass(frozen=True, slots=True)
class LiveTask(Message):
    """Asks for the samples from `start` to `stop`, which may be none. It cancels all work for earlier epochs."""

    session: LiveId
    loan: Counter
    number: Counter
    """Consecutive within a loan, from 1."""
    target: LiveTarget
    deltas: Deltas
    """What has changed since the previous task of this loan."""
    start: _Sample = 0
    stop: _Sample = 0
    coarse: tuple[ViewSide, ViewSide] | None = None
    """The size of a coarse picture, which is shown by itself and never merged."""


class LoanStage(StrEnum):
    FETCHING = "fetching"
    OPENING = "opening"
    READY = "ready"
    BROKEN = "broken"
    """A task was lost, so the viewer must start a new loan."""
    REFUSED = "refused"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class RenderedRange:
    start: _Sample
    stop: _Sample
    """It may be lower than the task's."""
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class LoanReport(Message):
    """A worker's state. A later report makes up for a lost one."""

    session: LiveId
    loan: Counter
    stage: LoanStage
    reason: Sentence = ""
    tasks: Counter = 0
    """How many tasks have arrived."""
    queued: Annotated[tuple[Counter, ...], AtMost(MAX_QUEUED)] = ()
    """Those that are not finished."""
    rendered: tuple[Counter, RenderedRange] | None = None
    """The epoch and samples of a full-size task that has just finished."""
    outline: SceneOutline | None = None
    warnings: _Notes = ()
    refused_deltas: _Notes = ()
    denoise_error: Sentence = ""


@dataclass(frozen=True, slots=True)
class LiveMerge(Message):
    """Asks a relay to merge the sums that `sources` send for an epoch. It is repeated as a heartbeat."""

    session: LiveId
    epoch: Counter
    width: Side
    height: Side
    sources: _Machines


@dataclass(frozen=True, slots=True)
class LiveEnd(Message):
    """Releases a worker."""

    session: LiveId


class PictureRole(StrEnum):
    COARSE = "coarse"
    SUMS = "sums"
    NOISY = "noisy"
    """Merged sums that the viewer sends to a worker to be denoised."""
    DENOISED = "denoised"


@dataclass(frozen=True, slots=True)
class PictureLabel:
    session: LiveId
    epoch: Counter
    role: PictureRole
    width: Side
    height: Side
    guides: bool
    """It has albedo and normal planes besides RGBA."""
    samples: SampleSet


class BandFormat(StrEnum):
    FLOAT = "float"
    HALF = "half"
    PACKED = "packed"
    """Halves, as all low bytes and then all high bytes, compressed by zlib."""


@dataclass(frozen=True, slots=True)
class LiveBand(Message):
    """A part of a picture: the averages of its samples, plane by plane, little-endian."""

    transfer: Counter
    label: PictureLabel
    offset: Size
    """The number of values before this band."""
    format: BandFormat
    data: Annotated[bytes, AtMost(MAX_BAND + 1024)]


class BandVerdict(StrEnum):
    TAKEN = "taken"
    LATER = "later"
    """Start the transfer again after a pause."""
    UNWANTED = "unwanted"


@dataclass(frozen=True, slots=True)
class LiveReceipt(Message):
    """Answers one band."""

    transfer: Counter
    verdict: BandVerdict


LIVE_MESSAGES: dict[int, type[Message]] = {
    190: LiveOffer,
    191: LiveTask,
    192: LoanReport,
    193: LiveMerge,
    194: LiveEnd,
    195: LiveBand,
    196: LiveReceipt,
}
