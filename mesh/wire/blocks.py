"""The messages with which nodes fetch blocks from each other.

    BlockRequest -> BlockData ..., BlockMissing      for blocks that the receiver has
    PullThrough  -> BlockData ..., BlockMissing      also for blocks that it first fetches from another site,
                    BlocksComing meanwhile           on behalf of the nodes near it
    BlocksHeld                                       which blocks a node has so far, of a blob that others fetch too

Blocks use separate bulk connections, so gossip and the other messages here never wait behind them.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost
from mesh.model.ids import Digest, NodeId
from mesh.wire.base import Message

REQUEST_MAX = 64
"""The maximum number of blocks in one request."""
BLOCK_DATA_MAX = 1 << 20
"""The maximum bytes of one block in either form. A block that zstd does not shrink is sent uncompressed."""
HELD_MAX = 1024
SOURCES_MAX = 16


class BlockForm(IntEnum):
    PLAIN = 0
    ZSTD = 1
    """One zstd frame that declares its content's size. Digests are of the plain bytes."""


@dataclass(frozen=True, slots=True)
class BlockRequest(Message):
    """Requests blocks. Each is answered by its own `BlockData`, or is listed in a `BlockMissing`."""

    digests: Annotated[tuple[Digest, ...], AtMost(REQUEST_MAX)]


@dataclass(frozen=True, slots=True)
class BlockData(Message):
    """One block. The receiver verifies the digest against the uncompressed bytes."""

    digest: Digest
    form: BlockForm
    data: Annotated[bytes, AtMost(BLOCK_DATA_MAX)]


@dataclass(frozen=True, slots=True)
class BlockMissing(Message):
    """The sender does not have these blocks now, so the requester should try another node."""

    digests: Annotated[tuple[Digest, ...], AtMost(REQUEST_MAX)]


@dataclass(frozen=True, slots=True)
class PullThrough(Message):
    """Requests blocks of `blob`, each as soon as the receiver has it. The receiver fetches those that it
    lacks from `sources`, which are further away. It keeps them, because other nodes nearby will ask for
    them too."""

    blob: Digest
    digests: Annotated[tuple[Digest, ...], AtMost(REQUEST_MAX)]
    sources: Annotated[tuple[NodeId, ...], AtMost(SOURCES_MAX)]


@dataclass(frozen=True, slots=True)
class BlocksComing(Message):
    """The sender is still fetching the blocks of a `PullThrough`."""


@dataclass(frozen=True, slots=True)
class BlocksHeld(Message):
    """The sender is fetching `blob` too, and has these blocks so far.

    It has requested those in `coming` from a node with the whole blob, so no other node needs to. A node
    that gets this message from a peer for the first time answers with all blocks that it has itself.
    """

    blob: Digest
    digests: Annotated[tuple[Digest, ...], AtMost(HELD_MAX)]
    coming: Annotated[tuple[Digest, ...], AtMost(HELD_MAX)] = ()


BLOCK_MESSAGES: dict[int, type[Message]] = {
    80: BlockRequest,
    81: BlockData,
    82: BlockMissing,
    83: PullThrough,
    84: BlocksComing,
    85: BlocksHeld,
}
