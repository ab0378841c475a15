"""The events and effects between the fetcher and this node's store. `mesh.wire.effects` has those that all
machines share.

A real node performs `CheckStore`, `SaveBlock` and `ServeBlocks` on its store, in a thread. The simulator performs
them on a dict. `CheckStore` and `SaveBlock` are each answered by exactly one event.
"""

from __future__ import annotations

from dataclasses import field

from mesh.blocks.recipe import BlockRef
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, NodeId
from mesh.model.scene_parts import FileSelection, SceneParts
from mesh.wire.blocks import BlockData, PullThrough
from mesh.wire.effects import DropBlob, Fetch, MessageReceived, Notify, Send, SendFailed, SetTimer, TimerFired

# --- effects ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class CheckStore:
    """Check which parts of the blob `root` the store lacks. Answered by StoreChecked or StoreCheckFailed."""

    root: Digest
    selection: FileSelection | None = field(default=None, compare=False)
    """As in `Fetch`."""


@dataclass(frozen=True, slots=True)
class SaveBlock:
    """Check a block from `sender` and store it. Answered by BlockStored, BlockRejected or BlockUnusable."""

    part: BlockRef
    sender: NodeId
    block: BlockData


@dataclass(frozen=True, slots=True)
class ServeBlocks:
    """Send `asker` those of the blocks that are in the store. The others are reported back in BlocksNotFound."""

    asker: NodeId
    wanted: PullThrough


# --- events -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class StoreChecked:
    """The parts of `root` that the store is known to lack. `missing` is empty if the blob is complete."""

    root: Digest
    missing: tuple[BlockRef, ...]
    parts: SceneParts | None = None
    """As in `BlobReady`."""


@dataclass(frozen=True, slots=True)
class StoreCheckFailed:
    """The store could not be checked for `root`, or what it has is not a valid blob."""

    root: Digest
    reason: str
    is_postponed: bool = False
    """As in `BlobFailed`."""


@dataclass(frozen=True, slots=True)
class BlockStored:
    """The block is on disk. If it is a recipe, `missing` lists the parts under it that the store lacks."""

    digest: Digest
    missing: tuple[BlockRef, ...] = ()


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
class BlocksNotFound:
    """The blocks of a pull-through request from `asker` that `ServeBlocks` did not find in the store."""

    asker: NodeId
    wanted: PullThrough


@dataclass(frozen=True, slots=True)
class PeerLocated:
    """Gossip reports that `node`, which may be this node, is alive in `site`. `is_dialable` is whether nodes
    of other sites can connect to it."""

    node: NodeId
    site: str
    is_dialable: bool = True


@dataclass(frozen=True, slots=True)
class PeerDown:
    """Gossip reports that `node` is dead, so the blocks requested from it will not arrive."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class BlockConnectionLost:
    """The connection that carries blocks from `node` has closed, as when a relay dies. The node itself may
    still be alive."""

    node: NodeId


FetcherEvent = (
    Fetch
    | DropBlob
    | StoreChecked
    | StoreCheckFailed
    | BlockStored
    | BlockRejected
    | BlockUnusable
    | BlocksNotFound
    | PeerLocated
    | PeerDown
    | BlockConnectionLost
    | MessageReceived
    | SendFailed
    | TimerFired
)

FetcherEffect = Send | SetTimer | Notify | CheckStore | SaveBlock | ServeBlocks
