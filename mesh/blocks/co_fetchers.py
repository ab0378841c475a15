"""Tracks the other nodes that fetch a blob: which of them compete for its holders, and which sites want
it.

The results are cached in the blob, because they are needed for every block and rarely change.
"""

from __future__ import annotations

import math
from heapq import nlargest

from mesh.blocks.neighbours import NEAR, Neighbours
from mesh.blocks.wants import Blob
from mesh.model.ids import NodeId
from mesh.model.weights import mixed

_RIVALS = 64
_SITES = 16


def rivals(neighbours: Neighbours, blob: Blob, distance: int) -> tuple[NodeId, ...]:
    """Return the nodes that would also ask the holders at this distance. If there are very many, return a
    subset that all nodes agree on."""
    found = blob.rivals.get(distance)
    if found is None:
        served = {neighbours.site(node) for node in blob.holders} if distance > NEAR else set()
        able = [
            node
            for node in blob.fellows
            if node not in blob.holders
            and neighbours.site(node) not in served
            and neighbours.distance(node) <= distance
        ]
        if len(able) > _RIVALS:
            able = nlargest(_RIVALS, able, key=lambda node: mixed(blob.root, node))
        found = blob.rivals[distance] = tuple(able)
    return found


def other_sites(neighbours: Neighbours, blob: Blob) -> tuple[str, ...]:
    """Return up to `_SITES` other sites that fetch the blob and are worth exchanging blocks with.

    Sites with a holder are excluded, because the same link would carry the blocks anyway. So are sites
    that are farther away than a holder.
    """
    if blob.sites is None:
        holders = list(filter(blob.serves, blob.holders))
        nearest = min(map(neighbours.distance, holders), default=math.inf)
        served = set(map(neighbours.site, holders))
        far = (neighbours.site(node) for node in blob.fellows if NEAR < neighbours.distance(node) <= nearest)
        blob.sites = tuple(dict.fromkeys(site for site in far if site not in served))[:_SITES]
    return blob.sites


def is_only_way(neighbours: Neighbours, blob: Blob, node: NodeId) -> bool:
    """Return whether `node` is remote and no other site can pass on the blocks requested from it."""
    return neighbours.distance(node) > NEAR and not other_sites(neighbours, blob)


def regroup(blob: Blob) -> None:
    """Clear the cached results after the blob's fetchers or holders have changed."""
    blob.rivals.clear()
    blob.sites = None
