"""Carries out an `--update` that has waited for other jobs' files. It plans the shot again, because only now can it be compared."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace

from mesh.api.bodies.core import JobAction, PendingRequest
from mesh.api.bodies.plans import PlanNote, ShotPlan, UpdateAction
from mesh.api.client import ApiClient
from mesh.api.convert import from_json
from mesh.blocks.errors import DiskFull, FileChanged
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.errors import ExitCode, MeshError
from mesh.jobs.planning.whole import plan_and_submit
from mesh.jobs.spec.job_spec import JobSpec
from mesh.services.jobs.pending_plan import node_caller
from mesh.system.staging import temporary_scope


def run_update(
    request: PendingRequest, own: str, after: Sequence[str], config: NodeConfig, paths: Paths
) -> tuple[ShotPlan, tuple[PlanNote, ...]]:
    """`own` is its provisional ID, and `after` replaces the spec's. It blocks, and raises the errors that may pass."""
    spec = from_json(JobSpec, request.spec)
    with ApiClient.connect(paths) as client, temporary_scope():
        caller = node_caller(config, paths, lambda _spec: nullcontext(client))
        caller = replace(caller, config=config, environment=request.environment, resumes=own)
        try:
            now = replace(spec, after=tuple(after), wait_for_files=False)
            summary = plan_and_submit(client, now, caller, request.submitter)
        except MeshError as error:
            may_pass = error.exit_code is ExitCode.NO_MESH or error.kind in (FileChanged.kind, DiskFull.kind)
            if may_pass or spec.wait_for_files:
                raise
            return ShotPlan(request.name, UpdateAction.FAILED, str(error), stays_stale=True), ()
    return summary.shots[0], summary.notes


def cancel_jobs(paths: Paths, jobs: Sequence[str]) -> None:
    with ApiClient.connect(paths) as client:
        for job in jobs:
            with suppress(MeshError):  # it has ended
                client.act(job, JobAction.CANCEL)
