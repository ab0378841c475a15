"""Tracks the other nodes that fetch a blob: which of them compete for its holders, and which sites want
it.

The results are cached in the blob, because they are needed for every block and rarely change.
"""

from __future__ import annotations

import math
from heapq import nlargest

from mesh.blocks.neighbours import NEAR, Neighbours
from mesh.blocks.wants import BlobFetch
from mesh.model.ids import NodeId
from mesh.model.weights import mixed

_MAX_RIVALS = 64
_MAX_SITES = 16


def rivals(neighbours: Neighbours, blob: BlobFetch, distance: int) -> tuple[NodeId, ...]:
    """Return the co-fetchers that compete with this node for the holders at `distance`.

    Nodes that are farther away than those holders do not count. If the holders are remote, neither do
    nodes with a holder in their own site. Above `_MAX_RIVALS`, all nodes choose the same subset by a hash.
    """
    found = blob.rivals.get(distance)
    if found is None:
        holder_sites = {neighbours.site(node) for node in blob.holders} if distance > NEAR else set()
        candidates = [
            node
            for node in blob.co_fetchers
            if node not in blob.holders
            and neighbours.site(node) not in holder_sites
            and neighbours.distance(node) <= distance
        ]
        if len(candidates) > _MAX_RIVALS:
            candidates = nlargest(_MAX_RIVALS, candidates, key=lambda node: mixed(blob.root, node))
        found = blob.rivals[distance] = tuple(candidates)
    return found


def other_sites(neighbours: Neighbours, blob: BlobFetch) -> tuple[str, ...]:
    """Return up to `_MAX_SITES` other sites that fetch the blob and are worth exchanging blocks with.

    Sites with a holder are excluded, because the same link would carry the blocks anyway. So are sites
    that are farther away than a holder.
    """
    if blob.sites is None:
        holders = list(filter(blob.is_usable_holder, blob.holders))
        nearest = min(map(neighbours.distance, holders), default=math.inf)
        holder_sites = set(map(neighbours.site, holders))
        remote = (
            neighbours.site(node) for node in blob.co_fetchers if NEAR < neighbours.distance(node) <= nearest
        )
        blob.sites = tuple(dict.fromkeys(site for site in remote if site not in holder_sites))[:_MAX_SITES]
    return blob.sites


def is_only_route(neighbours: Neighbours, blob: BlobFetch, node: NodeId) -> bool:
    """Return whether `node` is remote and no other site can pass on the blocks requested from it."""
    return neighbours.distance(node) > NEAR and not other_sites(neighbours, blob)


def clear_co_fetcher_cache(blob: BlobFetch) -> None:
    """Clear the cached results after the blob's fetchers or holders have changed."""
    blob.rivals.clear()
    blob.sites = None
