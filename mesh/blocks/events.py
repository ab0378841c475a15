"""The events and effects between the fetcher and this node's store. `mesh.wire.effects` has those that all
machines share.

A real node performs `AskLocal`, `SaveBlock` and `Serve` on its store, in a thread. The simulator performs
them on a dict. `AskLocal` and `SaveBlock` are each answered by exactly one event.
"""

from __future__ import annotations

from dataclasses import field

from mesh.blocks.recipe import Part
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, NodeId
from mesh.model.scene_parts import FileSelection, SceneParts
from mesh.wire.blocks import BlockData, PullThrough
from mesh.wire.effects import DropBlob, Fetch, MessageReceived, Notify, Send, SendFailed, SetTimer, TimerFired

# --- effects ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class AskLocal:
    """Check which parts of the blob `root` the store lacks. Answered by LocalAnswer or LocalFailed."""

    root: Digest
    selection: FileSelection | None = field(default=None, compare=False)
    """As in `Fetch`."""


@dataclass(frozen=True, slots=True)
class SaveBlock:
    """Check a block from `sender` and store it. Answered by BlockStored, BlockRejected or BlockUnusable."""

    part: Part
    sender: NodeId
    block: BlockData


@dataclass(frozen=True, slots=True)
class Serve:
    """Send `asker` those of the blocks that are in the store. The others are reported back in NotHere."""

    asker: NodeId
    wanted: PullThrough


# --- events -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class LocalAnswer:
    """The parts of `root` that the store is known to lack. `missing` is empty if the blob is complete."""

    root: Digest
    missing: tuple[Part, ...]
    parts: SceneParts | None = None
    """As in `BlobReady`."""


@dataclass(frozen=True, slots=True)
class LocalFailed:
    """The store could not be checked for `root`, or what it has is not a valid blob."""

    root: Digest
    reason: str
    is_postponed: bool = False
    """As in `BlobFailed`."""


@dataclass(frozen=True, slots=True)
class BlockStored:
    """The block is on disk. If it is a recipe, `missing` lists the parts under it that the store lacks."""

    digest: Digest
    missing: tuple[Part, ...] = ()


@dataclass(frozen=True, slots=True)
class BlockRejected:
    """`sender` sent bytes that do not match the block's digest."""

    digest: Digest
    sender: NodeId


@dataclass(frozen=True, slots=True)
class BlockUnusable:
    """The block cannot be stored, as on a full disk, or it makes its blob invalid, as a bad recipe does."""

    digest: Digest
    reason: str


@dataclass(frozen=True, slots=True)
class NotHere:
    """The blocks of a pull-through request from `asker` that `Serve` did not find in the store."""

    asker: NodeId
    wanted: PullThrough


@dataclass(frozen=True, slots=True)
class PeerAt:
    """Gossip reports that `node`, which may be this node, is alive in `site`. `dialled` is whether nodes
    of other sites can connect to it."""

    node: NodeId
    site: str
    dialled: bool = True


@dataclass(frozen=True, slots=True)
class PeerDown:
    """Gossip reports that `node` is dead, so the blocks requested from it will not arrive."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class BlocksLost:
    """The connection that carries blocks from `node` has closed, as when a relay dies. The node itself may
    still be alive."""

    node: NodeId


FetcherEvent = (
    Fetch
    | DropBlob
    | LocalAnswer
    | LocalFailed
    | BlockStored
    | BlockRejected
    | BlockUnusable
    | NotHere
    | PeerAt
    | PeerDown
    | BlocksLost
    | MessageReceived
    | SendFailed
    | TimerFired
)

FetcherEffect = Send | SetTimer | Notify | AskLocal | SaveBlock | Serve
