"""Resubmits, rerenders and deletes jobs on a real node."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator

from mesh.api.bodies.core import JobPlan, SubmitRequest
from mesh.api.bodies.jobs import (
    DeletedJob,
    DeletedJobs,
    RerenderReceipt,
    RerenderRequest,
    Resubmission,
    ResubmitRequest,
)
from mesh.engines.contract import NoBuild
from mesh.errors import MeshError, Mistakes
from mesh.model.frames import format_frames
from mesh.model.ids import JobId, NodeId, short
from mesh.model.status import ENDED, JobState
from mesh.node.errors import JobHasEnded, NotYourJob
from mesh.node.runtime import Node
from mesh.node.status.report import reasons
from mesh.sched import events as sched
from mesh.sched.view_types import JobView
from mesh.services.farm import Farm
from mesh.services.jobs.finding import find_member
from mesh.services.jobs.pending import PendingJobs
from mesh.services.jobs.rerender import frames_to_rerender
from mesh.services.jobs.successor import current_terms, successor_request
from mesh.wire.jobs import EditName, Participation


class JobIsNeeded(MeshError):
    """{name} is not done, and {dependent} waits for it. Delete both jobs together, or first remove the dependency with:
    {command}"""

    kind = "JobIsNeeded"


class BakeIsGone(MeshError):
    """The bake that {name} reads was cancelled or is no longer kept. Bake and render it again with: mesh resubmit {job}"""

    kind = "BakeIsGone"


class BakeIsReused(MeshError):
    """{name} was not resubmitted, because the farm reuses an identical bake. Bake it again with: mesh rerender {job} --frames all"""

    kind = "BakeIsReused"


class NodeJobOperations:
    def __init__(
        self, node: Node, service: Farm, pending: PendingJobs, view: Callable[[JobId], JobView]
    ) -> None:
        """`view` looks a job up, and raises if it is unknown or waits for its files."""
        self._node = node
        self._views = node.core.scheduler.views
        self._service = service
        self._pending = pending
        self._view = view

    # --- resubmit -------------------------------------------------------------------------------------

    async def resubmit(self, job: JobId, request: ResubmitRequest) -> Resubmission:
        plan = await self._service.plan(job)
        new = (await self._service.submit(await self._successor(plan, request))).job
        if new == job:
            raise BakeIsReused(name=plan.manifest.name, job=short(job))
        await self._service.deliveries.inherit(new, job)
        old = self._view(job)
        self._exclude(new, old.excluded)
        waiting = [view for view in self._dependents(job) if job in view.after and not _has_started(view)]
        notes = self._replace(old, new)
        for dependent in waiting:
            notes += self._redirect(dependent, job, new)
        await self._node.disk.records_written()
        moved = tuple(one.hex() for one in self._views.dependents(new))
        return Resubmission(self._service.job(new).status, moved, tuple(notes))

    async def _successor(self, plan: JobPlan, request: ResubmitRequest) -> SubmitRequest:
        """Build the new job's request, waiting for nodes that are still detecting their renderers."""
        while True:
            old, mesh = self._view(plan.job), self._service.status()
            after = [job for job in old.after if self._views.manifest(job) is not None]
            try:
                return successor_request(plan, current_terms(old, after), request, mesh)
            except NoBuild:
                if not any(node.exploring for node in mesh.nodes):
                    raise
            await self._service.wait_status(mesh.revision, 1.0)

    def _replace(self, old: JobView, new: JobId) -> list[str]:
        """Cancel the old job, and name its successor for dependents that this node does not know or may not edit."""
        try:
            self._check_right(old, "cancel")
        except NotYourJob as error:
            return [] if old.state in ENDED else [f"the old job {short(old.job)} was not cancelled. {error}"]
        self._node.feed(sched.ActOnJob(old.job, EditName.SUCCESSOR, words=(new.hex(),)))
        if old.state not in ENDED:
            self._node.feed(sched.ActOnJob(old.job, EditName.CANCELLED, number=1))
        return []

    def _redirect(self, dependent: JobView, old: JobId, new: JobId) -> list[str]:
        """Make a dependent name the new job itself, which nodes of 0.1.0 understand too."""
        after = [new if job == old else job for job in dependent.after]
        if self._node.rights.steers(dependent.submitter):
            words = tuple(job.hex() for job in after)
            self._node.feed(sched.ActOnJob(dependent.job, EditName.AFTER, words=words))
        if new in self._views.after(dependent.job):
            return []
        command = reasons(self._node).command(dependent, "edit", f"--after {','.join(map(short, after))}")
        return [f"{_name(dependent)} still depends on the old job. Change that with: {command}"]

    # --- rerender -------------------------------------------------------------------------------------

    async def rerender(self, job: JobId, request: RerenderRequest) -> RerenderReceipt:
        view = self._view(job)
        self._check_right(view, "rerender")
        if self._views.cancelled(job) and not view.waits.forgotten:
            raise JobHasEnded(name=view.manifest.name, state=JobState.CANCELLED, action="rerender")
        if (inputs := view.manifest.inputs) and inputs.dedicated and self._views.cancelled(inputs.job):
            raise BakeIsGone(name=view.manifest.name, job=short(job))
        text, chosen = frames_to_rerender(
            request.frames, view.manifest, short(job), self._views.rerenders(job)
        )
        self._exclude(job, [find_member(self._node, name) for name in request.exclude])
        self._node.feed(sched.RerenderFrames(job, text))
        await self._node.disk.records_written()
        return RerenderReceipt(self._service.job(job).status, format_frames(chosen))

    # --- delete ---------------------------------------------------------------------------------------

    async def delete(self, jobs: Collection[JobId]) -> DeletedJobs:
        mistakes = Mistakes()
        for job in jobs:
            with mistakes:
                self._check_deletable(job, jobs)
        mistakes.tell()
        deleted = []
        for job in jobs:
            name = self._pending.name(job) or self._node.directory.job_name(job)
            deleted.append(DeletedJob(job.hex(), short(job), name))
            self._pending.delete(job)
            self._node.feed(sched.DeleteJob(job))
        while any(self._views.manifest(job) is not None for job in jobs):
            await self._node.revision.wait_change(self._node.revision.number)
        await self._node.disk.records_written()
        return DeletedJobs(tuple(deleted))

    def _check_deletable(self, job: JobId, together: Collection[JobId]) -> None:
        """A job does not wait for one that no longer exists, so deleting an unfinished job would start its dependents."""
        view = self._views.job(job)
        if view is None:
            return  # it waits for its files, so only this node knows it
        self._check_right(view, "delete")
        if view.state is JobState.DONE:
            return
        for dependent in self._dependents(job):
            if dependent.job not in together:
                others = ",".join(short(one) for one in dependent.after if one not in together)
                command = reasons(self._node).command(dependent, "edit", f"--after {others or 'none'}")
                raise JobIsNeeded(name=_name(view), dependent=_name(dependent), command=command)

    def _exclude(self, job: JobId, nodes: Collection[NodeId]) -> None:
        for node in nodes:
            self._node.feed(sched.ActOnJob(job, EditName.EXCLUDED, node, Participation.EXCLUDED.value))

    def _dependents(self, job: JobId) -> Iterator[JobView]:
        return filter(None, map(self._views.job, self._views.dependents(job)))

    def _check_right(self, view: JobView, action: str) -> None:
        if not self._node.rights.steers(view.submitter):
            owner = self._node.directory.node_name(view.submitter)
            raise NotYourJob(name=view.manifest.name, owner=owner, action=action)


def _has_started(view: JobView) -> bool:
    """Whether a dependent has begun to render, and so no longer waits for anything."""
    return not view.waits.after and bool(view.buckets_done or view.activities)


def _name(view: JobView) -> str:
    return f"{view.manifest.name} ({short(view.job)})"
