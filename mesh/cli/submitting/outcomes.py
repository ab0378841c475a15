"""Decides what has become of each shot of a request, and which command continues from there. `summary.py` words it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from enum import StrEnum
from typing import NamedTuple

from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.api.errors import NodeGone, NodeIsOlder, RefusedByNode
from mesh.cli.following.delivering import remembered
from mesh.cli.following.ended_jobs import EndedJobs
from mesh.cli.following.stuck import stopped_by
from mesh.cli.following.waiting import Awaited
from mesh.cli.shared.printed import collect_command
from mesh.control.client import Client
from mesh.engines.protocol import Existing
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.ids import short
from mesh.model.kinds import Kind
from mesh.model.problems.fix import Fix, command_line
from mesh.model.problems.kinds.job_controls import paused
from mesh.model.problems.problem import Problem, Topic
from mesh.model.status import ENDED, JobState, JobStatus
from mesh.model.status_problems import problem_of, ref_of
from mesh.model.verdict import Verdict
from mesh.ui.job_rows import as_shown
from mesh.ui.problems import notice_of


class ShotResult(StrEnum):
    """From the best to the worst."""

    CURRENT = "up to date"
    SKIPPED = "already written"
    ENCODED = "encoded"
    """Its frames were current, and only a movie or a package was made."""
    RENDERED = "rendered"
    UNDER_WAY = "in progress"
    WAITING = "waiting"
    """It is held up by more than other jobs that are making progress."""
    ALL_CHANGED = "with all frames changed or replaced"
    UNKNOWN = "unknown"
    UNWRITTEN = "not written"
    STALE = "not up to date"
    CANCELLED = "cancelled"
    FAILED = "failed"


class NextStep(NamedTuple):
    """Something that the user can do. Steps that differ only in their `job` become one command for all those jobs."""

    purpose: str
    command: str
    """Empty for advice."""
    job: str = ""
    where: str = ""
    """The machines that may run the command, if this one may not."""


class ShotOutcome(NamedTuple):
    result: ShotResult
    reasons: tuple[str, ...] = ()
    steps: tuple[NextStep, ...] = ()


class UpdatedShot(NamedTuple):
    """What the command knows about one shot of an update."""

    plans: Sequence[ShotPlan]
    """A shot that had to wait has a second one."""
    has_ended: bool = False
    """Whether the command has waited for it to the end."""
    lack: str = ""
    """If so, which of its frames, movies and packages were not written."""

    @property
    def jobs(self) -> list[str]:
        """The IDs of the jobs that write its files, and of its request while that waits."""
        ids = (*(job for plan in self.plans for job in plan.jobs), self.plans[-1].deferred)
        return list(dict.fromkeys(filter(None, ids)))


FOLLOW = NextStep("To see the progress", "mesh jobs")
CANCEL = "To cancel what is unfinished"
AFTER_ADVICE = "Once you have followed the advice above"
"""Until then, the same update would leave the same files."""
SEE_LOG = "To see why"
PARTS_MISSING = "its movie or package was not written"
_FOR_MANY_JOBS = ("resume", "retry", "cancel")
"""The commands that take several jobs."""
_NO_ANSWER = "this machine's node does not answer"


class ShotOutcomes:
    """Serves one request. The waiting command decides what is complete, and the jobs' verdicts explain the rest."""

    def __init__(
        self,
        client: Client | None,
        command: str,
        updates: Iterable[UpdatedShot],
        ended: EndedJobs,
        *,
        began_ms: int,
        is_interrupted: bool,
    ) -> None:
        """`command` repeats the request as an update, and `updates` are the shots that it updates."""
        self._client, self._is_interrupted = client, is_interrupted
        self._updated = {job for shot in updates for job in shot.jobs}
        self._began_ms, self._seen = began_ms, ended
        self._update_again = NextStep("To update what is left", command)
        self._jobs: dict[str, JobStatus] = {}
        self._asked: set[str] = set()

    def _listed(self, job: str) -> JobStatus | None:
        """Return the status of the job or request with exactly this ID, if the node lists it."""
        if self._client is not None and job and job not in self._jobs and job not in self._asked:
            self._asked.add(job)
            with suppress(NodeGone):
                self._jobs |= {status.job: status for status in self._client.jobs_with_parts([job])}
        return self._jobs.get(job)

    def of_update(self, shot: UpdatedShot) -> ShotOutcome:
        try:
            shot = self._with_latest_plan(shot)
            self._updated.update(shot.jobs)
            outcome = self._progress_of_update(shot)
        except NodeGone:
            outcome = ShotOutcome(ShotResult.UNKNOWN, (_NO_ANSWER,), (self._update_again,))
        if stale := [plan for plan in shot.plans if plan.stays_stale]:
            notes = tuple(note for plan in stale for note in plan.left)
            later = self._update_again._replace(purpose=AFTER_ADVICE)
            return _worst([outcome, ShotOutcome(ShotResult.STALE, notes, (later,))])
        return outcome

    def _with_latest_plan(self, shot: UpdatedShot) -> UpdatedShot:
        """The node may have decided about a waiting shot since the command last asked."""
        deferred = shot.plans[-1].deferred
        if self._client is not None and deferred and self._listed(deferred) is None:
            with suppress(RefusedByNode):  # it was deleted
                return UpdatedShot([*shot.plans, self._client.update(deferred)])
        return shot

    def _progress_of_update(self, shot: UpdatedShot) -> ShotOutcome:
        last = shot.plans[-1]
        if last.action is UpdateAction.FAILED:
            return ShotOutcome(ShotResult.FAILED, (last.reason,), (self._update_again,))
        has_work = any(plan.jobs for plan in shot.plans)
        made = ShotResult.RENDERED if any(plan.frames for plan in shot.plans) else ShotResult.ENCODED
        if not has_work and last.is_all_changed:
            return ShotOutcome(ShotResult.ALL_CHANGED)
        success = ShotOutcome(made if has_work else ShotResult.CURRENT)
        if not last.deferred and (not has_work or (shot.has_ended and not shot.lack)):
            return success
        jobs = [self._status(job) for job in shot.jobs]
        if found := self._explain(job for job in jobs if not self._was_cancelled_before(job)):
            return found
        if shot.lack:
            return ShotOutcome(ShotResult.STALE, (shot.lack,), (self._update_again,))
        is_written = all(job and job.verdict is Verdict.CURRENT for job in jobs)
        return success if is_written else ShotOutcome(ShotResult.UNDER_WAY, steps=(FOLLOW,))

    def _was_cancelled_before(self, job: JobStatus | None) -> bool:
        """An update takes the frames that such a job has, so its state is no problem."""
        return job is not None and job.state is JobState.CANCELLED and 0 < job.ended_ms < self._began_ms

    def of_job(self, job: Awaited, *, lacks_parts: bool) -> ShotOutcome:
        """The job `lacks_parts` if a requested movie or package has no job. The node submits those only once the scene's
        files exist."""
        existing = Existing.OVERWRITE if job.existing is Existing.OVERWRITE else Existing.SKIP
        command = collect_command(short(job.receipt.job), job.output, job.formats, job.look, existing)
        fetch = NextStep(f"To fetch the frames of {job.name}", command)
        try:
            outcome = self._progress_of_job(job, fetch)
        except NodeGone:
            return ShotOutcome(ShotResult.UNKNOWN, (_NO_ANSWER,), (fetch,))
        if lacks_parts and outcome.result is ShotResult.RENDERED:
            return ShotOutcome(ShotResult.UNWRITTEN, (PARTS_MISSING,), (self._update_again,))
        return outcome

    def _progress_of_job(self, job: Awaited, fetch: NextStep) -> ShotOutcome:
        ids = (job.receipt.job, *(movie.movie for movie in job.movies), job.package)
        jobs = {one: self._status(one.hex()) for one in ids if one and one.hex() not in self._seen.written}
        found, render = self._explain(jobs.values()), jobs.get(job.receipt.job)
        if render is None or render.verdict is Verdict.CURRENT:
            return found or ShotOutcome(ShotResult.RENDERED)
        found = found or ShotOutcome(ShotResult.UNWRITTEN, ("rendered, but not all frames are written",))
        if render.verdict is Verdict.REPLACED:
            elsewhere = collect_command(render.short, "FOLDER", job.formats, job.look)
            return found._replace(steps=(NextStep(f"To fetch {job.name} into another folder", elsewhere),))
        if found.result is ShotResult.CANCELLED or self._is_left_to_node(render):
            return found
        return found._replace(steps=(*(step for step in found.steps if step != FOLLOW), fetch))

    def _is_left_to_node(self, job: JobStatus) -> bool:
        """Whether the node writes the job's missing frames, even if they are rendered only after a retry."""
        assert self._client is not None
        if job.delivery in (*UNDER_WAY, DeliveryState.DELIVERED):
            return True
        return bool(remembered(self._client, job.job).left)

    def _status(self, job: str) -> JobStatus | None:
        """A resubmitted job stands for its successor, and a deleted one is None. Raises NodeGone."""
        assert self._client is not None
        try:
            status = self._listed(job) or self._client.job(job).status
        except RefusedByNode:
            return None
        if status.successor:
            return self._status(status.successor)
        status = as_shown(status)
        if status.job in self._seen.replaced:
            return replace(status, delivery=DeliveryState.REPLACED)
        return status

    def _explain(self, jobs: Iterable[JobStatus | None]) -> ShotOutcome | None:
        """Movies and packages wait for their shot, so they count only if its frames need no explanation."""
        frames, parts = list[ShotOutcome](), list[ShotOutcome]()
        for job in jobs:
            if job is None:
                frames.append(
                    ShotOutcome(ShotResult.CANCELLED, ("its job was deleted",), (self._update_again,))
                )
                continue
            outcome = self._ended(job) if job.state in ENDED else self._unfinished(job)
            if outcome and _is_render(job):
                frames.append(outcome)
            elif outcome:
                reasons = tuple(f"{job.name}: {text}" for text in outcome.reasons)
                parts.append(outcome._replace(reasons=reasons))
        return _worst(frames or parts) if frames or parts else None

    def _ended(self, job: JobStatus) -> ShotOutcome | None:
        again = (self._update_again,)
        if job.verdict is Verdict.REPLACED:
            result = ShotResult.STALE if self._is_updated(job) else ShotResult.UNWRITTEN
            return ShotOutcome(result, (job.verdict_reason,), again)
        if job.state is JobState.FAILED and job.is_request:
            return ShotOutcome(ShotResult.FAILED, (f"refused: {' '.join(job.failures)}",), again)
        if job.state is JobState.FAILED:
            return self._failed(job)
        if job.state is JobState.CANCELLED:
            return ShotOutcome(ShotResult.CANCELLED, ("cancelled",), (self._revive(job),))
        if job.verdict is Verdict.OUTDATED:
            outdated = _explained(ShotResult.STALE, problem_of(job, Topic.OUTDATED))
            return outdated._replace(steps=again) if self._is_updated(job) or not outdated.steps else outdated
        if job.verdict is Verdict.HELD:
            return _explained(ShotResult.WAITING, problem_of(job, Topic.DELIVERY), FOLLOW)
        return ShotOutcome(ShotResult.UNDER_WAY, steps=(FOLLOW,)) if job.verdict is Verdict.WRITING else None

    def _failed(self, job: JobStatus) -> ShotOutcome:
        """An update retries failed frames itself, and also notices a changed scene."""
        problem = problem_of(job, Topic.FRAMES)
        fixes = problem.fixes if problem else (ref_of(job).logs().offer("See why"),)
        steps = [_step(fix) for fix in fixes if fix.action != "retry"]
        if not problem or len(steps) < len(fixes):
            steps.append(self._revive(job))
        what = "it failed"
        if problem and _is_render(job):  # the failure that follows has the error, and also names the frames
            what = problem.short if problem.facts.get("error") else problem.sentence
        return ShotOutcome(ShotResult.FAILED, (": ".join((what, *job.failures[:1])),), tuple(steps))

    def _unfinished(self, job: JobStatus) -> ShotOutcome:
        assert self._client is not None
        if before := stopped_by(self._client, job):
            ended = "has failed" if before.state is JobState.FAILED else "was cancelled"
            return ShotOutcome(
                ShotResult.WAITING, (f"waiting for {before.name}, which {ended}",), (self._revive(before),)
            )
        cancel = (NextStep(CANCEL, "mesh cancel", job.short, job.steered_on),) if self._is_interrupted else ()
        waiting = problem_of(job, Topic.WAITING)
        if job.state is JobState.PAUSED and (job.is_request or not (waiting and waiting.needs_person)):
            waiting = paused(ref_of(job))  # a paused request reports what it would wait for next
        if waiting and (waiting.needs_person or not waiting.is_routine):
            watch = () if any(fix.command for fix in waiting.fixes) else (FOLLOW,)
            return _explained(ShotResult.WAITING, waiting, *watch, *cancel)
        return _explained(ShotResult.UNDER_WAY, problem_of(job, Topic.FRAMES), FOLLOW, *cancel)

    def _revive(self, job: JobStatus) -> NextStep:
        """The step for a failed or cancelled job. An update retries it, or replaces it if its scene has changed."""
        if self._is_updated(job) or job.is_request:
            return self._update_again
        if job.state is JobState.FAILED:
            return _step(ref_of(job).retry().offer("Try again"))
        return _step(ref_of(job).resubmit().offer(f"Render {job.name} again"))

    def _is_updated(self, job: JobStatus) -> bool:
        """Whether the request updates the shot of this job, movie or package."""
        assert self._client is not None
        render, same_shot = self._listed(job.part_of) or job, {job.job, job.part_of}
        if self._updated and self._updated.isdisjoint(same_shot):
            with suppress(NodeIsOlder):  # it keeps no shots, so only the jobs of the plans count
                for shot in self._client.shots(render.name).shots:
                    jobs = {other for version in shot.versions for other in version.jobs}
                    if render.job in jobs:
                        same_shot |= jobs
        return not self._updated.isdisjoint(same_shot)


def _is_render(job: JobStatus) -> bool:
    return job.kind not in (Kind.MOVIE, Kind.PACKAGE)


def _explained(result: ShotResult, problem: Problem | None, *more: NextStep) -> ShotOutcome:
    if problem is None:
        return ShotOutcome(result, (), more)
    return ShotOutcome(result, (notice_of(problem, "").text,), (*map(_step, problem.fixes), *more))


def _step(fix: Fix) -> NextStep:
    if not fix.command:
        return NextStep(fix.text, "")
    if len(fix.arguments) == 2 and (name := fix.arguments[0]) in _FOR_MANY_JOBS:
        return NextStep(f"To {name}", command_line((name,)), fix.arguments[1], fix.where)
    text = fix.purpose or fix.text
    if not text.startswith(("If ", "Once ", "Then ")):  # those are no infinitives
        text = f"To {text[:1].lower()}{text[1:]}"
    return NextStep(text, fix.command, where=fix.where)


def _worst(outcomes: Sequence[ShotOutcome]) -> ShotOutcome:
    return ShotOutcome(
        max((outcome.result for outcome in outcomes), key=list(ShotResult).index),
        tuple(reason for outcome in outcomes for reason in outcome.reasons),
        tuple(step for outcome in outcomes for step in outcome.steps),
    )
