"""What the fetcher and this node's disk say to each other, beside the effects and events all machines share.

The fetcher decides; the node carries out `AskLocal`, `SaveBlock` and `Serve` against its store (in a thread), the
simulator against a dict. `AskLocal` and `SaveBlock` are answered by exactly one event each.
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
    """What is missing here of blob `root`? Answered by LocalAnswer or LocalFailed."""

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
    """Send `asker` those of the blocks that are here. The others are named in NotHere."""

    asker: NodeId
    wanted: PullThrough


# --- events -----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class LocalAnswer:
    """All parts of `root` that are known to be missing here; none when the blob is whole."""

    root: Digest
    missing: tuple[Part, ...]
    parts: SceneParts | None = None
    """As in `BlobReady`."""


@dataclass(frozen=True, slots=True)
class LocalFailed:
    """What is here of `root` cannot be read as a blob, or not at all, for `reason`."""

    root: Digest
    reason: str
    is_postponed: bool = False
    """As in `BlobFailed`."""


@dataclass(frozen=True, slots=True)
class BlockStored:
    """The block is on disk; `missing` are the parts under it that are not (empty for plain blocks)."""

    digest: Digest
    missing: tuple[Part, ...] = ()


@dataclass(frozen=True, slots=True)
class BlockRejected:
    """`sender` sent bytes that are not what their name promises."""

    digest: Digest
    sender: NodeId


@dataclass(frozen=True, slots=True)
class BlockUnusable:
    """The block cannot be stored (a full disk), or no blob can be made with it (a bad recipe)."""

    digest: Digest
    reason: str


@dataclass(frozen=True, slots=True)
class NotHere:
    """What `asker` wants pulled through, as far as it was not on this disk a moment ago."""

    asker: NodeId
    wanted: PullThrough


@dataclass(frozen=True, slots=True)
class PeerAt:
    """Membership holds `node` for alive, and in this site; it may be this node itself. `dialled`: nodes of other sites can
    dial it."""

    node: NodeId
    site: str
    dialled: bool = True


@dataclass(frozen=True, slots=True)
class PeerDown:
    """Membership holds `node` for dead: nothing that it owes will come."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class BlocksLost:
    """The connection that brings blocks from `node` has ended, as when a relay dies. The node itself may well be there."""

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
