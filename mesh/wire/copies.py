"""The messages that create and release second copies of results and scenes."""

from __future__ import annotations

from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost
from mesh.model.extensible import added
from mesh.model.ids import Digest, JobId, NodeId
from mesh.wire.base import Message
from mesh.wire.fields import PartMask, Seconds, Size

MAX_BLOCK = 8192
"""The maximum bytes of a block that is included in the request to copy it."""
MAX_ROOTS = 2048


@dataclass(frozen=True, slots=True)
class CopyPixels(Message):
    """Asks the receiver to store a copy of a result, from `block` or else from `holders`. Answered by
    `PixelsCopied`."""

    job: JobId
    pixels: Digest
    size: Size
    holders: Annotated[tuple[NodeId, ...], AtMost(8)]
    entry: bool
    """The result is already in the ledger, so the receiver writes a HolderFact once it has the copy."""
    block: Annotated[bytes, AtMost(MAX_BLOCK)] = b""
    """The blob's root block, if that is the whole blob. This saves a request for a few bytes."""
    is_unlisted: bool = added(False)
    """The result was published without the receiver, which writes a HolderFact even if it already has the pixels."""


@dataclass(frozen=True, slots=True)
class CopyProgress(Message):
    """The pixels of a CopyPixels are still arriving. It is sent every few seconds, to nodes with `Feature.NETWORKS`."""

    job: JobId
    pixels: Digest
    seconds_left: Seconds


@dataclass(frozen=True, slots=True)
class PixelsCopied(Message):
    """With `copied`, the result is on the sender's disk. Otherwise the sender could not fetch or store it, or
    has lost it since."""

    job: JobId
    pixels: Digest
    copied: bool
    is_duplicate: bool = added(False)
    """A large result may have come from another node, so the time for this copy does not measure the receiver's link."""


@dataclass(frozen=True, slots=True)
class CopyScene(Message):
    """Fetch the job's scene and hold it; answered by SceneCopied once it is there.

    Between nodes that have `Feature.SCENE_PARTS`, this means only the common files.
    """

    job: JobId


@dataclass(frozen=True, slots=True)
class CopyParts(Message):
    """Fetch these parts of the job's scene and hold them. The receiver answers in the ledger."""

    job: JobId
    parts: PartMask


@dataclass(frozen=True, slots=True)
class SceneCopied(Message):
    job: JobId
    copied: bool


@dataclass(frozen=True, slots=True)
class EvictionRequest(Message):
    """Asks a job's submitter which of these results, or its scene, the sender may evict. Answered by EvictionAllowed."""

    job: JobId
    roots: Annotated[tuple[Digest, ...], AtMost(MAX_ROOTS)]
    shortage: Size
    """The bytes that the sender lacks for new results."""


@dataclass(frozen=True, slots=True)
class EvictionAllowed(Message):
    job: JobId
    roots: Annotated[tuple[Digest, ...], AtMost(MAX_ROOTS)]
