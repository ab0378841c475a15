"""What a sans-I/O machine may ask of the world, and what the world may tell it.

A machine is a synchronous class with `handle(event, now) -> list[Effect]`. `now` is a monotonic time in
seconds. Two interpreters carry effects out: the node (`mesh/node`) with real I/O, and `tools/simulate.py`
in virtual time. Machines never see bytes, sockets, clocks or disks.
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
"""Tells one try at rendering a unit from the next on the same node."""


# --- events -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class TimerFired:
    token: Token


@dataclass(frozen=True, slots=True)
class DatagramReceived:
    """Gossip from an address that could unseal and be unsealed; loss, reordering and repeats happen."""

    source: Address
    messages: tuple[Message, ...]
    old_seal: bool = False
    """It was sealed under a key that is no longer in use."""


@dataclass(frozen=True, slots=True)
class MessageReceived:
    """A message over the peer's authenticated connection; in order within a connection, never doubled."""

    sender: NodeId
    message: Message


@dataclass(frozen=True, slots=True)
class SendFailed:
    """`message` surely or possibly never reached `to`: no connection could be made, or it broke."""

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
    """It has just spent so long compiling kernels, which says nothing about its speed."""
    is_progress: bool = False
    """It has finished a step that no fraction shows, or the unit waits for a device."""


@dataclass(frozen=True, slots=True)
class RenderEnded:
    """The engine is free for what it was given next; the unit's pixels, `size` bytes, are on their way to the
    disk. RenderDone, or RenderFailed where the disk will not have them, follows. `seconds` is what rendering
    took; 0 where it was not measured."""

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
    """The unit's pixels are on this node's disk as the blob `pixels` (`size` bytes), fsynced. Where the blob
    is nothing but its root, `block` is that root, to be sent along with whatever asks for a copy."""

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
    """`retryable` is false where another node would fail alike, such as a scene the engine refuses."""

    job: JobId
    unit: Unit
    attempt: Attempt
    reason: str
    log: Digest | None = None
    retryable: bool = True
    scene_gone: bool = False
    """A part of the scene that was here could not be read from this disk: no fault of the unit's."""
    unstored: bool = False
    """This node's disk took nothing, or lost a piece of what is to be finished: it is begun anew, here once there is room or
    elsewhere, and nobody has failed."""
    scene_needs: int = 0
    """Bytes of memory that the scene takes at least, where that is why."""
    unit_needs: int = 0
    """Bytes that this unit takes, with a scene that could be opened, where that is why."""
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


@dataclass(frozen=True, slots=True)
class BlobReady:
    """Every block under `root` is on this node's disk, or of a scene at least the files that were selected."""

    root: Digest
    parts: SceneParts | None = None
    """Set if `root` is a scene that is split."""


@dataclass(frozen=True, slots=True)
class BlobComing:
    """The rest of `root` takes so many seconds, at the rate so far. It is reported every few seconds."""

    root: Digest
    seconds: float


@dataclass(frozen=True, slots=True)
class BlobFailed:
    """`root` could not be had from anybody for now; asking again later is allowed."""

    root: Digest
    reason: str
    lacking: tuple[NodeId, ...] = field(default=(), compare=False)
    """This node, and those that have answered that they lack a block of it. Empty if this node's disk is the cause."""
    is_postponed: bool = False
    """These files of a scene are not needed yet, and the disk is too crowded to fetch them ahead."""


@dataclass(frozen=True, slots=True)
class Compared:
    """What `Compare` found."""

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
class Together:
    """Several events that are there at once, in order. A machine takes them in one by one, and looks at what
    follows from them once."""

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
    | Together
)

RenderEvent = RenderProgress | RenderWorking | RenderEnded | RenderDone | RenderFailed
"""What an engine says of a unit."""


# --- effects ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Send:
    """Send over the authenticated connection to `to`, dialling it if need be. Bulk types (blocks) use a
    connection of their own. Where it fails, `SendFailed` comes back."""

    to: NodeId
    message: Message


@dataclass(frozen=True, slots=True)
class SendDatagram:
    """Seal and send `messages` in one datagram; the machine keeps it under the packet limit."""

    to: Address
    messages: tuple[Message, ...]


@dataclass(frozen=True, slots=True)
class SetTimer:
    """Deliver `TimerFired(token)` at time `at`, or as soon after it as possible."""

    token: Token
    at: float


@dataclass(frozen=True, slots=True)
class Notify:
    """Tell the rest of this node: other machines, the event log, the person watching."""

    event: object


@dataclass(frozen=True, slots=True)
class Fetch:
    """Get every block under `root`; `holders` are nodes that are believed to have it, best first, and `fellows` nodes that
    want it too. Answered by BlobReady or BlobFailed, also when all is here already."""

    root: Digest
    holders: tuple[NodeId, ...]
    fellows: tuple[NodeId, ...] = ()
    tentative: bool = False
    """The caller may take the request back with DropBlob."""
    selection: FileSelection | None = field(default=None, compare=False)
    """Fetch only these files of a scene. `root` is then the selection's key."""


@dataclass(frozen=True, slots=True)
class DropBlob:
    """Takes a tentative Fetch back. Blocks that have come stay. No answer follows, unless somebody else waits for the blob."""

    root: Digest


@dataclass(frozen=True, slots=True)
class StoreBlob:
    """Store the blob `root`, all of which is said to be in its root block, durably; keep it on behalf of
    `job`. Answered by BlobReady, or by BlobFailed where the bytes are not what they should be."""

    job: JobId
    root: Digest
    block: bytes


@dataclass(frozen=True, slots=True)
class Render:
    """Render on this node's engine, after what it was given before; the scene is here. Answered by
    RenderWorking and RenderProgress (several) and RenderDone or RenderFailed, unless StopRender comes first."""

    job: JobId
    manifest: Manifest
    unit: Unit
    attempt: Attempt
    submitter: NodeId
    """Who has signed the job."""
    pieces: tuple[Digest, ...] = ()
    """Where the unit is a frame's last step alone: the pixels that it is made of, in order. They were fetched here."""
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
    """Buckets from `stop` on are no longer wanted of this unit: its back was given to another node. The
    engine renders in ascending order; RenderDone then carries the shorter unit, or the whole one where
    the word came too late. RenderProgress and RenderFailed may go on naming the unit as it was begun."""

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
class Compare:
    """Whether the blob `pixels`, which `renderer` published for `unit`, says the same of `piece`, a part of
    it, within `tolerance`, as the blob `again`, which was rendered here. Both are on this disk. Answered by Compared, unless one
    of them is gone."""

    job: JobId
    renderer: NodeId
    pixels: Digest
    unit: Unit
    again: Digest
    piece: Unit
    most: int
    """Bytes beyond which `pixels` is false."""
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
    """Write one record of a job durably, replacing the record of the same key; `record` None deletes it,
    and with an empty key all records of the job. Records are wire dataclasses and are read back at start-up
    in key order."""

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
    | Compare
    | MergeSums
    | Pin
    | Unpin
    | Persist
)
