"""Fetches the caches of finished bake jobs, and attaches them to a copy of the scene."""

from __future__ import annotations

import secrets
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from mesh.api.client import ApiClient
from mesh.engines.bakes import BAKE_PICTURE, CACHE_FILE
from mesh.engines.payloads.inputs import StoredFrame
from mesh.errors import MeshError
from mesh.jobs.kinds.bake.submitting import baking_of
from mesh.jobs.results.reader import ResultReader
from mesh.jobs.submission import Prepared
from mesh.model.ids import JobId
from mesh.model.problems.actions import job_command
from mesh.system import files
from mesh.system.staging import staging_folder


class BakeUnusable(MeshError):
    """{reason} Bake it again with `{command}`, then repeat this command."""

    kind = "BakeUnusable"


def fetch_caches(client: ApiClient, prepared: Prepared, jobs: Sequence[JobId], folder: Path) -> None:
    """Write the cache files of the jobs that `submit_bake` returned to a folder. Raises BakeUnusable and OSError."""
    baking = baking_of(prepared)
    folder.mkdir(parents=True, exist_ok=True)
    for job, planned in zip(jobs, baking.jobs, strict=True):
        with staging_folder(folder) as work:
            try:
                baking.unpack(planned, frame_files(client, job, planned.frames, work), folder)
            except MeshError as error:
                if error.kind != "BadCache":
                    raise
                command = job_command("rerender", job, "--frames", "all")
                raise BakeUnusable(reason=error, command=command) from error


def write_baked_scene(
    client: ApiClient, prepared: Prepared, jobs: Sequence[JobId], output: Path, scene: Path | None = None
) -> None:
    """Save the scene, or another version of it, as `output` with the caches beside it. Raises as `fetch_caches` does."""
    with staging_folder(output.parent, ".mesh-bake-") as caches:
        fetch_caches(client, prepared, jobs, caches)
        baking_of(prepared).attach(caches, scene or prepared.files[0].local, output)


@contextmanager
def as_submitted(client: ApiClient, prepared: Prepared, job: JobId) -> Iterator[Path]:
    """Yield a temporary copy of the scene file that a job has. It is beside the original, so that relative paths work."""
    plan, original = client.plan(job.hex()), prepared.files[0].local
    blob = next(file.blob for file in plan.files if file.path == plan.entry)
    copy = original.with_name(f".mesh-bake-{secrets.token_hex(8)}{original.suffix}")
    try:
        copy.touch(files.PRIVATE_FILE, exist_ok=False)
        with copy.open("wb") as stream:  # on Windows, Blender can open it only once it is closed
            stream.writelines(client.get_blob(blob, job.hex()))
        yield copy
    finally:
        files.remove(copy)


def frame_files(client: ApiClient, job: JobId, frames: Sequence[int], work: Path) -> Iterator[Path]:
    """Yield each frame's file, which is deleted when the next one is requested, unless the caller has moved it."""
    (work / "work").mkdir()
    results = ResultReader(client, job.hex(), frames)
    for frame, payload in zip(frames, results.in_order(frames, work), strict=True):
        file = StoredFrame(job, BAKE_PICTURE, frame, [payload]).file(CACHE_FILE)
        yield file
        files.remove(file)
