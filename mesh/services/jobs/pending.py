"""Jobs whose scenes are not all there yet: kept by the node they were submitted on, which starts each by itself.

They are no jobs of the mesh before: a job is named by its scene's content. So each has an id of its own until then,
which goes on meaning the job it became. They outlive the command that submitted them, and the node's restarts.
"""

from __future__ import annotations

import logging
import math
import os
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import nullcontext, suppress
from dataclasses import field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

import trio

from mesh.api.bodies.core import FramePage, JobDetail, PendingRequest, ResultPage, SubmitRequest
from mesh.api.bodies.delivery import DeliveryDetail
from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.api.bodies.uploads import UploadPurpose
from mesh.api.legacy.settings import read_options
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.errors import MeshError
from mesh.jobs.files.sending import StoredScene
from mesh.jobs.results.versions import without_versions
from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.frames import format_frames
from mesh.model.ids import DIGEST_SIZE, JobId, short
from mesh.model.kinds import Kind
from mesh.model.start_time import read_start
from mesh.model.status import ENDED, FrameStatus, JobState, JobStatus
from mesh.model.verdict import Verdict
from mesh.node.errors import HomeUnwritable, JobHasEnded, JobWasDeleted, UnknownJob
from mesh.node.journal.writer import unix_ms
from mesh.node.loading import load_module
from mesh.node.monitoring.service_tasks import ServiceTasks
from mesh.scenes.arrival import SETTLE_SECONDS, Arrival
from mesh.scenes.pack import SceneFile
from mesh.services.jobs.pending_shelf import PendingRecord, PendingShelf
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


class NotBegun(MeshError):
    """{name} is waiting for its files and has not started. Until then you can only inspect, collect or cancel it."""

    kind = "NotBegun"


class UpdateFailed(MeshError):
    """{name} was refused before it became a job. Fix what `mesh show` says about it, and submit it again with --update."""

    kind = "UpdateFailed"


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


class PendingJobs:
    """`folder` has a file for each; those that have ended are forgotten after `keep_days`."""

    def __init__(self, folder: Path, keep_days: float, host: Host, pauses: Pauses | None = None) -> None:
        self._shelf = PendingShelf(folder, host.warn)
        self._host = host
        self._pauses = pauses or Pauses()
        self._waiting: dict[JobId, str] = {}
        """Why each that waits does so."""
        self._tasks = ServiceTasks("waiting jobs")
        self._readers = trio.CapacityLimiter(_MAX_READERS)
        self._finished: set[str] = set()
        """The awaited jobs that have written their frames, and may be deleted without harm."""
        self._updaters = trio.CapacityLimiter(_MAX_UPDATERS)
        self._changing = trio.Lock()
        """Held while an existing record is read, changed and written."""
        self._keep_ms = round(keep_days * 86_400_000)
        self._records = {record.job: record for record in self._shelf.stored()}
        self._deleted_shelf = PendingShelf(folder / "deleted", logger.warning)
        self._deleted = {record.job: record for record in self._deleted_shelf.stored()}
        """Kept so that a deleted job's name does not pass to a job whose id begins with it."""

    # --- looking --------------------------------------------------------------------------------------

    def ids(self) -> tuple[JobId, ...]:
        return tuple(self._records)

    def name(self, job: JobId) -> str | None:
        """What one that never began is called; None for any other id."""
        record = self._records.get(job)
        has_begun = record is None or record.started is not None or record.is_carried_out
        return None if record is None or has_begun else record.request.name

    def updates(self, name: str) -> list[JobId]:
        """The updates of this name that are waiting."""
        return [
            job
            for job, one in self._records.items()
            if one.is_update and not one.ended_ms and one.request.name == name
        ]

    def is_version(self, update: JobId, job: JobId) -> bool:
        """Whether an update has the destination of a job, apart from a version folder."""
        other = self._host.status(job.hex())
        return other is not None and _unversioned(other.destination) == _unversioned(
            self.status(update).destination
        )

    def outcome(self, text: str) -> ShotPlan:
        """What an update has done, by its full provisional ID. Raises UnknownJob."""
        record = next(
            (one for job, one in self._records.items() if job.hex() == text and one.is_update), None
        )
        if record is None:
            raise UnknownJob(text, ())
        shot = record.outcome or ShotPlan(record.request.name, UpdateAction.WAIT, "", deferred=text)
        if shot.deferred and record.ended_ms:
            return replace(
                shot, action=UpdateAction.FAILED, reason="it was cancelled", stays_stale=True, deferred=""
            )
        return replace(shot, reason=self._waiting.get(record.job, shot.reason))

    def deleted_names(self) -> dict[JobId, str]:
        """The names of the jobs that were deleted before they began."""
        return {job: record.request.name for job, record in self._deleted.items()}

    def become(self, job: JobId) -> JobId:
        """The job that `job` stands for by now; itself where it has not begun, or is none of these."""
        record = self._records.get(job)
        return job if record is None or record.started is None else record.started

    def statuses(self) -> Iterator[JobStatus]:
        """Those that never began."""
        for job in self._records:
            if self.name(job) is not None:
                yield self.status(job)

    def status(self, job: JobId) -> JobStatus:
        record = self._records[job]
        request = record.request
        width, height = request.size or (0, 0)
        options = read_options(request.engine, request.options)
        place = request.terms.destination
        return JobStatus(
            job=job.hex(),
            short=short(job),
            name=request.name,
            submitter=request.submitter,
            submitted_ms=record.submitted_ms,
            state=record.state,
            engine=request.engine,
            frames=format_frames(request.frames),
            frames_total=len(request.frames),
            frames_done=0,
            frames_failed=0,
            buckets_total=len(request.frames),
            buckets_done=0,
            fraction=0.0,
            elapsed_seconds=max(0.0, (record.ended_ms or unix_ms()) - record.submitted_ms) / 1000,
            eta_seconds=None,
            durable=False,
            shares=(),
            width=width,
            height=height,
            samples=0 if options is None else options.samples,
            failures=(record.outcome.reason,) if record.outcome and record.has_failed else (),
            priority=request.terms.priority,
            category=request.terms.category,
            tags=request.terms.tags,
            on=request.terms.on,
            order=request.terms.order.value,
            after=tuple(short(JobId(bytes.fromhex(other))) for other in request.terms.after),
            waiting=self._waiting.get(job, ""),
            delivery=DeliveryState.PENDING
            if place and place.deliver and not record.ended_ms
            else DeliveryState.NONE,
            destination=place.output if place else "",
            unlisted=request.terms.unlisted,
            scout=request.terms.scout,
            frame_timeout=math.ceil(request.terms.frame_timeout),
            max_nodes=request.terms.max_nodes,
            start_ms=_start_ms(request.terms.start_at),
            superseded=bool(record.is_update and record.ended_ms)
            and self._host.newest_ms(request.name) > record.submitted_ms,
        )

    def detail(self, job: JobId) -> JobDetail:
        return JobDetail(status := self.status(job), "", "", status.failures)

    def frames(self, job: JobId, after: int) -> FramePage:
        frames = self._records[job].request.frames
        waiting = FrameStatus(format_frames(frames), done=False, failed=False, nodes=(), fraction=0.0)
        return FramePage((waiting,) if after < len(frames) else (), len(frames))

    def page(self, job: JobId) -> ResultPage:
        return ResultPage(0, (), self.status(job))

    # --- acting ---------------------------------------------------------------------------------------

    async def add(self, request: PendingRequest) -> JobId:
        """Returns its id, once it is safe on the disk and its files were looked at. Raises HomeUnwritable."""
        self._tasks.check()
        record = PendingRecord(JobId(os.urandom(DIGEST_SIZE)), unix_ms(), request)
        self._forget_old()
        async with self._changing if record.is_update else nullcontext():
            for job in self.updates(request.name) if record.is_update else ():
                if _shot(self._records[job].request) == _shot(request):  # others may be waiting for its ID
                    await self._keep(replace(self._records[job], request=request))
                    return job
            await self._keep(record)
        await self._tasks.start(self._wait, record.job)
        return record.job

    def check_begun(self, job: JobId) -> None:
        """Raises NotBegun for one that waits for its files, and JobHasEnded where it never will begin."""
        record = self._records.get(job)
        if record is None or self.name(job) is None:
            return
        if record.has_failed:
            raise UpdateFailed(name=record.request.name)
        if record.ended_ms:
            raise JobHasEnded(name=record.request.name, state=JobState.CANCELLED, action="do")
        raise NotBegun(name=record.request.name)

    async def cancel(self, job: JobId) -> JobId | None:
        """If the job has just started, returns the job to cancel instead. Raises JobHasEnded if it is cancelled already."""
        name = self._records[job].request.name
        async with self._changing:
            if (started := self.become(job)) != job:
                return started
            if not self._waits(job):
                raise JobHasEnded(name=name, state=JobState.CANCELLED, action="cancel")
            record = self._records[job]
            await self._keep(replace(record, started=record.submitted, ended_ms=unix_ms()))
            if record.submitted is not None:  # only its movie or package was still to be submitted
                return record.submitted
        self._waiting.pop(job, None)
        self._host.say("job-cancelled", f"{name} was cancelled before it started", job)
        self._host.touch()
        return None

    async def delete(self, job: JobId) -> None:
        """Forget a job that waits for its files, or the provisional ID of one that has started."""
        if not self._records_of(job):
            return  # `_start` holds the lock while it withdraws the parts of a movie that was refused
        async with self._changing:
            for record in self._records_of(job):
                if record.started is None:
                    deleted = replace(record, ended_ms=unix_ms())
                    with suppress(HomeUnwritable):  # a full disk must not prevent deleting
                        await trio.to_thread.run_sync(self._deleted_shelf.keep, deleted)
                    self._deleted[record.job] = deleted
                self._shelf.forget(record.job)
                self._records.pop(record.job, None)
                self._waiting.pop(record.job, None)
                self._host.touch()

    def _records_of(self, job: JobId) -> list[PendingRecord]:
        return [one for one in self._records.values() if job in (one.job, one.started, one.submitted)]

    def _waits(self, job: JobId) -> bool:
        """Whether the job has neither started nor been cancelled or deleted."""
        return job in self._records and not self._records[job].ended_ms

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve until cancelled."""
        self._forget_old()
        async with self._tasks.running():
            for job, record in self._records.items():
                if not record.ended_ms:
                    self._tasks.start_soon(self._wait, job)
            task_status.started()
            await trio.sleep_forever()

    async def _wait(self, job: JobId, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Look at the files of `job` until it has begun, or is cancelled."""
        request = self._records[job].request
        try:
            await load_module("mesh.services.jobs.pending_plan")
            from mesh.jobs.planning.clashes import ReadsOldFrames
            from mesh.services.jobs.pending_plan import scene_names, wish_of

            wish = wish_of(request, self._host.config)
        except MeshError as error:  # kept by another version of this program, or with an engine that has gone
            self._tell(job, f"it cannot start: {str(error).rstrip('.')}")
            task_status.started()
            return
        arrival = Arrival(wish.wish.scene, lambda: scene_names(wish), self._pauses.settle)
        if self._records[job].is_update:  # the request that has deferred it must not wait for it
            task_status.started()
            task_status = trio.TASK_STATUS_IGNORED
        while True:
            pause = self._pauses.look
            try:
                lacking = await self._look(job, arrival)
                reason = f"it starts when {lacking}" if lacking else ""
            except NothingToFollow as error:
                reason = f"it starts when {error.details['name']} is done, and that job is still waiting for its files"
            except (JobWasDeleted, UnknownJob):
                if self._waits(job) and (record := self._records[job]).is_update:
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
                pause = self._pauses.again
            except Exception as error:  # whatever a file of this scene makes of us, other jobs go on
                logger.exception("%s cannot start", wish.name)
                reason = f"it cannot start: {type(error).__name__}: {error}"
                pause = self._pauses.again
            task_status.started()
            task_status = trio.TASK_STATUS_IGNORED
            if not self._waits(job):
                return
            self._tell(job, reason)
            await trio.sleep(pause)

    async def _look(self, job: JobId, arrival: Arrival) -> str:
        """Begins where all files are there; else, what is lacking. Raises what is wrong with them."""
        from mesh.jobs.planning.clashes import not_yet_written
        from mesh.services.jobs.pending_plan import plan_arrived, with_recipe

        async def look() -> tuple[str, object]:
            seen = await self._read(arrival.look, trio.current_time())
            return seen.lacking, seen.marks

        if not self._waits(job):
            return ""
        request = self._records[job].request
        # The scene may read what those jobs write, and older files of the same names may be there until then.
        earlier = self._earlier(request)
        is_update = self._records[job].is_update
        has_files = is_update and not (request.spec or {}).get("wait_for_files")
        lacking, marks = ("", None) if has_files else await look()
        if not lacking and (other := not_yet_written(earlier)):
            lacking = f"{other.name} is done{' and its frames are written' * (other.delivery in UNDER_WAY)}"
        if lacking or not self._waits(job):
            return lacking
        if is_update:
            return await self._update(job)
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

    async def _update(self, job: JobId) -> str:
        """Carry out an update. If it has to wait again, or the user has repeated it meanwhile, `add` has replaced its request."""
        await load_module("mesh.services.jobs.pending_update")
        from mesh.services.jobs.pending_update import cancel_jobs, run_update

        request, host = self._records[job].request, self._host
        after = self._begun((request.spec or {}).get("after", ()))
        async with self._updaters:
            if not self._waits(job) or self._records[job].request is not request:
                return self._waiting.get(job, "")
            shot, notes = await self._read(run_update, request, job.hex(), after, host.config, host.paths)
        if await self._conclude(job, request, shot):
            for text in (*(note.text for note in notes), *shot.left):
                host.say("scene-warning", f"{request.name}: {text}", self.become(job))
        elif not self._waits(job):  # it was cancelled meanwhile
            await self._read(cancel_jobs, host.paths, shot.jobs)
        return self._waiting.get(job, "")

    async def _conclude(self, job: JobId, request: PendingRequest, shot: ShotPlan) -> bool:
        """Record what an update has done, and return whether that has ended it."""
        host = self._host
        async with self._changing:
            if not self._waits(job):
                return False
            record = self._records[job]
            before = record.outcome or replace(shot, frames="", jobs=())
            made = [one for one in map(host.status, shot.jobs) if one and one.state is not JobState.CANCELLED]
            renders = (JobId(bytes.fromhex(one.job)) for one in made if one.kind in (Kind.RENDER, Kind.STILL))
            shot = replace(shot, jobs=tuple(dict.fromkeys((*before.jobs, *shot.jobs))))
            record = replace(record, awaited=(*record.awaited, *(one.job for one in made)))
            if shot.deferred and shot.frames and (shot.frames, shot.reason) == (before.frames, before.reason):
                reason = "its frames vanish before its movie is made. Make that with `mesh encode`"
                shot = replace(shot, action=UpdateAction.FAILED, reason=reason, stays_stale=True)
            elif record.request is not request:
                await self._keep_now(
                    replace(record, outcome=replace(shot, action=UpdateAction.WAIT, deferred=job.hex()))
                )
                return False
            started = None if shot.action is UpdateAction.FAILED else next(renders, None)
            await self._keep_now(
                replace(record, started=started, ended_ms=unix_ms(), outcome=replace(shot, deferred=""))
            )
        self._waiting.pop(job, None)
        host.say("job-begun", f"{request.name} was compared with its files: {shot.reason}", started or job)
        host.touch()
        return True

    async def _read(self, function: Callable[..., T], *arguments: object) -> T:
        """A scene's share may hang. That must take no thread from the rest of the node, and not delay its shutdown."""
        return await trio.to_thread.run_sync(
            function, *arguments, abandon_on_cancel=True, limiter=self._readers
        )

    def _earlier(self, request: PendingRequest) -> list[JobStatus]:
        """The jobs that a request comes after, or those that have replaced them."""
        jobs: list[str] = []
        for text in request.terms.after:
            record = self._records.get(JobId(bytes.fromhex(text)))
            jobs += record.awaited if record and record.is_carried_out else [text]
        found = []
        for text in jobs:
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
        """An update cancels the older versions of its shot, including those that wait."""
        later = job.successor or (job.newer_version if job.state is JobState.CANCELLED else "")
        if not (later or job.submitter_node) and job.state in ENDED:
            with suppress(MeshError):
                named = self._host.status(job.name)
                return named if named and named.submitted_ms > job.submitted_ms else job
        return (later and self._host.status(later)) or job

    def _begun(self, after: Sequence[str]) -> tuple[str, ...]:
        """Leave out the updates that have submitted no render."""
        ended = {
            job.hex()
            for job, one in self._records.items()
            if one.is_update and one.ended_ms and not one.started
        }
        return tuple(text for text in after if text not in ended)

    async def _start(
        self, job: JobId, request: SubmitRequest, planned: PlannedJob, notes: Sequence[str]
    ) -> None:
        """The provisional ID leads to the new job only once that has its movie and package, also if the node is restarted in between."""
        from mesh.services.jobs.pending_plan import attach_parts

        async with self._changing:  # a request to cancel or delete it waits, and then reaches the new job
            if not self._waits(job):
                return
            record = self._records[job]
            started = record.submitted or await self._host.submit(request, record.submitted_ms)
            if planned.movies or planned.package is not None:
                await self._keep_now(replace(record, submitted=started))
                attach = partial(attach_parts, self._host.paths, started, planned)
                notes = (*notes, *await trio.to_thread.run_sync(attach, limiter=trio.CapacityLimiter(1)))
            await self._keep_now(replace(record, started=started, ended_ms=unix_ms()))
        self._waiting.pop(job, None)
        self._host.say(
            "job-begun", f"{request.name} has all its files and starts as {short(started)}", started
        )
        for note in notes:
            self._host.say("scene-warning", f"{request.name}: {note}", started)
        self._host.touch()

    def _tell(self, job: JobId, reason: str) -> None:
        if self._waiting.get(job) != reason:
            self._waiting[job] = reason
            self._host.touch()

    def _forget_old(self) -> None:
        for shelf, records in ((self._shelf, self._records), (self._deleted_shelf, self._deleted)):
            for job, record in list(records.items()):
                if 0 < record.ended_ms < unix_ms() - self._keep_ms:
                    shelf.forget(job)
                    del records[job]

    async def _keep_now(self, record: PendingRecord) -> None:
        """For a job that was submitted, which must be recorded even if this service is stopping."""
        with trio.CancelScope(shield=True):
            await self._keep(record)

    async def _keep(self, record: PendingRecord) -> None:
        await trio.to_thread.run_sync(self._shelf.keep, record)
        self._records[record.job] = record


def _shot(request: PendingRequest) -> str:
    return _unversioned(request.terms.destination.output) if request.terms.destination else request.scene


def _unversioned(destination: str) -> str:
    return str(without_versions(Path(destination).parent) / Path(destination).name)


def _start_ms(text: str) -> int:
    try:
        return read_start(text)
    except ValueError:  # the clock was set back by more than a year
        return 0
