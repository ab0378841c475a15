"""The child process that opens uploads: `python -m mesh.services.projects.worker`.

It reads a `WorkerTask` from its working folder, and writes a `WorkerAnswer` there. A scene is opened only inside the
sandbox of a renderer, in which it can read nothing but its upload.
"""

from __future__ import annotations

import json
import os
from dataclasses import dataclass, replace
from pathlib import Path

from mesh.api.bodies.core import Refusal
from mesh.api.convert import Json, from_json, to_json
from mesh.api.terms import JobTerms
from mesh.engines.contract import Build, Wish
from mesh.engines.options import pack, unpack
from mesh.engines.registry import engine
from mesh.engines.sandbox.launch import enter_sandbox
from mesh.engines.scene_movie import MovieExport
from mesh.errors import MeshError
from mesh.media.settings import MovieSettings
from mesh.model.look import Look
from mesh.model.progressive import Progressive
from mesh.model.traits import Picture
from mesh.services.projects.archives import extract
from mesh.services.projects.errors import BadArchive, NoRoomForUpload, NotInUpload
from mesh.system import resources

TASK_FILE, ANSWER_FILE = "task.json", "answer.json"
_UNPACKING_MEMORY = 1 << 30


@dataclass(frozen=True, slots=True)
class UnpackTask:
    archive: str
    max_bytes: int


@dataclass(frozen=True, slots=True)
class PlanTask:
    scene: str
    folder: str
    name: str
    engine: str
    options: bytes
    frames: tuple[int, ...] | None
    size: tuple[int, int] | None
    allow_missing: bool
    name_after_scene: bool
    extra: tuple[str, ...]
    look: Look
    settings: dict[str, Json]
    builds: tuple[Build, ...]
    libraries: tuple[str, ...]
    progressive: Progressive | None = None


@dataclass(frozen=True, slots=True)
class WorkerTask:
    folder: str
    """The folder of the project's files."""
    unpack: UnpackTask | None = None
    plan: PlanTask | None = None


@dataclass(frozen=True, slots=True)
class UploadMovie:
    """See `SceneMovie`."""

    name: str
    settings: MovieSettings
    sound: str
    notes: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class PlannedUpload:
    name: str
    files: tuple[tuple[str, str, int], ...]
    """The name in the scene, the path and the size of each file. The scene file is first."""
    frames: tuple[int, ...]
    picture: Picture
    options: bytes
    needs: tuple[str, ...]
    memory: int
    notes: tuple[str, ...]
    beside: tuple[str, ...] = ()
    manual_note: str = ""
    movie: UploadMovie | None = None
    movie_error: Refusal | None = None


@dataclass(frozen=True, slots=True)
class WorkerAnswer:
    planned: PlannedUpload | None = None
    refusals: tuple[Refusal, ...] = ()


def _unpack(task: UnpackTask, folder: Path) -> None:
    resources.limit_memory(_UNPACKING_MEMORY)
    try:
        extract(Path(task.archive), folder, task.max_bytes)
    except MemoryError as error:
        raise BadArchive(reason="it needs too much memory. Create the zip again with Deflate") from error
    except OSError as error:
        raise NoRoomForUpload(reason=error.strerror) from error


def _plan(task: PlanTask, folder: Path) -> PlannedUpload:
    installed = (place for build in task.builds for place in build.reads)
    enter_sandbox(task.engine, (str(folder), *task.libraries, *installed), gpu=False)
    # Imported only now, because a process that has started a thread cannot be confined.
    from mesh.jobs.submission import JobWish, prepare

    renderer, scene = engine(task.engine), folder / task.scene
    options = unpack(renderer.options, task.options, task.engine)
    wish = Wish(
        scene,
        options,
        task.frames,
        task.size,
        Path(task.folder),
        task.allow_missing,
        task.settings,
        builds=task.builds,
        name_after_scene=task.name_after_scene,
    )
    terms = JobTerms(progressive=task.progressive)
    prepared = prepare(
        JobWish(
            renderer,
            wish,
            task.name,
            terms,
            libraries=task.libraries,
            extra=task.extra,
            confined_to=folder,
            look=task.look,
        )
    )
    plan = prepared.plan
    planned = PlannedUpload(
        name=prepared.name,
        files=tuple((file.tree_path, str(file.local), file.size) for file in prepared.files),
        frames=plan.frames,
        picture=plan.picture,
        options=pack(plan.options),
        needs=plan.needs,
        memory=prepared.terms.memory_bytes,
        notes=prepared.warnings,
        beside=plan.beside,
    )
    return planned if plan.movie is None else _with_movie(planned, plan.movie)


def _with_movie(planned: PlannedUpload, export: MovieExport) -> PlannedUpload:
    folder = Path("movie").absolute()
    folder.mkdir()
    try:
        found = export.movie(folder) if export.movie else None
    except MeshError as error:  # the frames are rendered all the same
        return replace(planned, movie_error=_refusal(error))
    movie = (
        UploadMovie(found.output.name, found.settings, str(found.sound or ""), found.notes) if found else None
    )
    return replace(planned, manual_note=export.manual_note, movie=movie)


def _refusal(error: MeshError) -> Refusal:
    if error.kind == "OutsideFolder":
        error = NotInUpload(**error.details)
    return Refusal(str(error), error.kind, error.exit_code)


def main() -> None:
    resources.die_first()
    task = from_json(WorkerTask, json.loads(Path(TASK_FILE).read_bytes()))
    try:
        if task.unpack is not None:
            _unpack(task.unpack, Path(task.folder))
        answer = WorkerAnswer(None if task.plan is None else _plan(task.plan, Path(task.folder)))
    except MeshError as error:
        answer = WorkerAnswer(refusals=tuple(map(_refusal, error.each)))
    Path(ANSWER_FILE).write_text(json.dumps(to_json(answer)), "ascii")
    os._exit(0)  # a normal exit would delete the temporary files of the plan before the node has read them


if __name__ == "__main__":
    main()
