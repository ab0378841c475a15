"""Behind whom a job waits: what the nodes that may render it are at, where nobody is at work on it.

Only looks, for people; who goes first is decided in `ranking.py`.
"""

from __future__ import annotations

from collections import Counter
from itertools import chain

from mesh.model.ids import JobId, NodeId
from mesh.model.queues import QueueStatus
from mesh.model.status import JobState
from mesh.sched.events import PeerInfo
from mesh.sched.fairness.forecast import queue_statuses
from mesh.sched.fairness.queues import Queues
from mesh.sched.fairness.quotas import Quotas
from mesh.sched.fairness.ranking import queueable
from mesh.sched.state.constraints import obstacle
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.view_types import Obstacle, QueueView

_IDLE = 32
"""Idle nodes that are looked at for each job: in a large mesh so many tell enough."""
_BUSY = 3
"""And busy ones that may render it: one more than are named."""
_TURNS = 2.0
"""A job under way that nobody was at for so many turns waits; before that, it is others' turn."""


class Blockers:
    def __init__(self, core: Core) -> None:
        self._core = core
        self._quotas = Quotas(core)
        self._idle: list[PeerInfo] = []
        self._busy: list[tuple[PeerInfo, JobId]] = []
        """With the job that each is at, as far as is heard here."""
        self._unheard: tuple[JobId, ...] = ()
        """Jobs under way whose nodes are not heard of here."""
        self._queues: dict[JobId, QueueStatus] = {}
        self._looked_at = self._queued_at = -1

    def queue(self, job: Job) -> QueueStatus | None:
        if job.id not in self._core.awake:
            return None
        if self._queued_at != self._core.events:
            queues = Queues(self._core, queueable(self._core, self._core.awake.values()))
            self._queued_at = self._core.events
            self._queues = dict(queue_statuses(queues, self._core.jobs.values()))
        return self._queues.get(job.id)

    def before(self, job: Job) -> QueueView:
        """Empty where somebody is at work on it or will be at once, and where that is not heard here."""
        core = self._core
        lately = (
            bool(job.facts.results) and core.now - job.replica.worked_at < _TURNS * core.config.turn_seconds
        )
        if lately or job.nodes_at_work() or not core.follows(job):
            return QueueView()
        self._look()
        kept_out: Counter[Obstacle] = Counter()
        over_quota = False
        for info in self._idle:
            found = obstacle(job, info)
            if found is not None:
                kept_out[found] += 1
            elif not self._quotas.allows(job, info.node):
                over_quota = True
            elif not self._unheard and core.has_seat(job, info.node):
                return QueueView()  # about to begin
        ahead: Counter[JobId] = Counter(dict.fromkeys(self._unheard, 0))
        nodes: list[NodeId] = []
        for info, other in self._busy:
            if len(nodes) == _BUSY:
                break
            if obstacle(job, info) is None and core.has_seat(job, info.node):
                if self._quotas.allows(job, info.node):
                    ahead[other] += 1
                    nodes.append(info.node)
                else:
                    over_quota = True
        if job.controls.max_nodes and not (ahead or over_quota):
            return QueueView()  # its seats are being assigned
        jobs = tuple(other for other, _ in ahead.most_common())
        return QueueView(jobs, tuple(nodes), tuple(kept_out.items()), over_quota)

    def _look(self) -> None:
        """Once for all that is asked between two events."""
        core = self._core
        if self._looked_at == core.events:
            return
        self._looked_at = core.events
        doing = {
            node: job.id
            for job in core.awake.values()
            for node in chain(
                (core.me,) if job.work.runs else (),
                (node for node, claim in job.replica.claims.items() if claim.activities),
            )
        }
        me = (core.myself(),) if core.capacity.slots else ()
        self._idle, self._busy = [], []
        for info in chain(me, core.peers.infos()):
            if info.node in doing:
                self._busy.append((info, doing[info.node]))
            elif info.engines and len(self._idle) < _IDLE:
                self._idle.append(info)
        self._unheard = tuple(
            job.id
            for job in core.jobs.values()
            if not core.follows(job) and job.state(False) is JobState.RUNNING
        )
