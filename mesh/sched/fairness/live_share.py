"""Which nodes may render a live session, and how many of them are its fair share.

A session competes with jobs and other sessions like one more job (`shares.py`). It never enters the scheduler's state.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import islice

from mesh.lazy.dataclasses import dataclass
from mesh.model.features import Feature
from mesh.model.ids import JobId, NodeId
from mesh.model.live_status import LiveNotice, category_checksum
from mesh.model.manifest import Manifest
from mesh.model.policy import JobPolicy
from mesh.sched.events import PeerInfo
from mesh.sched.fairness.ranking import waits_for
from mesh.sched.fairness.shares import Demand, fair_shares
from mesh.sched.state.constraints import obstacle, placeholder_job
from mesh.sched.state.core import Core
from mesh.sched.view_types import Obstacle

_MAX_RIVALS = 32
"""At most this many jobs, and as many sessions, are considered. That bounds the time on a farm of any size."""
_SESSION = JobId(b"session")


@dataclass(frozen=True, slots=True)
class LiveShare:
    able: Mapping[NodeId, int]
    """The nodes that may render the session, and how many jobs could use each."""
    obstacles: Mapping[Obstacle, int]
    """Why the other render nodes may not."""
    due: int
    """At least 1, because taking turns at a single node would freeze the view."""
    spare: int
    """How many nodes are left if all jobs and other sessions have as many as they can use."""


def live_share(
    core: Core, manifest: Manifest, policy: JobPolicy, lent: Collection[NodeId], rivals: Sequence[LiveNotice]
) -> LiveShare:
    """Compute which nodes may render a live session, and how many of them it is due.

    The session is treated as one more job. `lent` are the nodes that are on hold only because live sessions
    have them. `rivals` are the other sessions.
    """
    everyone = (core.myself(), *(peer for peer in core.peers.infos() if core.is_online(peer.node)))
    nodes = [replace(peer, held=False) if peer.node in lent else peer for peer in everyone]
    as_job = placeholder_job(manifest, policy, core.me, Feature.LIVE)
    found = {peer.node: obstacle(as_job, peer) for peer in nodes if peer.engines}
    able = [node for node, reason in found.items() if reason is None]
    demands, wanted = _job_demands(core, nodes)
    demands += [
        Demand(JobId(b"%d" % number), rival.priority, str(rival.category), rival.wanted)
        for number, rival in enumerate(rivals[:_MAX_RIVALS])
        if not rival.at_rest
    ]
    pool = len({*able, *wanted, *lent})
    limit = min(len(able), core.config.user_nodes or pool)
    spare = min(limit, max(0, int(pool - sum(demand.max_nodes for demand in demands))))
    max_nodes = min(limit, core.config.job_share * pool)
    mine = Demand(_SESSION, policy.priority, str(category_checksum(policy.category)), max_nodes)
    return LiveShare(
        {node: wanted[node] for node in able},
        Counter(reason for reason in found.values() if reason is not None),
        max(1, spare, _rounded_due((*demands, mine), pool)),
        spare,
    )


@lru_cache(maxsize=16)
def _rounded_due(demands: tuple[Demand, ...], nodes: int) -> int:
    """Return the session's fair share in whole nodes. It is cached, because solving takes tens of
    milliseconds, which the view would show as a stutter at every heartbeat."""
    return round(fair_shares(demands, nodes)[_SESSION])


def _job_demands(core: Core, nodes: Sequence[PeerInfo]) -> tuple[list[Demand], Counter[NodeId]]:
    """Return what the open jobs could use, and for each node how many of them could use it."""
    demands, wanted = [], Counter[NodeId]()
    jobs = (job for job in core.jobs.values() if not (job.ended or job.paused or waits_for(core, job)))
    for job in islice(jobs, _MAX_RIVALS):
        able = [peer.node for peer in nodes if obstacle(job, peer) is None]
        wanted.update(able)
        max_nodes = min(len(able), job.open_work().size, job.controls.max_nodes or len(able))
        demands.append(
            Demand(job.id, core.priority(job), str(category_checksum(core.category(job))), max_nodes)
        )
    return demands, wanted
