"""The node's end of `worker.py`. A scene may have taken that process over, so its answer is not trusted."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

import trio

from mesh.api.convert import from_json, to_json
from mesh.api.errors import RefusedByNode, from_node
from mesh.engines.sandbox.launch import launch
from mesh.engines.support.exit_status import describe_exit
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.scenes.pack import SceneFile
from mesh.services.projects.errors import BadProject
from mesh.services.projects.messages import ANSWER_FILE, TASK_FILE, RefusedPlan, WorkerAnswer, WorkerTask
from mesh.services.upload_paths import without_folder
from mesh.system.child import Child

TASK_SECONDS = 1800.0
_MAX_ANSWER = 256 << 20


async def run_task(
    task: WorkerTask,
    name: str,
    work: Path,
    environment: Mapping[str, str],
    hear_refused: Callable[[RefusedPlan], None] | None = None,
) -> WorkerAnswer:
    """`name` is the upload's, for messages. Raises the worker's errors, BadProject or OSError."""
    how = launch("mesh.services.projects.worker", work, environment)
    await trio.Path(work / TASK_FILE).write_text(json.dumps(to_json(task)), "ascii")
    with (
        Child(
            how.command,
            keep_input_open=True,
            stdout=subprocess.DEVNULL,
            stderr=None,
            env=how.environment,
            cwd=work,
        ) as child,
        trio.move_on_after(TASK_SECONDS) as limit,
    ):
        status = await child.exited()
    if limit.cancelled_caught:
        raise BadProject(name=name, reason=f"opening it took more than {TASK_SECONDS / 60:g} minutes")
    answer = await trio.to_thread.run_sync(_read_answer, work)
    if answer is None:
        reason = f"the process that opens it {describe_exit(status)}. The node's output may have details"
        raise BadProject(name=name, reason=reason)
    if answer.refused and hear_refused:
        hear_refused(answer.refused)
    mistakes = Mistakes()
    for refusal in answer.refusals:
        message = refusal.marked_text.cleaned(lambda text: without_folder(text, task.folder))
        mistakes.add(rebuilt(message, refusal.kind, refusal.exit_code))
    mistakes.tell()
    return answer


@contextmanager
def paths_in_upload(folder: Path) -> Iterator[None]:
    """Apply `without_folder` to the errors that leave the block."""
    try:
        yield
    except MeshError as errors:
        mistakes = Mistakes()
        for error in errors.each:
            message = error.marked_text.cleaned(
                lambda text: without_folder(without_folder(text, os.path.realpath(folder)), str(folder))
            )
            if isinstance(error, RefusedByNode):
                mistakes.add(rebuilt(message, str(error.details["kind"]), error.exit_code))
            else:
                mistakes.add(
                    error if message == str(error) else rebuilt(message, error.kind, error.exit_code)
                )
        mistakes.tell()
        raise


def checked_files(
    planned: Iterable[tuple[str, str, int]], name: str, folders: Iterable[Path]
) -> tuple[SceneFile, ...]:
    """The files that the node is to read. Raises BadProject unless all are regular files in `folders`."""
    places = [os.path.join(os.path.realpath(folder), "") for folder in folders]
    with suppress(ValueError):
        files = [SceneFile(inside, Path(os.path.realpath(path)), size) for inside, path, size in planned]
        if files and all(str(one.local).startswith(tuple(places)) and one.local.is_file() for one in files):
            return tuple(files)
    raise BadProject(name=name, reason="it asked for files outside the upload")


def _read_answer(work: Path) -> WorkerAnswer | None:
    file = work / ANSWER_FILE
    with suppress(OSError, ValueError, RecursionError):
        if file.is_file() and not file.is_symlink() and file.stat().st_size <= _MAX_ANSWER:
            return from_json(WorkerAnswer, json.loads(file.read_bytes()))
    return None


def rebuilt(message: str, kind: str, exit_code: int) -> RefusedByNode:
    error = from_node(message, kind, ExitCode.USAGE if exit_code == ExitCode.USAGE else ExitCode.REFUSED)
    error.kind = kind
    return error
