"""Runs a worker for each export, and keeps the finished files in the spool."""

from __future__ import annotations

import os
import secrets
import time
from collections.abc import AsyncGenerator, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import field, replace
from pathlib import Path

import trio

from mesh.api.bodies.exports import BakeExportRequest, Export, ExportKind, ExportState, PackageExportRequest
from mesh.api.client import ApiClient
from mesh.errors import MeshError
from mesh.jobs.shots.history import ShotHistory
from mesh.lazy.dataclasses import dataclass
from mesh.model import words
from mesh.model.status import JobStatus
from mesh.node.monitoring.service_tasks import ServiceTasks
from mesh.node.runtime import Node
from mesh.services.exports.errors import ExportFailed, ExportNotReady, TooManyExports, UnknownExport
from mesh.services.exports.launch import run_worker
from mesh.services.exports.messages import PROJECT, RESULT, WORK, ExportReport, ExportTask
from mesh.services.file_chunks import file_chunks
from mesh.services.projects.service import UNPACKED_FACTOR, ProjectUploads, remove_folder, room_in
from mesh.services.upload_paths import without_folder
from mesh.services.web.visitor import Visitor
from mesh.system import files, resources

MAX_EXPORTS = 16
MAX_RUNNING = 4
KEEP_SECONDS = 24 * 3600.0
_DISK_POLL_SECONDS = 1.0


@dataclass(slots=True)
class _Entry:
    status: Export
    folder: Path
    scope: trio.CancelScope = field(default_factory=trio.CancelScope)
    """Cancelling it stops the worker and deletes the export."""
    answered: trio.Event = field(default_factory=trio.Event)
    """Set once the worker has accepted or refused the request."""
    is_accepted: bool = False
    error: MeshError | None = None
    encoding: str = ""


class Exports:
    """The methods that start an export raise TooManyExports, and what the command would report before it starts to work."""

    def __init__(self, node: Node, projects: ProjectUploads) -> None:
        self._node, self._projects = node, projects
        self._folder = node.paths.spool / "exports"
        self._entries: dict[str, _Entry] = {}
        self._tasks = ServiceTasks("exports")
        self._planning = 0
        """The bakes that are being planned. They count as running."""

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve until cancelled. First deletes what a stopped node or a failed run has left."""
        if self._folder.exists():
            await remove_folder(self._folder)
        async with self._tasks.running():
            task_status.started()
            await trio.sleep_forever()

    # --- starting -------------------------------------------------------------------------------------

    async def archive(self, job: JobStatus) -> Export:
        self._check_room()
        return await self._start(ExportKind.ARCHIVE, ExportTask(_zip_name(job.name, ""), (job.job,)))

    async def package(self, source: JobStatus | ShotHistory, request: PackageExportRequest) -> Export:
        if isinstance(source, ShotHistory):
            assert source.current is not None and source.newest_job is not None, "the shot has had a job"
            job = source.newest_job.id
            jobs = tuple(take.id for take in reversed(source.current.takes) if take.status)
        else:
            job, jobs = source.job, (source.job,)
        async with self._projects.tracks(request.sound, request.timed_text) as (sounds, texts):
            self._check_room()
            task = ExportTask(
                _zip_name(source.name, f"_{request.standard}"),
                jobs,
                replace(request, job=job, timed_text=texts),  # the worker could take a name for a path
                tuple(map(str, sounds)),
                is_whole_shot=isinstance(source, ShotHistory),
            )
            return await self._start(ExportKind.PACKAGE, task)

    async def bake(self, request: BakeExportRequest, visitor: Visitor | None) -> Export:
        self._check_room()  # before any job is submitted
        with ExitStack() as planning:
            planning.enter_context(self._place_reserved())
            async with self._projects.baking(request, visitor) as bake:
                name, jobs = (
                    _zip_name(Path(bake.task.scene).stem, ".baked"),
                    tuple(job.hex() for job in bake.jobs),
                )
                task = ExportTask(name, jobs, bake=bake.task, frames=bake.frames)
                planning.close()
                return await self._start(ExportKind.BAKE, task, bake.notes, bake.files)

    @contextmanager
    def _place_reserved(self) -> Iterator[None]:
        self._planning += 1
        try:
            yield
        finally:
            self._planning -= 1

    def _check_room(self) -> None:
        exports = self.all()
        if sum(one.state is ExportState.RUNNING for one in exports) + self._planning >= MAX_RUNNING:
            raise TooManyExports(reason=f"{MAX_RUNNING} are running. Wait for one, or remove it")
        if len(exports) + self._planning >= MAX_EXPORTS:
            raise TooManyExports(reason=f"it already keeps {MAX_EXPORTS}. Remove one")

    async def _start(
        self, kind: ExportKind, task: ExportTask, notes: Sequence[str] = (), project: Path | None = None
    ) -> Export:
        """The export takes the folder `project` over."""
        key = secrets.token_hex(16)
        status = Export(key, kind, task.name, task.jobs, round(time.time() * 1000), notes=tuple(notes))
        entry = _Entry(status, self._folder / key)
        self._tasks.start_soon(self._keep, entry, task, project)
        self._entries[key] = entry
        await entry.answered.wait()
        if not entry.is_accepted:
            entry.scope.cancel()
            raise entry.error or UnknownExport()
        return entry.status

    # --- running --------------------------------------------------------------------------------------

    async def _keep(self, entry: _Entry, task: ExportTask, project: Path | None) -> None:
        try:
            with entry.scope:
                try:
                    size = await self._make(entry, task, project)
                    entry.status = replace(entry.status, state=ExportState.READY, message="", size=size)
                except MeshError as error:
                    entry.error = error
                    entry.status = replace(entry.status, state=ExportState.FAILED, message=str(error))
                    entry.answered.set()
                    await self._clear(entry)
                await trio.sleep(KEEP_SECONDS)
        finally:
            del self._entries[entry.status.id]
            entry.answered.set()
        await self._clear(entry)

    async def _make(self, entry: _Entry, task: ExportTask, project: Path | None) -> int:
        """Return the size of the finished file. Raises MeshError."""
        work = entry.folder / WORK

        async def take(report: ExportReport) -> None:
            notes = (*entry.status.notes, *(without_folder(note, str(work)) for note in report.notes))
            entry.status = replace(entry.status, message=report.message, notes=notes)
            entry.encoding, entry.is_accepted = report.encoding or entry.encoding, True
            entry.answered.set()

        try:
            work.mkdir(parents=True)
            if project is not None:
                await trio.to_thread.run_sync(files.replace, project, work / PROJECT)
            limit = _DiskLimit(entry, UNPACKED_FACTOR * self._node.config.web.max_upload)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(limit.watch, nursery.cancel_scope)
                try:
                    await run_worker(
                        self._node, task, entry.folder, take, lambda text: without_folder(text, str(work))
                    )
                except MeshError as refusal:
                    entry.error = refusal
                nursery.cancel_scope.cancel()
            await remove_folder(work)
            if error := entry.error or await limit.error():
                raise error
            entry.encoding = ""  # the worker has deleted it
            return (entry.folder / RESULT).stat().st_size
        except OSError as error:
            raise ExportFailed(name=task.name, reason=error.strerror or error) from error

    async def _clear(self, entry: _Entry) -> None:
        def delete_encoding() -> None:
            with suppress(MeshError), ApiClient.connect(self._node.paths) as client:
                client.delete_jobs(entry.encoding)

        if entry.encoding:  # no later request would use its frames
            await trio.to_thread.run_sync(
                delete_encoding, abandon_on_cancel=True, limiter=trio.CapacityLimiter(1)
            )
            entry.encoding = ""
        await remove_folder(entry.folder)

    # --- finished exports -----------------------------------------------------------------------------

    def all(self) -> tuple[Export, ...]:
        self._tasks.check()
        return tuple(one.status for one in reversed(self._entries.values()) if not one.scope.cancel_called)

    def status(self, key: str) -> Export:
        """Raises UnknownExport, as the other methods that take a key do."""
        return self._find(key).status

    def download(self, key: str) -> AsyncGenerator[bytes, None]:
        """Raises ExportNotReady, or the error with which the export has failed."""
        entry = self._find(key)
        if entry.status.state is not ExportState.READY:
            raise entry.error or ExportNotReady(name=entry.status.name)
        return file_chunks(entry.folder / RESULT)

    def discard(self, key: str) -> None:
        self._find(key).scope.cancel()

    def _find(self, key: str) -> _Entry:
        self._tasks.check()
        entry = self._entries.get(key)
        if entry is None or entry.scope.cancel_called:
            raise UnknownExport
        return entry


class _DiskLimit:
    """An export may grow as large as an unpacked upload, and leaves as much of the disk free as an upload does."""

    def __init__(self, entry: _Entry, max_bytes: int) -> None:
        self._entry, self._max_bytes = entry, max_bytes
        self._min_free = resources.disk_usage(entry.folder).free - room_in(entry.folder)

    async def watch(self, scope: trio.CancelScope) -> None:
        while not (error := await self.error()):  # noqa: ASYNC110 - no event reports a folder's size
            await trio.sleep(_DISK_POLL_SECONDS)
        self._entry.error = error
        scope.cancel()

    async def error(self) -> ExportFailed | None:
        reason = await trio.to_thread.run_sync(self._excess)
        return ExportFailed(name=self._entry.status.name, reason=reason) if reason else None

    def _excess(self) -> str:
        size = 0
        with suppress(OSError):  # a disk that fails also fails the worker
            if resources.disk_usage(self._entry.folder).free < self._min_free:
                return "the node's disk is nearly full. Remove other exports, or use another node"
        for parent, _, names in os.walk(self._entry.folder):
            for name in names:
                with suppress(OSError):  # the worker may have moved it
                    size += os.lstat(os.path.join(parent, name)).st_size
        if size <= self._max_bytes:
            return ""
        return (
            f"it needs more than {words.size(self._max_bytes)} on the node. Raise `max_upload` under [web] in mesh.toml, "
            f"or use `mesh {self._entry.status.kind}`"
        )


def _zip_name(stem: str, suffix: str) -> str:
    """Return a name that every system accepts. A package's folder gets it too."""
    safe = "".join(letter if letter.isalnum() or letter in "-_. " else "_" for letter in stem)
    return f"{safe.strip('. ') or 'job'}{suffix}.zip"
