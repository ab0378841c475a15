"""What is done when a job is over, or is not after all; and forgetting it once it has been over for long enough.

Of a forgotten job its nodes remember when it was over. So a node that was away meanwhile, and comes back with a part of it,
is told, and does not begin anew (`sync/dissemination.py`). Since one node may be wrong, or lie, it believes that only of two,
where there are so many, and not where it sees others at work on the job. It deletes nothing at their word, and people who say
retry have the job rendered.

A deleted job is forgotten at once, and leaves a tombstone (`sync/tombstones.py`).
"""

from __future__ import annotations

from mesh.model.delivery import UNDER_WAY
from mesh.model.ids import JobId, NodeId
from mesh.sched.graph import JobGraph
from mesh.sched.notifications import JobChanged, JobDropped, JobFinished
from mesh.sched.running.runner import Runner
from mesh.sched.sources import SourceTracker
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.constraints import obstacle
from mesh.sched.state.core import Core
from mesh.sched.state.dependencies import dependents
from mesh.sched.state.end import TRANSITIONS, EndState, JobCondition
from mesh.sched.state.job import Job
from mesh.sched.storage.availability import Availability
from mesh.sched.storage.copies import Copies
from mesh.sched.storage.postponed import retry_first
from mesh.sched.sync.dissemination import Dissemination
from mesh.sched.sync.replication import Replication
from mesh.sched.sync.tombstones import tombstone_of
from mesh.sched.trust.audits import Audits
from mesh.sched.view_types import Obstacle
from mesh.wire.effects import Unpin
from mesh.wire.jobs import REVIVING, EditName
from mesh.wire.records import EndedRecord, Tombstone

_OVER = (EndState.COMPLETE, EndState.CANCELLED)
_MAX_DROPPED = 10_000
_REMEMBERED_SECONDS = 90 * 86_400.0
"""As long as a node's certificate lasts: who was off for longer has to be let in anew."""
_UNDELIVERED_SECONDS = 30 * 86_400.0
"""How long a finished job is kept for a submitter that has not written its frames yet."""
_HEARING_SECONDS = 30.0
"""After a start or a sleep nothing is forgotten for so long, for others may know that a job goes on again."""
_NEEDED_SECONDS = 60.0
"""How often an expired job is checked while another job still reads its results, or waits for its successor."""
_WITNESSES = 2
"""So many must have forgotten a job, where there are more than one, for it to have been over."""


class Lifecycle:
    def __init__(
        self,
        core: Core,
        runner: Runner,
        copies: Copies,
        replication: Replication,
        audits: Audits,
        availability: Availability,
        sources: SourceTracker,
        dissemination: Dissemination,
    ) -> None:
        self._core = core
        self._graph = JobGraph(core)
        self._write = dissemination.write
        self._sources = sources
        self._availability = availability
        self._runner = runner
        self._copies = copies
        self._replication = replication
        self._audits = audits

    def update(self, job: Job) -> None:
        """Something happened to the job: it may be over, or not any more."""
        if job.end.forgotten and _goes_on(job):
            job.end.forgotten = False
            job.end.forgotten_by.clear()
        before = job.end.state
        job.end.state = after = TRANSITIONS[before, self._find(job)]
        if after is EndState.CANCELLED:
            self._let_go(job)
        elif after is EndState.OPEN:
            self._step_aside(job)
        if job.deleted:
            self._core.wake((Alarm.RETAIN, job.id), self._core.now)
        if after is before:
            return
        if after in _OVER:
            self._end(job)
        elif after is EndState.OPEN:
            self._reopen(job)

    def _find(self, job: Job) -> JobCondition:
        if job.cancelled:
            return JobCondition.CANCELLED
        if job.complete and job.end.unix_ms is None and job.stored.absence is None:
            # It would be noticed soon, but nothing is called done that might not be.
            self._availability.review(job)
        if not job.complete:
            return JobCondition.MISSING
        absence = job.stored.absence
        waits = absence is not None and absence.due is not None
        return JobCondition.OUT_OF_REACH if waits else JobCondition.COMPLETE

    def _end(self, job: Job) -> None:
        core = self._core
        job.trade.over()
        if job.end.unix_ms is None or job.end.forgotten:
            retry_first(core, core.awake.values())
            since = core.unix_ms() if job.end.unix_ms is None else job.end.unix_ms
            job.end.unix_ms = since
            core.persist(job.id, ("ended",), EndedRecord(since, job.end.forgotten))
        core.wake((Alarm.RETAIN, job.id), core.now + self._left(job))
        if job.end.state is EndState.COMPLETE:
            core.notify(JobFinished(job.id, job.frames_failed))
            self._runner.prune(job)
            job.work.let_go()
            self._tell_workers(job)
        core.notify(JobChanged(job.id))

    def _reopen(self, job: Job) -> None:
        if job.end.unix_ms is not None:
            job.end.unix_ms = None
            self._core.persist(job.id, ("ended",), None)
        self._tell_workers(job)

    def retain(self, job: Job) -> None:
        """Forgets a job that has been over for long enough, or looks again when it will have been."""
        if job.end.state in _OVER:
            left = 0.0 if job.deleted else self._left(job)
            if left > 0:
                self._core.wake((Alarm.RETAIN, job.id), self._core.now + left)
            else:
                self._keep_marks(job)
                self._forget(job)

    def _keep_marks(self, job: Job) -> None:
        """This node's jobs must stay outdated when the cause is forgotten. The node that deleted it may lack the right to mark them."""
        core = self._core
        for later in filter(None, map(core.jobs.get, self._graph.downstream(job.id))):
            is_unmarked = later.submitter == core.me and not (
                later.deleted or later.edits.get(EditName.OUTDATED)
            )
            if is_unmarked and (found := self._graph.outdated(later.id)):
                self._write(later, EditName.OUTDATED, words=(found.name,))

    def _left(self, job: Job) -> float:
        """Seconds until it may be forgotten."""
        core = self._core
        since = 0.0 if job.end.unix_ms is None else core.since(job.end.unix_ms)
        hearing = core.woke_at + _HEARING_SECONDS - core.now if core.knows_others else 0.0
        if job.end.state is EndState.COMPLETE and job.delivered().summary().state in UNDER_WAY:
            hearing = max(hearing, _UNDELIVERED_SECONDS - since)
        # A second bake could differ, so the shots that were rendered from this one keep it for their retakes.
        is_read = self._sources.readers(job) if job.manifest.traits.chained else self._sources.is_needed(job)
        if is_read or (job.edits.get(EditName.SUCCESSOR) and dependents(core, job.id)):
            hearing = max(hearing, _NEEDED_SECONDS)
        return max(core.config.retain_seconds - since, hearing)

    def on_forgotten(self, job: Job, by: NodeId) -> None:
        """`by` knew that the job was over, and has forgotten it."""
        core = self._core
        permanent = {peer.node for peer in core.peers.infos() if not peer.pooled}
        if job.ended or by not in permanent or _others_at_work(job) or not core.is_current(job, by):
            return
        job.end.forgotten_by[by] = None
        witnesses = sum(node in core.peers for node in job.end.forgotten_by)
        if witnesses >= min(_WITNESSES, len(permanent)):
            job.end.forgotten = True
            core.touch(job)

    def _forget(self, job: Job) -> None:
        """Drops everything that this node has of a job, but for when it was over."""
        core = self._core
        self._runner.stop_all(job, keep=False)
        self._copies.drop_job(job)
        self._audits.drop(job)
        self._sources.forget(job)
        del core.jobs[job.id]
        core.awake.pop(job.id, None)
        core.renderers.pop(job.id, None)
        core.allowance.free(job)
        core.touched.pop(job.id, None)
        core.out.append(Unpin(job.id))
        core.persist(job.id, (), None)
        core.notify(JobDropped(job.id))
        over = core.unix_ms() if job.end.unix_ms is None or job.deleted else job.end.unix_ms
        self._remember(job.id, over, tombstone_of(job))

    def _remember(self, job_id: JobId, over: int, tombstone: Tombstone | None) -> None:
        """Notes since when a forgotten job was over, and lets the oldest of these notes go."""
        core = self._core
        core.dropped[job_id] = over
        if tombstone is not None:
            core.tombstones[job_id] = tombstone
        core.persist(job_id, ("ended",), EndedRecord(over, tombstone=tombstone))
        most = core.config.retain_seconds + _REMEMBERED_SECONDS
        while core.dropped:
            oldest, since = next(iter(core.dropped.items()))
            late = since is not None and core.since(since) > most
            if not late and len(core.dropped) <= _MAX_DROPPED:
                return
            del core.dropped[oldest]
            core.tombstones.pop(oldest, None)
            core.persist(oldest, (), None)

    def _let_go(self, job: Job) -> None:
        """Of a cancelled job: nothing is rendered, owned or published any more."""
        self._runner.stop_all(job, keep=False)
        self._audits.drop(job)
        if job.work:
            self._copies.drop_job(job)
            job.trade.over()
            job.work.let_go()
            self._core.claims_changed(job)

    def _step_aside(self, job: Job) -> None:
        """Stops rendering a job that this node may take no more part in; others will ask for the work."""
        if job.work.runs and obstacle(job, self._core.myself()) not in (None, Obstacle.FULL, Obstacle.HELD):
            self._runner.stop_all(job, keep=True)

    def _tell_workers(self, job: Job) -> None:
        """Nodes that keep no ledger learn from a keeper that the job is over, or is not after all."""
        core = self._core
        if core.keeps(job):
            for node in job.replica.claims:
                if node in core.peers and node not in job.keepers:
                    self._replication.tell_summary(job, node)


def _others_at_work(job: Job) -> bool:
    return any(claim.spans for claim in job.replica.claims.values())


def _goes_on(job: Job) -> bool:
    """Whether others have a part in it after all, or a user has asked for a retry or rerender since it was over."""
    over = job.end.unix_ms
    asked = (edit.counter for edit in job.edits.all() if edit.name in REVIVING)
    return _others_at_work(job) or (over is not None and any(counter >= over for counter in asked))
