"""The fair shares of a farm on which several owners have work (docs/design/shares.md)."""

from __future__ import annotations

from collections.abc import Hashable, Iterable

from mesh.model.features import Feature
from mesh.model.ids import JobId, NodeId
from mesh.sched.fairness.allotment import Allotment, allot
from mesh.sched.fairness.owners import Owner, owner_of
from mesh.sched.fairness.quotas import Quotas
from mesh.sched.fairness.shares import Demand, fair_shares
from mesh.sched.fairness.turns import usable_nodes
from mesh.sched.state.core import Core
from mesh.sched.state.equivalence import equivalent_nodes
from mesh.sched.state.job import Job

_ROTATION_MS = 2 * 3_600_000
"""Owners get other nodes this often, so that none stays on the slowest machine for a whole term."""
_REFRESH_SECONDS = 60.0
"""Rare changes, such as a peer's site, are noticed within this time."""


class UserShares:
    def __init__(self, core: Core, quotas: Quotas) -> None:
        self._core = core
        self._quotas = quotas
        self._key: Hashable = None
        self.version = 0
        """Increases when the shares are computed again."""
        self.jobs: list[Job] = []
        """The jobs that have a share. It is empty unless they have several owners."""
        self.lone_job: Job | None = None
        """One of the jobs, if they all have the same owner."""
        self._dues: dict[JobId, float] = {}
        self._parts: Allotment = {}
        self._weights: dict[tuple[str, str | None, bytes | None], int] = {}

    def update(self, runnable: Iterable[Job]) -> None:
        """Compute the shares of the jobs that wait for nothing, unless the inputs are unchanged."""
        core = self._core
        jobs = [job for job in runnable if job.is_shot and job.open_work()]
        self.lone_job = jobs[0] if len({owner_of(core, job) for job in jobs}) == 1 else None
        if self.lone_job:
            jobs = []
        key = bool(jobs) and (farm_inputs(core), tuple(map(job_inputs, jobs)))
        if key == self._key:
            return
        self._key, self.jobs = key, jobs
        self.version += 1
        able = {job.id: self._able(job) for job in jobs}
        nodes = len({node for some in set(able.values()) for node in some})
        cap = core.config.job_share * nodes
        demands = [
            Demand(
                job.id,
                core.priority(job),
                core.category(job),
                min(usable_nodes(job), len(able[job.id]), cap),
                *owner_of(core, job),
            )
            for job in jobs
        ]
        self._dues = fair_shares(demands, nodes, cap)
        self._weights = {
            (demand.category, demand.user, machine): demand.priority
            for demand in sorted(demands, key=lambda demand: demand.priority)
            for machine in (None, demand.machine)
            if demand.max_nodes
        }
        # The first keeper chooses the nodes of a job that has a machine limit.
        unseated = [demand for demand, job in zip(demands, jobs, strict=True) if not job.controls.max_nodes]
        self._parts = allot(unseated, self._dues, able, b"%d" % _rotation(core))

    def due(self, job: Job) -> float:
        """Return the job's share in nodes, averaged over time."""
        return self._dues.get(job.id, 0.0)

    def weight(self, category: str, user: str, machine: NodeId | None = None) -> int:
        """Return the highest priority among a user's jobs that can run, optionally those from one machine."""
        return self._weights.get((category, user, machine), 0)

    def parts_here(self) -> dict[JobId, float]:
        """Return how this node's time is to be divided. A job with a machine limit has its due on the
        lowest seats, and the node's other jobs divide the rest."""
        core = self._core
        seated = {
            job.id: min(1.0, max(0.0, self.due(job) - job.gate.seat + 1))
            for job in self.jobs
            if job.controls.max_nodes and job.gate.seat
        }
        others = self._parts.get(core.me) or {
            job.id: self.due(job)
            for job in self.jobs
            if not job.controls.max_nodes and core.i_can_render(job) and self._quotas.allows(job, core.me)
        }
        rest, total = max(0.0, 1.0 - sum(seated.values())), sum(others.values())
        return seated | {job: rest * part / total for job, part in others.items() if part}

    def is_for_others(self, node: NodeId, owner: Owner) -> bool:
        """Return whether all that is allotted of the node's time belongs to other owners."""
        core = self._core
        jobs = [core.jobs[job] for job in self._parts.get(node, ()) if job in core.jobs]
        return bool(jobs) and all(owner_of(core, job) != owner for job in jobs)

    def _able(self, job: Job) -> tuple[NodeId, ...]:
        """Nodes of 0.5.0 and earlier share their time by job. They are left out, because a user who was
        allotted only such nodes would get almost nothing."""
        core = self._core
        nodes = [core.me] if core.i_can_render(job) else []
        for peer, group in equivalent_nodes(core, job):
            if peer.node != core.me and peer.features & Feature.LONG_RUNNING and core.can_render(job, peer):
                nodes += group
        if core.config.user_nodes:
            nodes = [node for node in nodes if self._quotas.allows(job, node)]
        return tuple(sorted(nodes))


def _rotation(core: Core) -> int:
    return core.unix_ms() // _ROTATION_MS


def farm_inputs(core: Core) -> Hashable:
    """Return what the shares depend on, apart from the jobs."""
    return _rotation(core), core.now // _REFRESH_SECONDS, core.peers.version, core.capacity, core.caps


def job_inputs(job: Job) -> Hashable:
    """Return what a job's share depends on."""
    barred = job.barred
    return job.id, job.edits.checksum(), job.gate.seat, barred.blocked, barred.banned, usable_nodes(job)
