"""Starts a stored request once its files exist, and the jobs that it comes after have written theirs."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

import trio

from mesh.api.bodies.core import PendingRequest, SubmitRequest
from mesh.api.bodies.delivery import DeliveryDetail
from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.api.bodies.uploads import UploadPurpose
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.errors import MeshError
from mesh.jobs.files.sending import StoredScene, is_out_of_space
from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import UNDER_WAY
from mesh.model.ids import JobId, short
from mesh.model.kinds import Kind
from mesh.model.status import ENDED, JobState, JobStatus
from mesh.model.verdict import Verdict
from mesh.node.errors import HomeUnwritable, JobWasDeleted, UnknownJob
from mesh.node.journal.writer import unix_ms
from mesh.node.loading import load_module
from mesh.scenes.arrival import SETTLE_SECONDS, Arrival
from mesh.scenes.pack import SceneFile
from mesh.services.jobs.pending_room import RoomQueue
from mesh.services.jobs.pending_shelf import PendingStore
from mesh.system.staging import staging_folder

if TYPE_CHECKING:
    from mesh.jobs.planning.plan import PlannedJob
    from mesh.jobs.submission import Prepared

logger = logging.getLogger(__name__)
T = TypeVar("T")
_MAX_READERS = 32
_MAX_UPDATERS = 2
"""Each may start a renderer to inspect its scene."""


class NothingToFollow(MeshError):
    """{name} is still waiting for its files, so no job can be scheduled after it yet. Submit this job with
    --wait-for-files too, or submit it once {name} has started."""

    kind = "NothingToFollow"


@dataclass(frozen=True, slots=True)
class Pauses:
    """All in seconds."""

    look: float = 2.0
    """Between two looks at the files of a scene."""
    settle: float = SETTLE_SECONDS
    """For which files must not have changed."""
    again: float = 30.0
    """Before a start that failed is tried again."""


@dataclass(frozen=True, slots=True)
class Host:
    """What this needs of its node."""

    choose: Callable[[Prepared], str]
    """The build that is to render it. Raises NoBuild."""
    store: Callable[[Sequence[SceneFile], UploadPurpose], Awaitable[StoredScene]]
    """Stores the files of a scene. Raises DiskFault, FileChanged, UnreadableSceneFile."""
    check: Callable[[SubmitRequest], object]
    """Raises what is wrong with a request, beside its files."""
    submit: Callable[[SubmitRequest, int], Awaitable[JobId]]
    """Opens a job as of a Unix time in milliseconds."""
    say: Callable[[str, str, JobId], None]
    """A kind, a sentence for the event log, and the job it is of."""
    touch: Callable[[], None]
    """Something changed that people may be watching."""
    warn: Callable[[str], None]
    """A sentence that people must see."""
    config: NodeConfig = field(default_factory=NodeConfig)
    """Of this machine."""
    paths: Paths = field(default_factory=Paths.locate)
    status: Callable[[str], JobStatus | None] = lambda _job: None
    """Looks up a job that another comes after. Raises UnknownJob."""
    delivery: Callable[[JobId], DeliveryDetail] = lambda _job: DeliveryDetail()
    newest_ms: Callable[[str], int] = lambda _name: 0
    """When this machine last submitted a job of that name."""


class PendingStarter:
    def __init__(self, store: PendingStore, host: Host, pauses: Pauses) -> None:
        self._store, self._host, self._pauses = store, host, pauses
        self._readers = trio.CapacityLimiter(_MAX_READERS)
        self._updaters = trio.CapacityLimiter(_MAX_UPDATERS)
        self._room = RoomQueue(store, pauses.again)
        self._finished: set[str] = set()
        """The awaited jobs that have written their frames, and may be deleted without harm."""

    async def wait(self, job: JobId, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Look at the files of `job` until it has begun, or is cancelled."""
        request, is_update = self._store.records[job].request, self._store.records[job].is_update
        try:
            await load_module("mesh.services.jobs.pending_plan")
            from mesh.jobs.planning.clashes import ReadsOldFrames
            from mesh.services.jobs.pending_plan import scene_names, wish_of

            wish = wish_of(request, self._host.config)
        except MeshError as error:  # kept by another version of this program, or with an engine that has gone
            self._store.explain(job, f"it cannot start: {str(error).rstrip('.')}")
            task_status.started()
            return
        arrival = Arrival(wish.wish.scene, lambda: scene_names(wish), self._pauses.settle)
        if is_update:  # the request that has deferred it must not wait for it
            task_status.started()
            task_status = trio.TASK_STATUS_IGNORED
        while True:
            pause, lacks_room = self._pauses.look, False
            try:
                lacking = await self._look(job, arrival)
                reason = f"it starts when {lacking}" if lacking else ""
            except NothingToFollow as error:
                reason = f"it starts when {error.details['name']} is done, and that job is still waiting for its files"
            except (JobWasDeleted, UnknownJob):
                if self._store.waits(job) and (record := self._store.records[job]).is_update:
                    reason = "a job that it has waited for was deleted. Run the update again"
                    with suppress(HomeUnwritable):
                        await self._conclude(
                            job,
                            record.request,
                            ShotPlan(request.name, UpdateAction.FAILED, reason, stays_stale=True),
                        )
                reason = (
                    "it cannot start, because a job that it comes after was deleted or has expired. "
                    f"Run `mesh cancel {short(job)}`, and submit it again without that job in --after"
                )
                pause = self._pauses.again
            except ReadsOldFrames as error:
                reason = f"it starts when {error.details['other']} has written {error.details['file']}"
                pause = self._pauses.again
            except (MeshError, OSError) as error:
                reason = f"it cannot start yet: {str(error).rstrip('.')}"
                pause, lacks_room = (
                    self._pauses.again,
                    isinstance(error, MeshError) and is_out_of_space(error),
                )
                reason += ". It also starts once other jobs have freed enough" * lacks_room
            except Exception as error:  # whatever a file of this scene makes of us, other jobs go on
                logger.exception("%s cannot start", wish.name)
                reason = f"it cannot start: {type(error).__name__}: {error}"
                pause = self._pauses.again
            task_status.started()
            task_status = trio.TASK_STATUS_IGNORED
            self._store.explain(job, reason)
            if lacks_room and self._store.waits(job):
                await self._room.wait(job)
                continue
            self._room.leave(job)
            if not self._store.waits(job):
                return
            await trio.sleep(pause)

    async def _look(self, job: JobId, arrival: Arrival) -> str:
        """Begins where all files are there; else, what is lacking. Raises what is wrong with them."""
        from mesh.jobs.planning.clashes import not_yet_written
        from mesh.services.jobs.pending_plan import plan_arrived, with_recipe

        async def look() -> tuple[str, object]:
            seen = await self._read(arrival.look, trio.current_time())
            return seen.lacking, seen.marks

        if not self._store.waits(job):
            return ""
        request = self._store.records[job].request
        # The scene may read what those jobs write, and older files of the same names may be there until then.
        earlier = self._earlier(request)
        is_update = self._store.records[job].is_update
        has_files = is_update and not (request.spec or {}).get("wait_for_files")
        lacking, marks = ("", None) if has_files else await look()
        if not lacking and (other := not_yet_written(earlier)):
            written_too = " and its frames are written" if other.delivery in UNDER_WAY else ""
            lacking = f"{other.name} is done{written_too}"
        if lacking or not self._store.waits(job):
            return lacking
        if is_update:
            await self._update(job)
            return "it has been compared with its files"
        written = [(one, self._host.delivery(JobId(bytes.fromhex(one.job)))) for one in earlier]
        with staging_folder(prefix="mesh-plan-") as folder:
            planned = await self._read(
                plan_arrived, request, written, self._host.config, self._host.paths, partial(Path, folder)
            )
            prepared = planned.scene.prepared
            assert prepared is not None
            own = {file.local for file in prepared.plan.files}  # without the generated ones
            if arrival.include(own.intersection(file.local for file in prepared.files)):
                return "its files have stopped changing"
            build = self._host.choose(prepared)
            self._host.check(prepared.request((), build, request.submitter))
            stored = await self._host.store(prepared.files, prepared.purpose(build))
            lacking, now = await look()
            if lacking or now != marks:
                return lacking or "its files have stopped changing"
            await self._read(prepared.check_unchanged)
            if other := not_yet_written(self._earlier(request)):  # it is being rendered again
                return f"{other.name} is done"
            notes = (*(note.text for note in planned.notes), *prepared.warnings_of(build))
            submitted = prepared.request(stored, build, request.submitter)
            submitted = replace(
                submitted, terms=replace(submitted.terms, after=self._begun(request.terms.after))
            )
            await self._start(
                job, await self._read(with_recipe, submitted, planned, self._host.paths), planned, notes
            )
        return ""

    async def _update(self, job: JobId) -> None:
        """Carry out an update. If it has to wait again, or the user has repeated it meanwhile, `add` has replaced its request."""
        await load_module("mesh.services.jobs.pending_update")
        from mesh.services.jobs.pending_update import cancel_jobs, run_update

        record, host = self._store.records[job], self._host
        request = record.request
        after = self._begun((request.spec or {}).get("after", ()))

        def is_wanted() -> bool:
            return self._store.records.get(job) is record and not record.ended_ms

        async with self._updaters:
            if not is_wanted():
                return
            shot, notes = await self._read(run_update, record, after, host.config, host.paths, is_wanted)
        if await self._conclude(job, request, shot):
            for text in (*(note.text for note in notes), *shot.left):
                host.say("scene-warning", f"{request.name}: {text}", self._store.become(job))
        elif not self._store.waits(job):  # it was cancelled meanwhile
            await self._read(cancel_jobs, host.paths, shot.jobs)

    async def _conclude(self, job: JobId, request: PendingRequest, shot: ShotPlan) -> bool:
        """Record what an update has done, and return whether that has ended it."""
        host = self._host
        async with self._store.changing:
            if not self._store.waits(job):
                return False
            record = self._store.records[job]
            before = record.outcome or replace(shot, frames="", jobs=())
            made = [one for one in map(host.status, shot.jobs) if one and one.state is not JobState.CANCELLED]
            renders = (JobId(bytes.fromhex(one.job)) for one in made if one.kind in (Kind.RENDER, Kind.STILL))
            shot = replace(shot, jobs=tuple(dict.fromkeys((*before.jobs, *shot.jobs))))
            record = replace(record, awaited=(*record.awaited, *(one.job for one in made)))
            if shot.deferred and shot.frames and (shot.frames, shot.reason) == (before.frames, before.reason):
                reason = "its frames vanish before its movie is made. Make that with `mesh encode`"
                shot = replace(shot, action=UpdateAction.FAILED, reason=reason, stays_stale=True)
            elif record.request is not request:
                await self._store.keep_now(
                    replace(record, outcome=replace(shot, action=UpdateAction.WAIT, deferred=job.hex()))
                )
                return False
            started = None if shot.action is UpdateAction.FAILED else next(renders, None)
            await self._store.keep_now(
                replace(record, started=started, ended_ms=unix_ms(), outcome=replace(shot, deferred=""))
            )
        host.say("job-begun", f"{request.name} was compared with its files: {shot.reason}", started or job)
        return True

    async def _read(self, function: Callable[..., T], *arguments: object) -> T:
        """A scene's share may hang. That must take no thread from the rest of the node, and not delay its shutdown."""
        return await trio.to_thread.run_sync(
            function, *arguments, abandon_on_cancel=True, limiter=self._readers
        )

    def _earlier(self, request: PendingRequest) -> list[JobStatus]:
        """The jobs that a request comes after, or those that have replaced them."""
        found = []
        for text in self._store.awaited(request.terms.after):
            try:
                if status := self._host.status(text):
                    found.append(self._newest(status))
                    if found[-1].verdict is Verdict.CURRENT:
                        self._finished.add(text)
            except (JobWasDeleted, UnknownJob):
                if text not in self._finished:
                    raise
        return found

    def _newest(self, job: JobStatus) -> JobStatus:
        """An update leaves a failed version of its shot behind, and cancels the unfinished ones, including those that wait."""
        has_stopped = job.state is JobState.CANCELLED or (job.state is JobState.FAILED and job.superseded)
        later = job.successor or (job.newer_version if has_stopped else "")
        if not (later or job.submitter_node) and job.state in ENDED:
            with suppress(MeshError):
                named = self._host.status(job.name)
                return named if named and named.submitted_ms > job.submitted_ms else job
        return (later and self._host.status(later)) or job

    def _begun(self, after: Sequence[str]) -> tuple[str, ...]:
        """Leave out the updates that have submitted no render."""
        ended = {
            job.hex()
            for job, one in self._store.records.items()
            if (one.is_update or one.is_from_inbox) and one.ended_ms and not one.started
        }
        return tuple(text for text in after if text not in ended)

    async def _start(
        self, job: JobId, request: SubmitRequest, planned: PlannedJob, notes: Sequence[str]
    ) -> None:
        """The provisional ID leads to the new job only once that has its movie and package, also if the node is restarted in between."""
        from mesh.services.jobs.pending_plan import attach_parts

        # A request to cancel or delete it waits, and then reaches the new job.
        async with self._store.changing:
            if not self._store.waits(job):
                return
            record = self._store.records[job]
            started = record.submitted or await self._host.submit(request, record.submitted_ms)
            if planned.movies or planned.package is not None:
                await self._store.keep_now(replace(record, submitted=started))
                attach = partial(attach_parts, self._host.paths, started, planned)
                notes = (*notes, *await trio.to_thread.run_sync(attach, limiter=trio.CapacityLimiter(1)))
            await self._store.keep_now(replace(record, started=started, ended_ms=unix_ms()))
        self._host.say(
            "job-begun", f"{request.name} has all its files and starts as {short(started)}", started
        )
        for note in notes:
            self._host.say("scene-warning", f"{request.name}: {note}", started)
