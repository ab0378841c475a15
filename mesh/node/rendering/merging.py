"""Performs MergeSums effects. Sums are plain numbers that need no engine, so any keeper can merge them."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import trio

from mesh.blocks.chunking import cut_bytes
from mesh.blocks.errors import BadRecipe, BlockAbsent, BlockCorrupt
from mesh.blocks.store import BlockStore
from mesh.model.ids import Digest
from mesh.model.manifest import Manifest
from mesh.model.samples import max_sums_bytes
from mesh.node.loading import InstallationChanged, load_module
from mesh.wire.effects import MergeFailed, MergeSums, SumsMerged

if TYPE_CHECKING:
    from mesh.sums.sums import Sums


async def merge_sums(store: BlockStore, effect: MergeSums) -> SumsMerged | MergeFailed:
    """Raises DiskFault."""
    try:
        await load_module("mesh.sums.codec")
        await load_module("mesh.sums.noise")
    except InstallationChanged as error:
        return MergeFailed(effect.job, effect.attempt, str(error))
    return await trio.to_thread.run_sync(partial(_merge, store, effect))


def read_sums(store: BlockStore, manifest: Manifest, root: Digest) -> Sums:
    """Decode a blob that any member may have written. Raises BadSums, BlockAbsent, BlockCorrupt or DiskFault."""
    from mesh.sums.codec import decode_sums  # numpy is loaded only once a node needs it
    from mesh.sums.sums import RGBA, BadSums

    picture, data = manifest.picture, bytearray()
    try:
        for chunk in store.read_blob(root):
            data += chunk
            if len(data) > max_sums_bytes(picture):
                raise BadSums(reason="they are larger than the sums of this picture can be")
    except BadRecipe as error:
        raise BadSums(reason="their list of blocks is not valid") from error
    sums = decode_sums(bytes(data), (picture.width, picture.height), max(len(RGBA), len(picture.planes)))
    if (sums.frame, sums.total) != (manifest.frames[0], manifest.traits.samples):
        raise BadSums(reason="they belong to another job")
    return sums


def _merge(store: BlockStore, effect: MergeSums) -> SumsMerged | MergeFailed:
    """Read one input at a time, so that the memory does not grow with the number of nodes."""
    from mesh.sums.codec import encode_sums
    from mesh.sums.noise import noise_of
    from mesh.sums.sums import BadSums, merge

    failed, total = partial(MergeFailed, effect.job, effect.attempt), None
    try:
        for one in effect.inputs:
            try:
                sums = read_sums(store, effect.manifest, one.pixels)
                if sums.samples.runs != one.samples:
                    raise BadSums(reason="they have other samples than their node announced")
                total = sums if total is None else merge(total, sums)
            except BadSums as error:
                return failed(str(error.details["reason"]), one.pixels)
        assert total is not None, "a merge has inputs"
        return SumsMerged(
            effect.job,
            effect.attempt,
            *store.put_pieces(cut_bytes(encode_sums(total))),
            noise_of(total),
        )
    except (BlockAbsent, BlockCorrupt):
        return failed()
    except MemoryError:
        return failed("the node that merges them has too little memory")
