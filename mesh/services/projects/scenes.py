"""Has the scenes and archives of an upload opened in a sandbox, and checks what comes back."""

from __future__ import annotations

import os
import secrets
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import trio

from mesh.api.convert import to_json
from mesh.blocks.split import VOLUMES_FILE
from mesh.config.web import WebPermission
from mesh.engines.bakes import BakeJob
from mesh.engines.contract import Plan, SceneContents
from mesh.engines.file_map import MAP_FILE
from mesh.engines.options import pack, unpack
from mesh.engines.scene_movie import MovieExport, SceneMovie
from mesh.jobs.kinds.movie.submitting import written_file
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.submission import JobWish, Prepared
from mesh.services.projects.errors import BadProject
from mesh.services.projects.messages import PlannedUpload, PlanTask, RefusedPlan, WorkerTask
from mesh.services.projects.tasks import checked_files, rebuilt, run_task
from mesh.services.web.permissions import check_job
from mesh.services.web.visitor import Visitor

_UPLOAD_MARK = ".mesh-upload"


class SandboxedScenes:
    """`files` is the upload's folder, and `work` a folder beside it that the caller removes."""

    def __init__(
        self,
        files: Path,
        work: Path,
        visitor: Visitor | None,
        workers: trio.CapacityLimiter,
        environment: Mapping[str, str],
    ) -> None:
        self._files, self._work, self._visitor = files, work, visitor
        self._workers, self._environment = workers, environment
        self._folders = (work / str(number) for number in count())
        self._archived: PlannedUpload | None = None

    async def open_archive(self, spec: JobSpec, max_bytes: int) -> str:
        """Plan the archive that is the spec's only file, and return its engine. `prepare` then returns that job."""
        task = WorkerTask(str(self._files), archived=to_json(spec), max_bytes=max_bytes)
        self._archived = await self._plan(task, spec.scenes[0].name)
        return self._archived.engine

    async def prepare(self, job: JobWish) -> Prepared:
        """Stands in for `mesh.jobs.submission.prepare`."""
        if self._archived is not None:
            return await self._archived_job(job, self._archived)
        task = await self._task(job)

        def hear(plan: RefusedPlan) -> None:
            if job.hear_plan:
                options = unpack(job.engine.options, plan.options, job.engine.name)
                job.hear_plan(Plan((), plan.frames, plan.picture, options, needs=plan.needs))

        planned = await self._plan(WorkerTask(str(self._files), plan=task), task.scene, hear)
        return await self._checked(job, planned, _installed(task))

    async def outline(self, job: JobWish) -> tuple[SceneContents, ...]:
        """Stands in for `mesh.jobs.submission.outline`."""
        plan = await self._task(job)
        task = WorkerTask(str(self._files), plan=plan, outlines=True)
        async with self._workers:
            return (await run_task(task, plan.scene, next(self._folders), self._environment)).outline

    async def prepare_bake(self, job: JobWish) -> tuple[PlanTask, Prepared, tuple[BakeJob, ...]]:
        task = replace(await self._task(job), to_bake=True)
        planned = await self._plan(WorkerTask(str(self._files), plan=task), task.scene)
        bakes = tuple(
            BakeJob(self._options(job, one.options), one.frames, one.needs, subject=one.subject)
            for one in planned.bakes
        )
        return task, await self._checked(job, planned, _installed(task)), bakes

    async def _task(self, job: JobWish) -> PlanTask:
        renderer, wish, settings = job.engine, job.wish, dict(job.wish.settings)
        may_read = self._visitor is None or WebPermission.FILES in self._visitor.allowed
        await trio.to_thread.run_sync(renderer.explore, settings, abandon_on_cancel=True)
        return PlanTask(
            scene=wish.scene.relative_to(self._files).as_posix(),
            folder=wish.folder.relative_to(self._files).as_posix(),
            name=job.name,
            engine=renderer.name,
            options=pack(wish.options),
            frames=wish.frames,
            size=wish.size,
            allow_missing=wish.allow_missing,
            name_after_scene=wish.name_after_scene,
            extra=job.extra,
            look=job.terms.destination.look if job.terms.destination else job.look,
            settings=settings,
            builds=await trio.to_thread.run_sync(renderer.builds, settings),
            libraries=tuple(map(os.path.expanduser, filter(None, job.libraries))) if may_read else (),
            progressive=job.terms.progressive,
            percent=job.percent,
        )

    async def _plan(
        self, task: WorkerTask, name: str, hear_refused: Callable[[RefusedPlan], None] | None = None
    ) -> PlannedUpload:
        async with self._workers:
            answer = await run_task(task, name, next(self._folders), self._environment, hear_refused)
        if answer.planned is None:
            raise BadProject(name=name, reason="the process that opens it returned no plan")
        return answer.planned

    async def _archived_job(self, job: JobWish, planned: PlannedUpload) -> Prepared:
        terms = replace(
            job.terms,
            source=planned.source,
            progressive=planned.progressive,
            mix_builds=planned.mix_builds,
            **planned.controls.limits(),
        )
        prepared = await self._checked(replace(job, terms=terms), planned, ())
        files = tuple(file for file in prepared.files if file.tree_path != _UPLOAD_MARK)
        if not any(file.tree_path == MAP_FILE for file in files):
            return prepared
        # The node uploads missing files from its disk for a tree that its owner has submitted, so this must be another.
        mark = await trio.to_thread.run_sync(written_file, self._work, _UPLOAD_MARK, secrets.token_bytes(16))
        return replace(prepared, files=(*files, mark))

    async def _checked(self, job: JobWish, planned: PlannedUpload, installed: Sequence[Path]) -> Prepared:
        scene, readable = job.wish.scene.relative_to(self._files).as_posix(), (self._files.parent, *installed)
        found = await trio.to_thread.run_sync(checked_files, planned.files, scene, readable)
        if self._visitor is not None and any(file.tree_path == VOLUMES_FILE for file in found):
            self._visitor.require(WebPermission.FILES)  # it makes nodes read the paths that it lists
        plan: Plan[Any] = Plan(
            (),
            planned.frames,
            planned.picture,
            self._options(job, planned.options),
            needs=planned.needs,
            beside=planned.beside,
            movie=movie_export(planned, scene, readable),
        )
        terms = replace(job.terms, memory_bytes=max(job.terms.memory_bytes, planned.memory))
        # It has no `Source`, so the node never looks on its own disk for files that a renderer misses.
        return Prepared(planned.name, job.engine, plan, found, planned.notes, terms)

    def _options(self, job: JobWish, packed: bytes) -> Any:
        options = unpack(job.engine.options, packed, job.engine.name)
        if self._visitor is not None:
            check_job(job.engine.name, options, job.terms, self._visitor)
        return options


def _installed(task: PlanTask) -> tuple[Path, ...]:
    """Return the folders outside the upload whose files a scene may use."""
    return tuple(map(Path, (*task.libraries, *(one for build in task.builds for one in build.reads))))


def movie_export(planned: PlannedUpload, scene: str, readable: Sequence[Path]) -> MovieExport:
    """A scene whose output is no movie needs no encoder."""
    is_movie = planned.movie is not None or planned.movie_error is not None
    return MovieExport(
        partial(_scene_movie, planned, scene, readable) if is_movie else None, planned.manual_note
    )


def _scene_movie(
    planned: PlannedUpload, scene: str, readable: Sequence[Path], _folder: Path
) -> SceneMovie | None:
    """Return what the sandbox has found, in which only the upload could be read. Raises its error, or BadProject."""
    if planned.movie_error is not None:
        raise rebuilt(
            planned.movie_error.marked_text, planned.movie_error.kind, planned.movie_error.exit_code
        )
    if (movie := planned.movie) is None:
        return None
    sound = checked_files((("sound", movie.sound, 0),), scene, readable)[0].local if movie.sound else None
    others = tuple(map(Path, movie.other_names))
    return SceneMovie(Path(movie.name), movie.settings, sound, movie.notes, other_outputs=others)
