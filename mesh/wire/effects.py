"""The events that a sans-I/O state machine receives, and the effects that it returns.

A machine is a synchronous class with `handle(event, now) -> list[Effect]`. `now` is a monotonic time in
seconds. Two interpreters carry out the effects: the node (`mesh/node`) with real I/O, and
`tools/simulate.py` in virtual time. Machines never see encoded bytes, sockets, clocks or disks.
"""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import field
from typing import Any, NewType

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.manifest import Manifest
from mesh.model.previews import NO_PHASES, UnitPhases
from mesh.model.reuse import FrameReuse
from mesh.model.scene_parts import ALL_PARTS, FileSelection, SceneParts
from mesh.model.tolerance import EXACT, Tolerance
from mesh.model.units import Unit
from mesh.wire.base import Message

Address = tuple[str, int]
"""Host and port of a node's UDP and TLS endpoint (one number serves both)."""

Token = Hashable
"""Names a timer. Timers are never cancelled: a machine drops the tokens it no longer expects."""

Attempt = NewType("Attempt", int)
"""Distinguishes the attempts at rendering a unit on one node."""


# --- events -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class TimerFired:
    token: Token


@dataclass(frozen=True, slots=True)
class DatagramReceived:
    """A gossip datagram that was encrypted with a mesh key. Datagrams may be lost, reordered or duplicated."""

    source: Address
    messages: tuple[Message, ...]
    has_old_key: bool = False
    """It was encrypted with a key that is no longer in use."""


@dataclass(frozen=True, slots=True)
class MessageReceived:
    """A message from the peer's authenticated connection. Messages of one connection arrive in order, and
    never twice."""

    sender: NodeId
    message: Message


@dataclass(frozen=True, slots=True)
class SendFailed:
    """`message` may not have reached `to`: no connection could be made, or it broke."""

    to: NodeId
    message: Message


@dataclass(frozen=True, slots=True)
class RenderProgress:
    job: JobId
    unit: Unit
    attempt: Attempt
    fraction: float


@dataclass(frozen=True, slots=True)
class RenderWorking:
    """The unit's renderer is not asleep. This comes every few seconds while it computes (`mesh/model/stalls.py`)."""

    job: JobId
    unit: Unit
    attempt: Attempt
    kernel_seconds: float = 0.0
    """The time that it has just spent compiling kernels, which says nothing about its speed."""
    is_progress: bool = False
    """It has finished a step that no fraction shows, or the unit waits for a device."""


@dataclass(frozen=True, slots=True)
class RenderEnded:
    """The engine has finished the unit and is free for the next. The result, of `size` bytes, is still being
    written.

    RenderDone follows, or RenderFailed if the write fails. `seconds` is the render time, or 0 if it was
    not measured.
    """

    job: JobId
    unit: Unit
    attempt: Attempt
    size: int = 0
    seconds: float = 0.0
    load_seconds: float = 0.0
    """For the first unit after the scene was opened: the time spent unpacking and opening it."""
    preparing_seconds: float = 0.0
    """The part of `seconds` before the first sample."""


@dataclass(frozen=True, slots=True)
class RenderDone:
    """The unit's result is on this node's disk as the blob `pixels`, of `size` bytes, and has been fsynced.

    If the blob consists only of its root, `block` is that root, to be included in requests for a copy.
    """

    job: JobId
    unit: Unit
    attempt: Attempt
    pixels: Digest
    size: int
    seconds: float
    block: bytes = b""
    log: Digest | None = None
    """The blob with the renderer's output, which is on this disk too."""
    phases: UnitPhases = NO_PHASES
    lineage: bytes = b""
    build: str = ""
    """As in `ResultFact`."""
    reuse: FrameReuse | None = None


@dataclass(frozen=True, slots=True)
class RenderFailed:
    """An attempt has failed. `retryable` is false if another node would fail too, as with a scene that the
    engine refuses."""

    job: JobId
    unit: Unit
    attempt: Attempt
    reason: str
    log: Digest | None = None
    retryable: bool = True
    scene_gone: bool = False
    """A part of the scene could no longer be read from this disk. That is no failure of the unit."""
    unstored: bool = False
    """This node's disk could not store the result, or has lost an input of the post-processing. That is
    no failure of the unit. It is started again, here once there is space, or on another node."""
    scene_needs: int = 0
    """If memory was the cause: the minimum bytes that the scene needs."""
    unit_needs: int = 0
    """If the scene opened but the unit ran out of memory: the bytes that the unit needs."""
    no_room: bool = False
    """The scene's files do not fit onto this node's disk."""
    missing: tuple[str, ...] = ()
    """Files that the renderer looked for and that were not uploaded, if that is why."""
    scene: Digest | None = None
    """The root of the tree from which they were missing."""
    needs_all: bool = False
    """The renderer read a part of the scene that the unit was not given. That is no failure of the unit."""
    card_full: bool = False
    """The graphics card ran out of memory, although this node had nothing else on it."""
    timeout: int = 0
    """The frame timeout in seconds, if the unit was ended for exceeding it."""


@dataclass(frozen=True, slots=True)
class BlobReady:
    """Every block under `root` is on this node's disk, or of a scene at least the files that were selected."""

    root: Digest
    parts: SceneParts | None = None
    """Set if `root` is a scene that is split."""


@dataclass(frozen=True, slots=True)
class BlobComing:
    """The estimated seconds until the rest of `root` has arrived, at the rate so far. It is reported every
    few seconds."""

    root: Digest
    seconds: float


@dataclass(frozen=True, slots=True)
class BlobFailed:
    """No node could supply `root` for now. It may be requested again later."""

    root: Digest
    reason: str
    lacking: tuple[NodeId, ...] = field(default=(), compare=False)
    """This node, and those that have answered that they lack a block of it. Empty if this node's disk is the cause."""
    is_postponed: bool = False
    """These files of a scene are not needed yet, and the disk is too crowded to fetch them ahead."""


@dataclass(frozen=True, slots=True)
class Compared:
    """The result of `Compare`."""

    job: JobId
    renderer: NodeId
    pixels: Digest
    piece: Unit
    equal: bool


@dataclass(frozen=True, slots=True)
class SumsMerged:
    """The result of `MergeSums` is on this node's disk as the blob `pixels`."""

    job: JobId
    attempt: Attempt
    pixels: Digest
    size: int
    noise: float | None


@dataclass(frozen=True, slots=True)
class MergeFailed:
    job: JobId
    attempt: Attempt
    reason: str = ""
    """Empty if another attempt may succeed, for example because the disk was full."""
    culprit: Digest | None = None


@dataclass(frozen=True, slots=True)
class EventBatch:
    """A batch of events, in order. A machine applies them one by one, and works out their consequences only
    once."""

    events: tuple[Any, ...]


Event = (
    TimerFired
    | DatagramReceived
    | MessageReceived
    | SendFailed
    | RenderProgress
    | RenderWorking
    | RenderEnded
    | RenderDone
    | RenderFailed
    | BlobReady
    | BlobComing
    | BlobFailed
    | Compared
    | SumsMerged
    | MergeFailed
    | EventBatch
)

RenderEvent = RenderProgress | RenderWorking | RenderEnded | RenderDone | RenderFailed
"""The events that an engine reports about a unit."""


# --- effects ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Send:
    """Send over the authenticated connection to `to`, and dial it if necessary. Bulk messages (blocks) use a
    separate connection. A failure is reported by `SendFailed`."""

    to: NodeId
    message: Message


@dataclass(frozen=True, slots=True)
class SendDatagram:
    """Encrypt and send `messages` in one datagram. The machine must keep it within the packet limit."""

    to: Address
    messages: tuple[Message, ...]


@dataclass(frozen=True, slots=True)
class SetTimer:
    """Deliver `TimerFired(token)` at time `at`, or as soon after it as possible."""

    token: Token
    at: float


@dataclass(frozen=True, slots=True)
class Notify:
    """Report an event to the rest of this node: other machines, the event log and the user."""

    event: object


@dataclass(frozen=True, slots=True)
class Fetch:
    """Fetch every block under `root`. Answered by BlobReady or BlobFailed, even if the blob is already here.

    `holders` are the nodes that are believed to have it, best first. `co_fetchers` are nodes that are fetching
    it too.
    """

    root: Digest
    holders: tuple[NodeId, ...]
    co_fetchers: tuple[NodeId, ...] = ()
    tentative: bool = False
    """The caller may cancel the request with DropBlob."""
    selection: FileSelection | None = field(default=None, compare=False)
    """Fetch only these files of a scene. `root` is then the selection's key."""


@dataclass(frozen=True, slots=True)
class DropBlob:
    """Cancel a tentative Fetch. Blocks that have arrived stay. No answer follows, unless another request
    waits for the blob."""

    root: Digest


@dataclass(frozen=True, slots=True)
class StoreBlob:
    """Durably store the blob `root`, which is said to consist only of its root `block`, and keep it for
    `job`.

    Answered by BlobReady, or by BlobFailed if the bytes do not match.
    """

    job: JobId
    root: Digest
    block: bytes


@dataclass(frozen=True, slots=True)
class Render:
    """Queue a unit on this node's engine. The scene is already here.

    Answered by any number of RenderWorking and RenderProgress, and then by RenderDone or RenderFailed,
    unless StopRender comes first.
    """

    job: JobId
    manifest: Manifest
    unit: Unit
    attempt: Attempt
    submitter: NodeId
    """The node that signed the job."""
    pieces: tuple[Digest, ...] = ()
    """If the unit is only a frame's post-processing: the results that it combines, in order. They are
    already here."""
    piece_frames: tuple[int, ...] = ()
    """For a job with inputs, `pieces` are results of its source, and these are their frames."""
    parts: int = ALL_PARTS
    """The parts of the scene that the renderer needs. They are here."""
    seconds: float | None = None
    """Set if the unit counts samples. The engine returns their sum after about this time, even if some are left."""
    time_left: float | None = None
    """The seconds until a progressive still is expected to reach its time limit, if it has one."""


@dataclass(frozen=True, slots=True)
class Shorten:
    """Stop a unit before the bucket `stop`, because the rest was granted to another node.

    The engine renders in ascending order. RenderDone then carries the shorter unit, or the whole one if
    this came too late. RenderProgress and RenderFailed may still name the original unit.
    """

    job: JobId
    unit: Unit
    attempt: Attempt
    stop: int


@dataclass(frozen=True, slots=True)
class StopRender:
    job: JobId
    unit: Unit
    attempt: Attempt


@dataclass(frozen=True, slots=True)
class FailRender:
    """End the attempt's renderer. Answered by RenderFailed with the renderer's log, if one is working on the attempt."""

    job: JobId
    unit: Unit
    attempt: Attempt
    reason: str


@dataclass(frozen=True, slots=True)
class Compare:
    """Audit a result: check whether two blobs on this disk agree on the buckets `piece`, within `tolerance`.

    `renderer` published the blob `pixels` for `unit`, and `piece` is a part of that unit. This node
    rendered the blob `rerendered`. Answered by Compared, unless one of the blobs is gone.
    """

    job: JobId
    renderer: NodeId
    pixels: Digest
    unit: Unit
    rerendered: Digest
    piece: Unit
    max_bytes: int
    """The maximum size in bytes of a correct result."""
    tolerance: Tolerance = EXACT


@dataclass(frozen=True, slots=True)
class MergeInput:
    pixels: Digest
    samples: tuple[tuple[int, int], ...]
    """The ranges that the ledger states for it."""


@dataclass(frozen=True, slots=True)
class MergeSums:
    """Add up sums of a progressive still, which are on this disk. Answered by SumsMerged or MergeFailed."""

    job: JobId
    manifest: Manifest
    attempt: Attempt
    inputs: tuple[MergeInput, ...]


@dataclass(frozen=True, slots=True)
class Pin:
    """Keep the blob `root` from being evicted on behalf of `job`."""

    job: JobId
    root: Digest


@dataclass(frozen=True, slots=True)
class Unpin:
    """Remove all pins of `job`, or only the one of `root`."""

    job: JobId
    root: Digest | None = None
    expires: bool = True
    """Whether `root` is then the first blob to be evicted."""


@dataclass(frozen=True, slots=True)
class Persist:
    """Durably write one record of a job, and replace any record with the same key.

    A `record` of None deletes it, or all records of the job if the key is empty. Records are wire
    dataclasses, and are read back at start-up in key order.
    """

    job: JobId
    key: tuple[str, ...]
    record: object | None


Effect = (
    Send
    | SendDatagram
    | SetTimer
    | Notify
    | Fetch
    | DropBlob
    | StoreBlob
    | Render
    | Shorten
    | StopRender
    | FailRender
    | Compare
    | MergeSums
    | Pin
    | Unpin
    | Persist
)
