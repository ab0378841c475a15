"""Looks up the pool of a worker, and the machines that created pools."""

from __future__ import annotations

from functools import lru_cache

from mesh.gossip.events import Member
from mesh.identity.certificates import node_id_of
from mesh.identity.warrants import Warrants
from mesh.model.ids import NodeId
from mesh.roster.standing import RosterState


def pool_creators(standing: RosterState) -> set[NodeId]:
    return {node_id_of(pool.author) for pool in standing.open_pools().values()}


def pool_name(standing: RosterState, member: Member) -> str:
    """Return an empty string unless the member is a worker of an open pool."""
    if not member.pooled:
        return ""
    pools = standing.open_pools()
    key = _signer(tuple(pools), member.public_key, member.warrant)
    return pools[key].name if key else ""


@lru_cache(8192)
def _signer(keys: tuple[bytes, ...], worker: bytes, warrant: bytes) -> bytes | None:
    """A warrant does not name its pool, and checking signatures for every status would be slow."""
    return next((key for key in keys if Warrants((key,)).role(worker, warrant, 0) is not None), None)
