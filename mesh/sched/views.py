"""What can be asked of the scheduler without changing anything: for the control API and the live view."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from itertools import islice

from mesh.model.frames import FrameSet
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.live_status import LiveNotice
from mesh.model.manifest import Manifest
from mesh.model.policy import JobPolicy
from mesh.model.rerenders import Rerender
from mesh.model.reuse import is_copy
from mesh.sched.eligibility import NodeGroup, node_groups
from mesh.sched.events import PeerInfo
from mesh.sched.fairness.blockers import Blockers
from mesh.sched.fairness.forecast import frames_left
from mesh.sched.fairness.lending import LiveShare, live_share
from mesh.sched.fairness.ranking import is_done, waits_for
from mesh.sched.frame_ledger import FrameLedger
from mesh.sched.frame_views import frame_views
from mesh.sched.graph import JobGraph
from mesh.sched.ledger.chains import is_broken
from mesh.sched.ledger.phases import NodePhases
from mesh.sched.ledger.verdict import SubmitterFindings, findings_in
from mesh.sched.notifications import JobResult
from mesh.sched.progressive.figures import with_figures
from mesh.sched.reuse import twins_of_replaced
from mesh.sched.scout_views import scout_status
from mesh.sched.state.constraints import (
    excluded_nodes,
    may_have,
    memory_of,
    nodes_of,
    obstacle,
    tags_of,
    unsubmitted,
)
from mesh.sched.state.core import Core
from mesh.sched.state.dependencies import dependencies, dependents
from mesh.sched.state.estimates import seconds_to_end
from mesh.sched.state.job import Job
from mesh.sched.state.stored import SceneState
from mesh.sched.storage.copy_views import final_results, is_restoring, single_copies, unconfirmed_frames
from mesh.sched.storage.part_copies import lost_parts, uncopied_parts
from mesh.sched.sync.durations import ended_ms
from mesh.sched.view_types import (
    ActivityView,
    AttemptView,
    FailureView,
    FrameView,
    JobView,
    MissingView,
    Obstacle,
    QueueView,
    ShareView,
    WaitView,
)
from mesh.wire.effects import Attempt
from mesh.wire.gossip import EngineBuild
from mesh.wire.jobs import Edit, EditName
from mesh.wire.records import Tombstone

_FAILURES = 20
_STORING_SECONDS = 60.0
"""After files were added to a job, no node holds its new tree at first. For so long that is not a loss."""


class Views:
    def __init__(self, core: Callable[[], Core]) -> None:
        """`core` is another one after a scheduler has begun anew."""
        self._find_core = core
        self._known_blockers = Blockers(core())
        self._graph = JobGraph(core())

    @property
    def _core(self) -> Core:
        return self._find_core()

    @property
    def graph(self) -> JobGraph:
        if self._graph.core is not self._core:
            self._graph = JobGraph(self._core)
        return self._graph

    @property
    def _blockers(self) -> Blockers:
        if not self._known_blockers.is_of(self._core):
            self._known_blockers = Blockers(self._core)
        return self._known_blockers

    def jobs(self, engine: str = "") -> tuple[JobId, ...]:
        """All jobs, or those of one engine, newest first."""
        chosen = (job for job in self._core.jobs.values() if engine in ("", job.manifest.engine))
        jobs = sorted(chosen, key=lambda job: (-job.manifest.submitted_ms, job.id))
        return tuple(job.id for job in jobs)

    def has_caught_up(self) -> bool:
        """Whether this node has received the jobs that another one listed after it started."""
        core = self._core
        listed = core.first_listed
        return listed is not None and all(job in core.jobs or job in core.dropped for job in listed)

    def open_scenes(self) -> set[Digest]:
        """Those of jobs that have not ended."""
        return {job.scene_root for job in self._core.jobs.values() if not job.ended}

    def scene_roots(self) -> set[Digest]:
        """The current trees of all jobs."""
        return {job.scene_root for job in self._core.jobs.values()}

    def own_jobs_waiting_for_files(self) -> set[JobId]:
        own = (job for job in self._core.jobs.values() if job.submitter == self._core.me and not job.ended)
        return {job.id for job in own if next(job.facts.waiting_for_files(), None)}

    def takes(self, manifest: Manifest) -> bool:
        """Whether this node may submit it, beside all that it has submitted."""
        return self._core.allowance.has_room(self._core.me, manifest)

    def peers(self) -> tuple[NodeId, ...]:
        """Who may be given work."""
        return tuple(self._core.peers.nodes())

    def worker_name(self, node: NodeId) -> str:
        """The name of a pool's worker, for as long as a job's ledger has it."""
        ledgers = (job.logs.workers for job in reversed(self._core.jobs.values()))
        return next((workers[node].name for workers in ledgers if node in workers), "")

    def pools(self, job_id: JobId) -> dict[NodeId, NodeId]:
        """The pool of each worker in the job's ledger."""
        return {node: worker.pool for node, worker in self._core.jobs[job_id].logs.workers.items()}

    def name(self, node: NodeId) -> str:
        """What a node was last called; empty where it was never seen."""
        return self._core.names.get(node, "")

    def job(self, job_id: JobId, *, shares: bool = True) -> JobView | None:
        """Without `shares`, the view leaves out each node's share, which is most of its cost on a large farm."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return None
        view = self._view(job, shares)
        return view if job.sums is None else with_figures(view, job, job.sums)

    def manifest(self, job_id: JobId) -> Manifest | None:
        """What was submitted: one look, where a whole view counts everything."""
        job = self._core.jobs.get(job_id)
        return None if job is None else job.manifest

    def submitter(self, job_id: JobId) -> NodeId:
        """This and the next two need a known job."""
        return self._core.jobs[job_id].submitter

    def is_unlisted(self, job_id: JobId) -> bool:
        return self._core.jobs[job_id].edits.number(EditName.UNLISTED) == 1

    def absent_files(self, job_id: JobId) -> Collection[str]:
        """The paths that the job's renderers have looked for in vain. The collection only grows."""
        job = self._core.jobs.get(job_id)
        return job.facts.absent_files.keys() if job else ()

    def findings(self, job_id: JobId) -> SubmitterFindings:
        job = self._core.jobs[job_id]
        return findings_in(job.edits, job.submitter)

    def node_groups(self, job_id: JobId) -> list[NodeGroup]:
        """The online render nodes, with what keeps each from rendering the job."""
        job = self._core.jobs.get(job_id)
        return [] if job is None else node_groups(self._core, job)

    def open_manifests(self, engine: str) -> dict[JobId, Manifest]:
        """Return the engine's jobs that have not ended."""
        jobs = self._core.jobs.values()
        return {job.id: job.manifest for job in jobs if job.manifest.engine == engine and not job.ended}

    def obstacle_with(self, job_id: JobId, engines: tuple[EngineBuild, ...]) -> Obstacle | None:
        """Return what would keep this node from rendering a job if it had exactly these builds."""
        return obstacle(self._core.jobs[job_id], replace(self.myself(), engines=engines))

    def withheld(self, node: NodeId, digests: tuple[Digest, ...]) -> tuple[Digest, ...]:
        """Those of `digests` that are roots of scenes which all their jobs keep to sites where `node` is not. Without the root
        nobody learns the names of a scene's other blocks."""
        peer, asked = self._core.peers.get(node), set(digests)
        every = self._core.jobs.values()
        roots = [
            (job, root)
            for job in every
            for root in (job.manifest.scene_root, job.scene_root)
            if root in asked
        ]
        kept = dict.fromkeys(root for _, root in roots)
        for job, root in roots:
            if node == job.submitter or (not job.policy.site if peer is None else may_have(job, peer)):
                kept.pop(root, None)
        return tuple(kept)

    def cancelled(self, job_id: JobId) -> bool:
        """Whether nobody wants anything of a job any more, finished or not; one that was forgotten, too."""
        job = self._core.jobs.get(job_id)
        return job is None or job.cancelled

    def has_ended(self, job_id: JobId) -> bool:
        job = self._core.jobs.get(job_id)
        return job is None or job.ended

    def after(self, job_id: JobId) -> tuple[JobId, ...]:
        """What a job comes after; nothing where it is not known."""
        job = self._core.jobs.get(job_id)
        return () if job is None else dependencies(self._core, job)

    def dependents(self, job_id: JobId) -> tuple[JobId, ...]:
        """The unfinished jobs that come after a job."""
        return tuple(job.id for job in dependents(self._core, job_id))

    def successors(self, job_id: JobId) -> tuple[JobId, ...]:
        """The known jobs that have replaced a job, each resubmitted from the one before it."""
        return self.graph.successors(job_id)

    def rerenders(self, job_id: JobId) -> tuple[Rerender, ...]:
        """The requests to render frames of a job again, oldest first."""
        job = self._core.jobs.get(job_id)
        return () if job is None else job.facts.rerenders.requests

    def twins_of_replaced(self, job_id: JobId) -> dict[JobId, set[int]]:
        job = self._core.jobs.get(job_id)
        return twins_of_replaced(self._core, job) if job and job.manifest.traits.reuses else {}

    def missing(self, job_id: JobId) -> tuple[MissingView, ...]:
        """The reports of missing files that frames of a job wait for, oldest first."""
        job = self._core.jobs.get(job_id)
        if job is None or job.cancelled:
            return ()
        return tuple(
            MissingView(node, fact.unit.frame, fact.missing, fact.scene == job.scene_root)
            for node, fact in job.facts.waiting_for_files()
        )

    def tombstones(self) -> dict[JobId, Tombstone]:
        """What this node remembers of deleted jobs."""
        return self._core.tombstones

    def frames(self, job_id: JobId, after: int, most: int) -> tuple[tuple[FrameView, ...], int]:
        """As `frame_views` has it, with what is being rendered now as `under_way`."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return (), after
        return frame_views(job, (activity.unit.frame for activity in self._activities(job)), after, most)

    def ended_frames(self, job_id: JobId) -> tuple[FrameSet, FrameSet]:
        """Those that are done, and those that have failed."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return FrameSet(()), FrameSet(())
        if job.settled:
            return FrameSet.of(job.manifest.frames), FrameSet(())
        return job.layout.whole(job.facts.done), job.layout.touched(job.facts.failed_for_good)

    def results(self, job_id: JobId, after: int, most: int = 1000) -> tuple[int, tuple[JobResult, ...]]:
        """Results in the order in which this node learned of them, and the next cursor. Only the last page is empty."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return after, ()
        facts, end = job.facts, max(after, len(job.facts.results))
        pixels = (index for index in range(after, end) if not job.layout.is_sum(facts.results[index][1].unit))
        counted = list(islice(filter(facts.counts, pixels), most + 1))
        return counted[most] if len(counted) > most else end, tuple(map(facts.result, counted[:most]))

    def edits(self, job_id: JobId) -> tuple[Edit, ...]:
        """What people did to the job, as far as this node remembers."""
        job = self._core.jobs.get(job_id)
        return () if job is None else (*job.edits.replaced, *job.edits.all())

    def false_results(self, job_id: JobId) -> tuple[Digest, ...]:
        """Pixels that are in the ledger and not to be believed."""
        job = self._core.jobs.get(job_id)
        if job is None or not job.facts.rejections:
            return ()
        facts = job.facts
        true = {fact.pixels for author, fact in facts.results if facts.is_true(author, fact)}
        return tuple(dict.fromkeys(fact.pixels for _, fact in facts.results if fact.pixels not in true))

    def lost_results(self, job_id: JobId) -> tuple[Digest, ...]:
        """Pixels that are in the ledger and true, and that nobody has at the moment, as far as anybody knows."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return ()
        away = () if job.stored.absence is None else job.stored.absence.pixels
        return tuple(dict.fromkeys((*job.facts.lost(), *away)))

    def result_of(self, job_id: JobId, pixels: Digest) -> JobResult | None:
        """The job's result with these pixels, and who holds them."""
        job = self._core.jobs.get(job_id)
        return None if job is None else job.facts.result_of(pixels)

    def lacking(self, job_id: JobId, pixels: Digest) -> tuple[NodeId, ...]:
        """The nodes that lacked a result when it was last fetched."""
        job = self._core.jobs.get(job_id)
        return () if job is None else job.stored.unobtainable.get(pixels, ())

    def unconfirmed(self, job_id: JobId, after: int) -> tuple[int, set[int]]:
        """The next cursor, and the frames with a result after this one that `ResultsDelivered` has not named."""
        job = self._core.jobs.get(job_id)
        return (after, set()) if job is None else (len(job.facts.results), unconfirmed_frames(job, after))

    def final_results(self, job_id: JobId, frame: int) -> list[JobResult]:
        """The results that a frame's files can be made of."""
        job = self._core.jobs.get(job_id)
        return [] if job is None else final_results(job, frame)

    def single_copies(self, job_id: JobId) -> FrameSet:
        """The finished frames that are not delivered, and that only one machine has."""
        return single_copies(self._core, self._core.jobs[job_id])

    def newest_end_of(self, job_id: JobId, frame: int) -> JobResult | None:
        """The newest result with the last bucket of one of the job's frames: where a renderer writes files, they are in it."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return None
        facts = job.facts
        for index in reversed(facts.results_of(job.layout.place(frame))):
            if facts.counts(index) and facts.results[index][1].unit.stop == job.layout.buckets:
                return facts.result(index)
        return None

    def attempts(self, job_id: JobId, frame: int | None) -> tuple[AttemptView, ...]:
        """All tries at one frame, failed ones first; or, with None, every failed try of the job."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return ()
        facts = job.facts
        failed = tuple(
            AttemptView(node, fact.unit, 0.0, fact.reason, fact.log, facts.failures.forgives(fact))
            for node, fact in facts.failures.all
            if frame in (None, fact.unit.frame)
        )
        if frame is None or frame not in job.manifest.frames:
            return failed
        done = (facts.results[index] for index in facts.results_of(job.layout.place(frame)))
        return failed + tuple(
            AttemptView(node, fact.unit, fact.seconds, log=fact.log, is_copy=is_copy(fact.reuse))
            for node, fact in done
        )

    def log_holders(self, job_id: JobId, log: Digest) -> tuple[NodeId, ...]:
        """Return the nodes that should have the log of an attempt, or none if the log is not the job's."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return ()
        authors = [node for node, fact in job.facts.failures.all if fact.log == log]
        authors += (node for node, fact in job.facts.results if fact.log == log)
        return tuple(dict.fromkeys((*authors, job.submitter))) if authors else ()

    def activities(self) -> tuple[ActivityView, ...]:
        """Everything being rendered, here and elsewhere, as far as known."""
        return tuple(activity for job in self._core.awake.values() for activity in self._activities(job))

    def activities_of(self, job_id: JobId) -> list[ActivityView]:
        job = self._core.jobs.get(job_id)
        return [] if job is None else self._activities(job)

    def frame_ledger(self, job_id: JobId) -> FrameLedger | None:
        job = self._core.jobs.get(job_id)
        return None if job is None else FrameLedger(job.facts, job.layout)

    def leads(self, job_id: JobId) -> bool:
        """Return whether this node is the first of the job's keepers that is online."""
        job = self._core.jobs.get(job_id)
        return job is not None and self._core.leads(job)

    def keeps(self, job_id: JobId) -> bool:
        """Whether this node keeps the job's whole ledger."""
        job = self._core.jobs.get(job_id)
        return job is not None and self._core.keeps(job)

    def phases(self, job_id: JobId) -> Mapping[NodeId, NodePhases]:
        """Return the time that each node spent on the job before it could render."""
        job = self._core.jobs.get(job_id)
        return {} if job is None else job.facts.phases

    def change_mark(self, job_id: JobId) -> object:
        """A value that changes whenever the job's ledger, edits or end do. It is cheap, and None for an unknown job."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return None
        return job.logs.count, job.edits.brief(), job.inherited, job.end.state, job.stored.absence is None

    @property
    def foreign_deliveries(self) -> int:
        return self._core.foreign_deliveries

    def ledger_sum(self, job_id: JobId) -> tuple[int, int]:
        """(entries, checksum): equal where two nodes have the same ledger."""
        job = self._core.jobs.get(job_id)
        return (0, 0) if job is None else (job.logs.count, job.logs.checksum)

    def _view(self, job: Job, shares: bool) -> JobView:
        core, facts = self._core, job.facts
        follows = core.follows(job)
        done = facts.done.size if follows else max(facts.done.size, job.replica.summary_done)
        whole_frames = facts.frames_done if follows else done // job.layout.buckets
        if job.settled:
            done, whole_frames = job.layout.total, len(job.manifest.frames)
        ended, queued = ended_ms(job), job.edits.get(EditName.QUEUE)
        holders = [
            node for node in facts.scene_holders if node != job.submitter and node not in job.logs.workers
        ]
        durable_on = tuple(job.stored.durable_on) if job.submitter == core.me else tuple(holders)
        is_copied = 0 < min(core.config.scene_copies, len(core.peers)) <= len(holders)
        return JobView(
            job=job.id,
            manifest=job.current_manifest,
            policy=job.policy,
            submitter=job.submitter,
            state=job.state(follows),
            frames_done=whole_frames,
            frames_failed=facts.frames_failed,
            buckets_total=job.layout.total,
            buckets_done=done,
            buckets_failed=facts.failed.size
            if follows
            else max(facts.failed.size, job.replica.summary_failed),
            elapsed=max(0, (core.unix_ms() if ended is None else ended) - job.manifest.submitted_ms) / 1000,
            eta=seconds_to_end(job, job.layout.total - done - facts.failed.size, core.me, core.now),
            durable_on=durable_on,
            durable=job.stored.durable or (is_copied and not uncopied_parts(core, job)),
            shares=tuple(
                ShareView(
                    node,
                    share.frames,
                    share.buckets,
                    share.seconds + share.finishing,
                    share.redone,
                    share.failures,
                )
                for node, share in (facts.effort.shares.items() if shares else ())
            ),
            activities=tuple(self._activities(job)),
            failures=tuple(
                FailureView(node, fact.unit, fact.reason, fact.log)
                for node, fact in facts.failures.all[-_FAILURES:]
                if not fact.missing
            ),
            complete_view=follows,
            scene_here=job.stored.scene is SceneState.HERE,
            priority=core.priority(job),
            blocked=tuple(sorted(job.barred.blocked)),
            keepers=job.keepers,
            category=core.category(job),
            tags=tags_of(job),
            on=nodes_of(job),
            excluded=excluded_nodes(job),
            waits=self._waits(job),
            limit=job.limit_text(),
            speculated=facts.speculated,
            checked=facts.verdicts.checked,
            distrusted=tuple(
                sorted(node for node in job.barred.distrusted if not core.is_removed(job, node))
            ),
            usage=0.0 if job.ended else job.replica.usage.mean(core.now),
            after=dependencies(core, job),
            memory=memory_of(job),
            too_far=self._too_far(job),
            ended_ms=ended or 0,
            delivery=job.delivered().summary(),
            results_missing=job.settled and not facts.complete,
            unlisted=job.edits.number(EditName.UNLISTED) == 1,
            source=job.edits.source(),
            ticket=job.edits.ticket(),
            reuse=facts.reuse.summary(facts.rerenders)
            if facts.reuse.outcomes and (follows or facts.complete)
            else None,
            rerendered=bool(facts.rerenders),
            missing=self.missing(job.id),
            has_added_files=job.has_added_files,
            warnings=tuple(facts.warnings.items()),
            controls=job.controls,
            scouting=scout_status(core, job),
            queue=self._blockers.queue(job),
            queued_with="".join(queued.words) if queued else "",
            in_order=bool(queued and queued.number),
        )

    def _waits(self, job: Job) -> WaitView:
        core = self._core
        absence = job.stored.absence
        if job.end.forgotten:
            return WaitView(forgotten=True)
        if job.ended and absence is None:
            return WaitView()
        absent = job.facts.complete and absence is not None
        if core.leaves_to_others(job) and not absent:
            return WaitView(elsewhere=True)
        renders = core.capacity.slots or not core.peers
        nodes = [core.myself(), *core.peers.infos()] if renders else core.peers.infos()
        kept_out: dict[Obstacle, int] = {}
        most = 0
        for info in nodes:
            found = obstacle(job, info)
            if found is None:
                kept_out = {}
                break
            kept_out[found] = kept_out.get(found, 0) + 1
            if found is Obstacle.MEMORY:
                most = max(most, info.memory_bytes)
        if job.facts.complete and absence is not None:
            return WaitView(
                obstacles=tuple(kept_out.items()),
                memory=most,
                away=absence.nodes,
                away_frames=absence.frames,
                away_for=core.now - absence.since,
                away_seconds=None if absence.due is None else max(0.0, absence.due - core.now),
            )
        holders = job.facts.scene_holders
        lost = (
            job.stored.scene is not SceneState.HERE
            and core.follows(job)
            and not any(map(core.alive, holders))
        )
        if core.follows(job) and (parts := lost_parts(core, job)):
            lost |= bool(
                job.layout.positions(job.stored.parts.scene.frames_of(parts)).common(job.facts.missing)
            )
        edit = job.edits.get(EditName.SCENE)
        if edit is not None and core.alive(edit.author) and core.since(edit.counter) < _STORING_SECONDS:
            lost = False
        after, limited = waits_for(core, job), not job.open_work()
        inputs = job.manifest.inputs
        free = not (job.paused or after or kept_out or lost or limited or inputs)
        return WaitView(
            after=after,
            obstacles=tuple(kept_out.items()),
            scene=lost,
            scene_lost=lost and core.alive(job.submitter),
            memory=most,
            limited=limited,
            early=job.gate.is_early,
            held=tuple(one.node for one in nodes if obstacle(job, one) is Obstacle.HELD)
            if Obstacle.HELD in kept_out
            else (),
            full=tuple(one.node for one in nodes if one.engines and obstacle(job, one) is Obstacle.FULL)
            if Obstacle.FULL in kept_out
            else (),
            source=inputs.job if inputs and not self._is_readable(inputs.job) else None,
            source_lost=inputs is not None and is_restoring(core.jobs.get(inputs.job)),
            behind=self._blockers.before(job) if free else QueueView(),
        )

    def _is_readable(self, job_id: JobId) -> bool:
        job = self._core.jobs.get(job_id)
        is_mixed = job is not None and job.manifest.traits.chained and is_broken(job.facts, job.layout)
        return is_done(self._core, job_id) and not is_mixed

    def _too_far(self, job: Job) -> tuple[tuple[str, float], ...]:
        core = self._core
        sites = {core.site_of(node): seconds for node, seconds in job.facts.too_far.items()}
        served = set(map(core.site_of, job.facts.scene_holders)) if sites else ()
        return tuple(
            sorted(
                (site, seconds) for site, seconds in sites.items() if site is not None and site not in served
            )
        )

    def leaves_to_others(self) -> bool:
        """Whether any job waits for other nodes to answer."""
        return any(self._core.leaves_to_others(job) and not job.ended for job in self._core.jobs.values())

    def lacks_far_scene(self) -> bool:
        """Whether this node would render a job of another site, if it had the scene."""
        core = self._core
        jobs = (
            job for job in core.jobs.values() if not job.ended and job.stored.scene is not SceneState.HERE
        )
        return any(
            core.site_of(job.submitter) != core.capacity.site and core.i_can_render(job) for job in jobs
        )

    def myself(self) -> PeerInfo:
        return self._core.myself()

    def could_render(self, manifest: Manifest, policy: JobPolicy) -> list[PeerInfo]:
        """The other nodes that could take part in such a job now."""
        job = unsubmitted(manifest, policy, self._core.me)
        return [one for one in self._core.peers.infos() if one.slots and obstacle(job, one) is None]

    def live_share(
        self, manifest: Manifest, policy: JobPolicy, lent: Collection[NodeId], rivals: Sequence[LiveNotice]
    ) -> LiveShare:
        return live_share(self._core, manifest, policy, lent, rivals)

    def renders(self) -> bool:
        """Return whether the engine has any unit."""
        return bool(self._core.audits_running) or any(job.work.runs for job in self._core.awake.values())

    def frame_timeout(self, attempt: Attempt) -> int:
        """Return the seconds that a unit of this node may take, or 0 for any time."""
        return next(
            (job.controls.frame_timeout for job in self._core.jobs.values() if attempt in job.work.runs), 0
        )

    def frames_ahead(self, job_id: JobId) -> float:
        """Estimate how many more frames of a job this node will render."""
        job = self._core.jobs.get(job_id)
        if job is None:
            return 0.0
        nodes = 1 + len(self._core.other_able(job))
        return frames_left(job) / min(nodes, job.controls.max_nodes or nodes)

    def awaits_copies(self) -> bool:
        """Return whether a result is only on this node, and therefore does not count yet."""
        return any(job.work.stored for job in self._core.jobs.values())

    def fetches(self) -> bool:
        """Whether the scene of any job is on its way here."""
        return any(job.stored.scene is SceneState.FETCHING for job in self._core.jobs.values())

    def _activities(self, job: Job) -> list[ActivityView]:
        core, size = self._core, job.manifest.divisions
        here = [
            ActivityView(job.id, core.me, job.layout.unit(run.start, run.stop), size, run.fraction)
            for run in job.work.runs.values()
            if run.start < run.stop
        ]
        there = [
            ActivityView(job.id, node, activity.unit, size, activity.fraction)
            for node, claim in job.replica.claims.items()
            for activity in claim.activities
        ]
        return here + there
