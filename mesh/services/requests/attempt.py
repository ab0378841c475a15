"""One attempt to turn a request into jobs. It blocks, and it is a client of the control API like any command."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial

from mesh.api.bodies.plans import NoteKind, PlanNote, PlanSummary, ShotPlan, StepKind, UpdateAction
from mesh.api.client import ApiClient
from mesh.api.errors import NoNode
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.engines.sandbox.launch import node_environment
from mesh.errors import ExitCode, MeshError, NotMounted, joined, marked, marks_of
from mesh.jobs.files.sending import is_out_of_space, is_temporary_failure
from mesh.jobs.planning.caller import Caller, StoredRequest
from mesh.jobs.planning.clashes import ReadsOldFrames
from mesh.jobs.planning.error_causes import drive_blocker, known_blocker
from mesh.jobs.planning.namesakes import AnotherShot
from mesh.jobs.planning.needed_drives import reason_to_wait, result_paths
from mesh.jobs.planning.plan import PlannedJob, note_lines
from mesh.jobs.planning.press_guards import in_terms_of_the_panel
from mesh.jobs.planning.spec_route import SpecRoute
from mesh.jobs.planning.stored_guards import UpdateOvertaken
from mesh.jobs.results.drives import Drives
from mesh.jobs.spec.job_spec import JobSpec
from mesh.lazy.dataclasses import dataclass
from mesh.model.blockers import Blocker
from mesh.model.ids import JobId
from mesh.model.kinds import Kind
from mesh.model.requests import BlockerKind, RequestKind
from mesh.model.status import JobState
from mesh.scenes.arrival import Arrival
from mesh.services.requests.errors import AttemptObsolete
from mesh.services.requests.lifecycle import NODE_IS_STARTING, Block, Defer, Event, Fail, Result, Skip, Start
from mesh.services.requests.request import Request
from mesh.services.requests.specs import with_blender
from mesh.services.sound_check import check_sound_in_child
from mesh.services.subtitle_check import read_subtitles_in_child
from mesh.system.staging import temporary_scope


class FilesStillArriving(MeshError):
    """The scene's files are still changing."""


@dataclass(frozen=True, slots=True)
class RequestAttempt:
    request: Request
    spec: JobSpec
    config: NodeConfig
    paths: Paths
    arrival: Arrival | None
    """Set if the request has waited for its files."""
    is_current: Callable[[], bool]
    """Returns False once the request has been cancelled or replaced."""

    def run(self) -> Event:
        spec = self.spec
        if self.request.kind is not RequestKind.PRESS:  # its files are there, whereas a press has not waited
            spec = replace(spec, wait_for_files=False)
        try:
            self.check_current()
            if missing := self._missing_drive():
                return Block(drive_blocker(missing))
            with ApiClient.connect(self.paths) as client, temporary_scope():
                summary = _AttemptRoute(self, client, spec).submit_and_summarize()
        except MeshError as error:
            return self._after_error(error)
        return self._after_success(summary)

    def _missing_drive(self) -> NotMounted | None:
        """This needs no scan, so it can be checked often. A press does not wait, because it would hold up those behind it."""
        destination = self.request.terms.destination
        if self.request.kind is RequestKind.PRESS or not (destination and destination.deliver):
            return None
        return Drives(self.paths).missing(result_paths(self.spec, destination.output))

    def caller(self, client: ApiClient) -> Caller:
        request, config = self.request, with_blender(self.config, self.request.blender)
        created = [job.hex() for job in request.created]
        if request.kind is RequestKind.PRESS:  # 0.4.0 did not record the jobs of an interrupted press
            created += [job.job for job in client.jobs() if job.ticket == self.spec.ticket]
        stored = StoredRequest(
            id=request.job.hex(),
            kind=request.kind,
            body=request.body,
            submitted_ns=request.asked_ns,
            attempt=request.attempt,
            created=tuple(created),
        )
        environment = node_environment(self.paths, config.engines)
        return Caller(
            self.paths,
            lambda _spec: nullcontext(client),
            config=config,
            environment=request.body.environment,
            stored=stored,
            is_guarded=request.body.is_guarded,
            check_sound=partial(check_sound_in_child, environment),
            read_subtitles=partial(read_subtitles_in_child, environment),
        )

    def check_current(self) -> None:
        if not self.is_current():
            raise AttemptObsolete()

    def check_plan(self, jobs: Sequence[PlannedJob]) -> None:
        """The scan may have found files that nobody has watched yet, such as those of a growing cache."""
        self.check_current()
        if self.arrival is None:
            return
        for prepared in filter(None, (job.scene.prepared for job in jobs)):
            own = {file.local for file in prepared.plan.files}  # without the generated ones
            if self.arrival.include(own.intersection(file.local for file in prepared.files)):
                raise FilesStillArriving()
        if self.arrival.look(time.monotonic()).lacking:
            raise FilesStillArriving()

    def _after_error(self, error: MeshError) -> Block | Fail:
        if isinstance(error, NoNode):
            return NODE_IS_STARTING
        if self.request.kind is RequestKind.PRESS and error.exit_code is not ExitCode.NO_MESH:
            # It must not hold up the presses behind it.
            return Fail(joined(" ", (in_terms_of_the_panel(part, self.request.name) for part in error.each)))
        is_final = any(isinstance(part, UpdateOvertaken | AnotherShot) for part in error.each)
        if is_temporary_failure(error) or (self.spec.wait_for_files and not is_final):
            return Block(known_blocker(error, BlockerKind.ERROR) or _blocker_of(error))
        return Fail(error.marked_text)

    def _after_success(self, summary: PlanSummary) -> Event:
        request = self.request
        result = _result_of(request, summary)
        if result.outcome.deferred:
            before, now = request.outcome, result.outcome
            if before and now.frames and (now.frames, now.reason) == (before.frames, before.reason):
                return Fail(
                    marked(
                        "its frames were removed before its movie could be made. {@make-movie:Make the movie with `mesh encode`}"
                    )
                )
            return Defer(result)
        return Start(result) if summary.jobs else Skip(result)


class _AttemptRoute(SpecRoute):
    """Gives up as soon as the attempt is obsolete."""

    def __init__(self, attempt: RequestAttempt, client: ApiClient, spec: JobSpec) -> None:
        super().__init__(client, spec, attempt.caller(client), attempt.request.body.submitter)
        self._attempt = attempt

    def review(self, plan: Sequence[PlannedJob]) -> None:
        self._attempt.check_plan(plan)
        super().review(plan)

    def confirm(self) -> None:
        self._attempt.check_current()


def _blocker_of(error: MeshError) -> Blocker:
    if isinstance(error, FilesStillArriving):
        return Blocker(BlockerKind.FILES, "it starts when its files have stopped changing")
    if isinstance(error, ReadsOldFrames):
        details = error.details
        return Blocker(BlockerKind.JOBS, f"it starts when {details['other']} has written {details['file']}")
    reasons = " ".join(dict.fromkeys(map(reason_to_wait, error.each)))
    message = f"it cannot start yet: {reasons.rstrip('.')}"
    if is_out_of_space(error):
        return Blocker(
            BlockerKind.DISK_SPACE, f"{message}. It also starts once other jobs have freed enough disk space"
        )
    if any(part.option for one in error.each for part in marks_of(reason_to_wait(one))):
        message += ". To add an option, cancel this job and submit it again"
    return Blocker(BlockerKind.ERROR, message)


def _is_reason_solved(request: Request, shot: ShotPlan) -> bool:
    """The panel keeps the notes of a press, so why a shot is rendered or waits would stand under "Up to date"."""
    is_under_way = shot.action in (UpdateAction.SUBMIT, UpdateAction.CONTINUE, UpdateAction.WAIT)
    return request.kind is RequestKind.PRESS and is_under_way and not shot.stays_stale


def _result_of(request: Request, summary: PlanSummary) -> Result:
    has_several = sum(step.kind is StepKind.RENDER for step in summary.steps) > 1
    outcome = ShotPlan(request.name, UpdateAction.SUBMIT if summary.jobs else UpdateAction.NONE, "")
    notes = list(summary.notes)
    # The panel has those from the job's status, for as long as they are true.
    if request.kind is RequestKind.PRESS:
        notes = [note for note in notes if not note.repeats_machines]
    if has_several:
        outcome = replace(outcome, stays_stale=any(shot.stays_stale for shot in summary.shots))
        for shot in summary.shots:
            texts = shot.left if _is_reason_solved(request, shot) else (shot.reason, *shot.left)
            notes += [PlanNote(NoteKind.OUTPUT, text, shot.name) for text in texts]
    elif summary.shots:
        outcome = summary.shots[0]
    if request.kind is not RequestKind.UPDATE:  # each shot that has to wait has become a request of its own
        deferred = {shot.deferred for shot in summary.shots}
        jobs = tuple(job.job for job in summary.jobs if job.job not in deferred)
        outcome = replace(outcome, jobs=jobs, deferred="")

    # A job that was cancelled before only writes the frames that it has, so nothing waits for it.
    active = [
        job for job in summary.jobs if job.state is not JobState.CANCELLED and job.job != request.job.hex()
    ]
    if request.kind is RequestKind.JOB:  # --after does not wait for a job's movie
        active = list(summary.jobs[:1])
    leading = active
    if request.kind is RequestKind.UPDATE:
        leading = [job for job in active if job.kind in (Kind.RENDER, Kind.STILL)]
    return Result(
        outcome=outcome,
        notes=tuple(note_lines(notes, names_jobs=has_several)),
        awaited=tuple(job.job for job in active),
        started=JobId(bytes.fromhex(leading[0].job)) if leading else None,
    )
