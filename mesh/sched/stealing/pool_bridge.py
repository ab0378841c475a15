"""Brings work from nodes of releases without pools to a pool's workers, which cannot steal from them.

One keeper claims that work as well, and the workers steal it there. The older node drops it as their results arrive.
"""

from __future__ import annotations

from mesh.model.features import Feature
from mesh.sched.events import PeerInfo
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job


def claim_for_workers(core: Core, job: Job) -> None:
    """Claim a part of the work of older nodes, so that idle pool workers can steal it from this keeper."""
    if job.work.adopt(_stranded_work(core, job)):
        core.claims_changed(job)


def owners_without_pools(core: Core, job: Job) -> list[PeerInfo]:
    """Return the peers that have spare work and run a release without pools."""
    owners = filter(None, (core.peers.get(node) for node, claim in job.replica.claims.items() if claim.spare))
    return [peer for peer in owners if not peer.features & Feature.WORKER_POOLS]


def _stranded_work(core: Core, job: Job) -> IntervalSet:
    """Return the work of older nodes that this keeper should claim now. It is empty unless a worker is idle.

    Only the first keeper that supports pools does this, and only while it owns nothing. It considers the
    positions that an older node claims alone and has not started. It takes all of them if that node cannot
    render the job. Otherwise it takes the back half in whole frames, unless the frames must be rendered in
    order.
    """
    claims, taken = job.replica.claims, IntervalSet()
    if job.work.owned or job.paused or core.pool_keepers(job)[:1] != [core.me]:
        return taken
    older = owners_without_pools(core, job)
    if not older or not _has_idle_worker(core, job):
        return taken
    for peer in older:
        spans = job.facts.missing.intersection(claims[peer.node].spans)
        spans.remove_all(job.layout.spans(activity.unit for activity in claims[peer.node].activities))
        for node, claim in claims.items():
            if node != peer.node:
                spans.remove_all(claim.spans)
        if not core.can_render(job, peer):
            taken.add_all(spans)
        elif not job.manifest.traits.in_order and (half := spans.size // job.layout.buckets // 2):
            taken.add_all(spans.tail(half * job.layout.buckets))
    return taken.without(job.layout.separate_steps(taken))


def _has_idle_worker(core: Core, job: Job) -> bool:
    busy = {node for node, claim in job.replica.claims.items() if claim.spans}
    return any(
        peer.pooled and peer.node not in busy and core.can_render(job, peer) for peer in core.peers.infos()
    )
