"""The one sequence that turns a request into jobs, whichever route the request has come by."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import field
from functools import partial

from mesh.api.bodies.plans import ShotPlan
from mesh.api.client import ApiClient
from mesh.errors import MeshError
from mesh.jobs.files.sending import Progress
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.plan import PlannedJob, shot_plan
from mesh.jobs.planning.planner import Planner
from mesh.jobs.planning.submitting import PlanSubmission, SubmittedJob, record_scenes
from mesh.jobs.submission import submitter
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId


class SubmitRoute(ABC):
    """What one way of submitting adds to `plan_and_submit`, which calls the methods in this order. It serves one request."""

    may_defer = True
    """Whether the node may update a shot later. If not, the route has to try the `held` shots again."""

    def __init__(self, caller: Caller, submitted_by: str = "") -> None:
        self.caller, self.submitted_by = caller, submitted_by

    @abstractmethod
    def plan(self, planner: Planner) -> list[PlannedJob]:
        """Raises every validation error together. It is called again if another update has submitted one of its shots meanwhile."""

    def review(self, plan: Sequence[PlannedJob]) -> None:  # noqa: B027 - it is optional
        """Gets the final plan, also in a dry run. It may refuse the plan by raising an error."""

    @abstractmethod
    def connect(self, plan: Sequence[PlannedJob], /) -> ApiClient:
        """Return a client of the node. It is called only if there is something to send."""

    def sending(self, _submission: PlanSubmission, /) -> AbstractContextManager[object]:
        """Surrounds the whole submission. After an error, its argument has the jobs that stay submitted."""
        return nullcontext()

    def storing(self) -> AbstractContextManager[Progress]:
        """Surrounds the upload of each scene, and gives a function that gets its progress."""
        return nullcontext(lambda _transfer: None)

    def confirm(self) -> None:  # noqa: B027 - it is optional
        """Called just before each job is created. If it raises a MeshError, nothing stays submitted."""


@dataclass(frozen=True, slots=True)
class Submitted:
    """What has become of a request. The other fields are those of `PlanSubmission`, and are empty after a dry run."""

    plan: Sequence[PlannedJob]
    shots: Mapping[PlannedJob, ShotPlan] = field(default_factory=dict)
    jobs: Sequence[SubmittedJob] = ()
    held: Sequence[PlannedJob] = ()
    shown: Sequence[JobId] = ()
    too_large: Mapping[PlannedJob, MeshError] = field(default_factory=dict)


def plan_and_submit(route: SubmitRoute) -> Submitted:
    """When this returns, the shots are unlocked, and the plan's temporary files and working copies are released.

    Raises the errors of the route and of `PlanSubmission.submit`.
    """
    with Planner(route.caller) as planner:
        plan = planner.exclusively(partial(route.plan, planner))
        route.review(plan)
        if route.caller.is_dry_run:
            return Submitted(plan)
        if not any(map(_needs_node, plan)):
            return _record_current_shots(planner, plan)
        return _send_to_node(route, planner, plan)


def _needs_node(job: PlannedJob) -> bool:
    if job.submitted_as is not None:  # it may still lack a movie
        return True
    if job.update is None:
        return bool(job.frames)
    return job.has_work or job.update.replaces_others or bool(job.update.doubted)


def _record_current_shots(planner: Planner, plan: Sequence[PlannedJob]) -> Submitted:
    """A film that is up to date needs no running node."""
    record_scenes(plan, planner.records)
    return Submitted(plan, {job: shot_plan(job, job.update) for job in plan if job.update})


def _send_to_node(route: SubmitRoute, planner: Planner, plan: Sequence[PlannedJob]) -> Submitted:
    submission = PlanSubmission(
        route.connect(plan),
        route.submitted_by or submitter(),
        storing=route.storing,
        may_defer=route.may_defer,
        keep_folders=planner.keep_folders,
        before_sending=route.confirm,
        stored=route.caller.stored,
    )
    with route.sending(submission):
        submission.submit(plan)
    return Submitted(
        plan, submission.shots, submission.jobs, submission.held, submission.shown, submission.too_large
    )
