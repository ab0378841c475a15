"""Carries out an `--update` that has waited for other jobs' files. It plans the shot again, because only now can it be compared."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial

from mesh.api.bodies.core import JobAction
from mesh.api.bodies.plans import PlanNote, PlanSummary, ShotPlan, UpdateAction
from mesh.api.client import ApiClient
from mesh.api.convert import from_json
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.errors import MeshError
from mesh.jobs.files.sending import is_temporary_failure
from mesh.jobs.planning.namesakes import AnotherShot
from mesh.jobs.planning.plan import PlannedJob
from mesh.jobs.planning.whole import plan_and_submit
from mesh.jobs.results.receipts import real_file
from mesh.jobs.results.recipes import Records
from mesh.jobs.spec.job_spec import JobSpec
from mesh.model.frames import parse_frames
from mesh.model.status import JobState
from mesh.node.errors import JobHasEnded
from mesh.services.jobs.pending_plan import node_caller
from mesh.services.jobs.pending_shelf import PendingRecord
from mesh.system.staging import temporary_scope


class UpdateOvertaken(MeshError):
    """{name} was submitted with another scene or other options while this update waited. To replace its files, run the update again."""


def submit_stored(
    client: ApiClient,
    record: PendingRecord,
    spec: JobSpec,
    config: NodeConfig,
    is_wanted: Callable[[], bool],
    check: Callable[[Sequence[PlannedJob]], None],
) -> PlanSummary:
    """Raises the errors of `plan_and_submit`, and JobHasEnded as soon as the request is no longer wanted."""
    request = record.request

    def check_wanted(jobs: Sequence[PlannedJob] = ()) -> None:
        if not is_wanted():  # it must not take the files of another job
            raise JobHasEnded(name=request.name, state=JobState.CANCELLED, action="submit")
        if jobs:
            check(jobs)

    with temporary_scope():
        caller = node_caller(config, client.paths, lambda _spec: nullcontext(client))
        caller = replace(
            caller,
            config=config,
            environment=request.environment,
            resumes=record.job.hex(),
            name_from_file=request.name_from_file,
        )
        return plan_and_submit(client, spec, caller, request.submitter, check_wanted, check_wanted)


def run_update(
    record: PendingRecord,
    after: Sequence[str],
    config: NodeConfig,
    paths: Paths,
    is_wanted: Callable[[], bool],
) -> tuple[ShotPlan, tuple[PlanNote, ...]]:
    """`after` replaces the spec's. It blocks, and raises the errors that may pass."""
    spec = from_json(JobSpec, record.request.spec)
    now = replace(spec, after=tuple(after), wait_for_files=False)
    with ApiClient.connect(paths) as client:
        try:
            check = partial(_check_not_overtaken, client, record.submitted_ms)
            summary = submit_stored(client, record, now, config, is_wanted, check)
        except MeshError as error:
            is_final = any(
                isinstance(part, JobHasEnded | UpdateOvertaken | AnotherShot) for part in error.each
            )
            expects_files = spec.wait_for_files and not is_final
            if expects_files or is_temporary_failure(error):
                raise
            return ShotPlan(record.request.name, UpdateAction.FAILED, str(error), stays_stale=True), ()
    return summary.shots[0], summary.notes


def _check_not_overtaken(client: ApiClient, since_ms: int, jobs: Sequence[PlannedJob]) -> None:
    """A later test of some frames may be replaced, but not from a snapshot, which is older than its scene. Raises UpdateOvertaken."""
    job, records = jobs[0], Records(client.paths)
    frames, output = set(job.scene.frames), real_file(str(job.pattern))
    for later in client.jobs():
        if later.name != job.name or later.submitted_ms <= since_ms or later.state is JobState.CANCELLED:
            continue
        theirs, taken = records.recipe(later.job), frames.intersection(parse_frames(later.frames))
        if job.update and theirs and taken and real_file(later.destination) == output:
            old, new = (
                (recipe.options, [scene.path for scene in recipe.inputs[:1]])
                for recipe in (job.update.recipe, theirs)
            )
            is_newer_scene = job.spec.snapshot and later.ticket != job.spec.ticket
            if is_newer_scene or (taken == frames and old != new):
                raise UpdateOvertaken(name=job.name)


def cancel_jobs(paths: Paths, jobs: Sequence[str]) -> None:
    with ApiClient.connect(paths) as client:
        for job in jobs:
            with suppress(MeshError):  # it has ended
                client.act(job, JobAction.CANCEL)
