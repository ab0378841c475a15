"""The route of programs, which have one spec and do not wait for its frames: Python, uploads and the node's stored requests."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from mesh.api.bodies.plans import PlanNote, PlanSummary
from mesh.api.client import ApiClient
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.plan import PlannedJob, shots_of, steps_of
from mesh.jobs.planning.planner import Planner
from mesh.jobs.planning.press_guards import cancel_displaced
from mesh.jobs.planning.stored_guards import check_stored
from mesh.jobs.planning.whole import SubmitRoute, plan_and_submit
from mesh.jobs.spec.job_spec import BadSpec, JobSpec
from mesh.model.ids import JobId, short
from mesh.model.requests import RequestKind
from mesh.model.status import JobStatus
from mesh.model.words import listed


class StatusUnknown(MeshError):
    """The request was submitted as {names}, so do not repeat it. Its status could not be read: {reason}"""

    kind = "StatusUnknown"
    exit_code = ExitCode.NO_MESH


class SpecRoute(SubmitRoute):
    def __init__(self, client: ApiClient, spec: JobSpec, caller: Caller, submitted_by: str = "") -> None:
        self._notes: list[PlanNote] = []
        super().__init__(replace(caller, note=self._notes.append), submitted_by)
        if caller.waiting_job is None:  # otherwise its command may still be waiting to write the frames
            spec = replace(spec, detach=True)
        self._client, self._spec = client, spec

    def submit_and_summarize(self) -> PlanSummary:
        """Raises every validation error together, the errors of `PlanSubmission.submit`, and StatusUnknown."""
        submitted = plan_and_submit(self)
        plan, stored = submitted.plan, self.caller.stored
        self._notes += (note for job in plan for note in job.notes)
        self._notes += (note for job in submitted.jobs for note in job.notes)
        if self.caller.is_dry_run:
            return PlanSummary(steps_of(plan), tuple(self._notes), shots=shots_of(plan))
        statuses = self._statuses(submitted.shown)
        if stored is not None and stored.kind is RequestKind.PRESS:
            renders = [job.job for job in statuses if not (job.part_of or job.is_request)]
            cancel_displaced(self._client, renders)
        return PlanSummary(steps_of(plan), tuple(self._notes), statuses, tuple(submitted.shots.values()))

    def plan(self, planner: Planner) -> list[PlannedJob]:
        if not self._spec.files:
            raise BadSpec(reason="The request names no scene. Put one into `files`.")
        self._notes.clear()
        mistakes = Mistakes()
        plan = planner.together(planner.plan(self._spec, mistakes), mistakes)
        mistakes.tell()
        return plan

    def review(self, plan: Sequence[PlannedJob]) -> None:
        if self.caller.stored is not None:
            check_stored(self._client, self.caller.stored, self._spec, plan)

    def connect(self, _plan: Sequence[PlannedJob]) -> ApiClient:
        return self._client

    def _statuses(self, jobs: Sequence[JobId]) -> tuple[JobStatus, ...]:
        try:
            return tuple(self._client.job(job.hex()).status for job in jobs)
        except MeshError as error:
            names, accepted = listed(map(short, jobs)), [job.hex() for job in jobs]
            raise StatusUnknown(names=names, reason=error, jobs=accepted, notes=self._notes) from error
