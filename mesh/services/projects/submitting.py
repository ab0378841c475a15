"""Runs the planner for an upload. It plans in a thread of the node, and has each scene opened in a sandbox."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import trio

from mesh.api.bodies.plans import PlanSummary
from mesh.api.client import ApiClient
from mesh.api.errors import BadRequest, RefusedByNode
from mesh.config.web import WebPermission
from mesh.engines.contract import Plan
from mesh.engines.options import pack, unpack
from mesh.engines.registry import engine, engine_for
from mesh.engines.sandbox.launch import node_environment
from mesh.engines.scene_movie import MovieExport, SceneMovie
from mesh.errors import MeshError, Mistakes
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.whole import plan_and_submit
from mesh.jobs.spec.job_spec import JobSpec, is_built_in_config
from mesh.jobs.spec.keys import PathBase, Permission
from mesh.jobs.spec.options import FIELDS
from mesh.jobs.spec.permissions import permission_needs
from mesh.jobs.submission import JobWish, Prepared
from mesh.node.runtime import Node
from mesh.services.projects.errors import BadProject
from mesh.services.projects.tasks import checked_files, rebuilt, run_task, without_folder
from mesh.services.projects.worker import PlannedUpload, PlanTask, WorkerTask
from mesh.services.sound_check import check_sound_in_child
from mesh.services.web.permissions import check_job
from mesh.services.web.visitor import Visitor
from mesh.system import sandbox

_ON_THE_WEB = {
    Permission.WRITE: WebPermission.FOLDERS,
    Permission.SCRIPTS: WebPermission.SCRIPTS,
    Permission.TEMPLATE: WebPermission.COMMANDS,
}
"""What the node's owner can allow. An upload can have no other permission."""


class UploadSubmission:
    """`files` is the upload's folder, and `work` a folder beside it that the caller removes."""

    def __init__(
        self, node: Node, files: Path, work: Path, visitor: Visitor | None, workers: trio.CapacityLimiter
    ) -> None:
        self._node, self._files, self._visitor, self._workers = node, files, visitor, workers
        self._folders = (work / str(number) for number in count())
        self._environment = node_environment(node.paths, node.config.engines)

    async def run(self, spec: JobSpec, submitted_by: str, *, dry_run: bool) -> PlanSummary:
        """The spec's `files` are in the upload. Its other inputs start at the folder of the first of them."""
        try:
            spec = self._placed(spec)
            self._check_permissions(spec)
            # It waits for the node's own API, which needs trio's shared threads.
            plan = await trio.to_thread.run_sync(
                self._submit, spec, submitted_by, dry_run, limiter=trio.CapacityLimiter(1)
            )
        except MeshError as errors:
            mistakes = Mistakes()
            for error in errors.each:
                mistakes.add(self._for_the_uploader(error))
            mistakes.tell()
            raise
        notes = (replace(note, text=without_folder(note.text, str(self._files))) for note in plan.notes)
        return replace(plan, notes=tuple(notes))

    def _for_the_uploader(self, error: MeshError) -> MeshError:
        message = without_folder(str(error), str(self._files))
        if isinstance(error, RefusedByNode):
            return rebuilt(message, str(error.details["kind"]), error.exit_code)
        return error if message == str(error) else rebuilt(message, error.kind, error.exit_code)

    def _placed(self, spec: JobSpec) -> JobSpec:
        """Return the spec with paths of this machine. Raises BadRequest, BadProject, NoEngine and NoEngineFor."""
        if spec.folder or spec.wait_for_files:
            raise BadRequest(
                reason="an upload is complete, so it takes neither `folder` nor `wait_for_files`"
            )
        if (spec.deliver or spec.new_version) and spec.output is None:
            raise BadRequest(
                reason="`deliver` and `new_version` need `output`, an absolute path on the node's machine"
            )
        renderer = engine(spec.engine) if spec.engine else engine_for(Path(spec.files[0]))
        if renderer.internal:
            raise BadProject(name=spec.files[0], reason=f"the engine {renderer.name} renders no scenes")
        folder, inputs = (self._files / spec.files[0]).parent, dict[str, Any]()
        for name, key in FIELDS.items():
            path = getattr(spec, name)
            if key.path is not PathBase.CURRENT or path is None or is_built_in_config(name, path):
                continue
            if key.permission is not Permission.WRITE:
                inputs[name] = os.path.join(folder, path)
            elif not os.path.isabs(path) and not (name == "movie" and spec.keep_movie):
                raise BadRequest(reason=f"`{name}` must be an absolute path on the node's machine")
        return replace(
            spec, files=tuple(str(self._files / file) for file in spec.files), folder=str(folder), **inputs
        )

    def _check_permissions(self, spec: JobSpec) -> None:
        """Raises NotAllowedOnWeb, BadProject and BadOption."""
        renderer, name = (
            engine(spec.engine) if spec.engine else engine_for(spec.scenes[0]),
            spec.scenes[0].name,
        )
        for need in permission_needs(spec, renderer, self._files, "the upload"):
            if (
                need.permission is Permission.OUTSIDE
                and FIELDS.get(need.key, FIELDS["files"]).permission is Permission.WRITE
            ):
                continue  # results are never written into the upload
            if need.permission not in _ON_THE_WEB:
                raise BadProject(name=name, reason=f"an upload cannot {need.action}")
            if self._visitor is not None:
                self._visitor.require(_ON_THE_WEB[need.permission])
        if renderer.runs_programs and not (sandbox.confinement().whole or self._node.permission.answer):
            raise BadProject(
                name=name, reason="this node has no sandbox to open it in. Upload it to another node"
            )

    def _submit(self, spec: JobSpec, submitted_by: str, dry_run: bool) -> PlanSummary:
        with ApiClient.connect(self._node.paths) as client:
            caller = Caller(
                self._node.paths,
                lambda _spec: nullcontext(client),
                config=self._node.config,
                readable=self._files,
                is_dry_run=dry_run,
                prepare=lambda job: trio.from_thread.run(self._prepare, job),
                check_sound=partial(check_sound_in_child, self._environment),
            )
            return plan_and_submit(client, spec, caller, submitted_by)

    async def _prepare(self, job: JobWish) -> Prepared:
        renderer, wish, visitor = job.engine, job.wish, self._visitor
        scene, settings = wish.scene.relative_to(self._files).as_posix(), dict(wish.settings)
        may_read = visitor is None or WebPermission.FILES in visitor.allowed
        libraries = tuple(map(os.path.expanduser, filter(None, job.libraries))) if may_read else ()
        await trio.to_thread.run_sync(renderer.explore, settings, abandon_on_cancel=True)
        task = PlanTask(
            scene=scene,
            folder=str(wish.folder),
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
            libraries=libraries,
            progressive=job.terms.progressive,
        )
        async with self._workers:
            answer = await run_task(
                WorkerTask(str(self._files), plan=task), scene, next(self._folders), self._environment
            )
        if (planned := answer.planned) is None:
            raise BadProject(name=scene, reason="the process that opens it returned no plan")
        readable = (
            self._files.parent,
            *map(Path, libraries),
            *(Path(one) for build in task.builds for one in build.reads),
        )
        found = await trio.to_thread.run_sync(checked_files, planned.files, scene, readable)
        options = unpack(renderer.options, planned.options, renderer.name)
        if visitor is not None:
            check_job(renderer.name, options, job.terms, visitor)
        movie = MovieExport(partial(self._scene_movie, planned, scene, readable), planned.manual_note)
        plan: Plan[Any] = Plan(
            (),
            planned.frames,
            planned.picture,
            options,
            needs=planned.needs,
            beside=planned.beside,
            movie=movie,
        )
        terms = replace(job.terms, memory_bytes=max(job.terms.memory_bytes, planned.memory))
        # It has no `Source`, so the node never looks on its own disk for files that a renderer misses.
        return Prepared(planned.name, renderer, plan, found, planned.notes, terms)

    def _scene_movie(
        self, planned: PlannedUpload, scene: str, readable: Sequence[Path], _folder: Path
    ) -> SceneMovie | None:
        """Return what the sandbox has found, in which only the upload could be read. Raises its error, or BadProject."""
        if planned.movie_error is not None:
            raise rebuilt(planned.movie_error.error, planned.movie_error.kind, planned.movie_error.exit_code)
        if (movie := planned.movie) is None:
            return None
        sound = checked_files((("sound", movie.sound, 0),), scene, readable)[0].local if movie.sound else None
        return SceneMovie(Path(movie.name), movie.settings, sound, movie.notes)
