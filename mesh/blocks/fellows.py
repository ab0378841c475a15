"""Who else fetches a blob, as far as that matters to this node: whom it competes with, and which sites want it.

Kept with the blob, since it is asked for every block and changes rarely.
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
    """Those that would ask the holders at this distance as well; of very many some that all agree on."""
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
    """Other sites where the blob is fetched, and with which it pays to trade, `_SITES` at most. Not those of holders, whose
    link would carry the same from other nodes, nor those that are farther than a holder."""
    if blob.sites is None:
        holders = list(filter(blob.serves, blob.holders))
        nearest = min(map(neighbours.distance, holders), default=math.inf)
        served = set(map(neighbours.site, holders))
        far = (neighbours.site(node) for node in blob.fellows if NEAR < neighbours.distance(node) <= nearest)
        blob.sites = tuple(dict.fromkeys(site for site in far if site not in served))[:_SITES]
    return blob.sites


def is_only_way(neighbours: Neighbours, blob: Blob, node: NodeId) -> bool:
    """Whether `node` is far, and no other site will hand on what is asked of it."""
    return neighbours.distance(node) > NEAR and not other_sites(neighbours, blob)


def regroup(blob: Blob) -> None:
    """Who fetches or holds it has changed."""
    blob.rivals.clear()
    blob.sites = None
