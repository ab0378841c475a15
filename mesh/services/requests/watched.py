"""The requests of watched job files. The node lists them and takes commands for them, but their watcher makes the attempts,
because it has the folder's restrictions and its lease."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable

from mesh.api.bodies.edits import NO_EDITS
from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.api.bodies.watched import HeldShot, ReleasedShot, WatchedShot, WatchReport
from mesh.model.blockers import Blocker, BlockerCause
from mesh.model.ids import DIGEST_SIZE, JobId
from mesh.model.requests import BlockerKind, RequestKind
from mesh.node.journal.writer import unix_ms
from mesh.services.requests.dependencies import FULL_ID
from mesh.services.requests.host import Jobs
from mesh.services.requests.lifecycle import Block, Repeat, Result, Skip, Start
from mesh.services.requests.request import Request
from mesh.services.requests.store import RequestStore


class WatchedRequests:
    def __init__(self, store: RequestStore, jobs: Jobs, on_change: Callable[[], None]) -> None:
        self._store, self._jobs, self._on_change = store, jobs, on_change

    def shots(self) -> tuple[WatchedShot, ...]:
        return tuple(
            WatchedShot(request.job_file, request.key, request.body, request.edits, self._is_stopped(request))
            for request in self._unfulfilled()
        )

    async def take(self, report: WatchReport) -> None:
        """Raises HomeUnwritable."""
        async with self._store.lock:
            known = {
                request.key: request for request in self._unfulfilled() if request.job_file == report.file
            }
            if report.is_refused:
                await self._refuse(report.file, known.values())
                return
            for request in list(known.values()):
                if report.starts_afresh and self._is_stopped(request):
                    self._store.forget(known.pop(request.key).job)
            for held in report.held:
                await self._hold(report.file, held, known.pop(held.key, None))
            for released in report.released:
                if released.key in known:
                    await self._release(known.pop(released.key), released)
            for request in known.values():
                if not self._is_stopped(request):
                    await self._drop(request, report)
        self._on_change()

    async def _drop(self, request: Request, report: WatchReport) -> None:
        """If a paused shot were forgotten with its job file, it would render as soon as the file was back."""
        if report.is_missing and request.edits != NO_EDITS:
            message = f"its job file {report.file} is missing. Put the file back, or delete this job"
            await self._store.apply(
                request.job, Block(Blocker(BlockerKind.FILES, message, BlockerCause.JOB_FILE))
            )
        else:
            self._store.forget(request.job)

    async def _refuse(self, file: str, requests: Iterable[Request]) -> None:
        message = (
            f"{os.path.basename(file)} was refused. Fix the errors in its status file, and save it again"
        )
        for request in requests:
            if not self._is_stopped(request):
                await self._store.apply(
                    request.job, Block(Blocker(BlockerKind.ERROR, message, BlockerCause.JOB_FILE))
                )

    async def _hold(self, file: str, shot: HeldShot, request: Request | None) -> None:
        cause = next((known for known in BlockerCause if known == shot.cause), None)
        blocker = Blocker(shot.blocker, shot.message, cause, shot.mount)
        if request is None:
            job = JobId(os.urandom(DIGEST_SIZE))
            await self._store.add(
                Request(
                    job,
                    RequestKind.WATCHED,
                    unix_ms(),
                    shot.request,
                    blocker=blocker,
                    job_file=file,
                    key=shot.key,
                )
            )
        elif not self._is_stopped(request):
            await self._store.apply(request.job, Block(blocker))
            if shot.request != request.body:
                await self._store.apply(request.job, Repeat(shot.request))

    async def _release(self, request: Request, shot: ReleasedShot) -> None:
        """The request may have got commands during the attempt, so they are passed on to its jobs."""
        texts = tuple(filter(FULL_ID.fullmatch, shot.jobs))
        jobs = [JobId(bytes.fromhex(text)) for text in texts]
        if self._is_stopped(request):
            for job in jobs:
                self._jobs.cancel(job)
        elif jobs:
            for job in jobs:
                self._jobs.edit(job, request.edits)
            outcome = ShotPlan(request.name, UpdateAction.SUBMIT, "", jobs=texts)
            await self._store.apply(request.job, Start(Result(outcome, awaited=texts, started=jobs[0])))
        else:
            await self._store.apply(request.job, Skip(Result(ShotPlan(request.name, UpdateAction.NONE, ""))))

    def _unfulfilled(self) -> list[Request]:
        every = (*self._store.deleted.values(), *self._store.requests.values())
        return [
            request for request in every if request.kind is RequestKind.WATCHED and not request.is_fulfilled
        ]

    def _is_stopped(self, request: Request) -> bool:
        return request.job in self._store.deleted or not request.is_open
