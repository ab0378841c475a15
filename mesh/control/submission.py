"""The released names for submitting a job in steps. `mesh/jobs/submission.py` implements and documents them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from mesh.api.bodies.core import SubmitReceipt
from mesh.control.client import Client
from mesh.control.legacy.wishes import COMPUTED_SKY, Wish, accepts_wish, extra_files
from mesh.engines.contract import Engine
from mesh.jobs import submission
from mesh.jobs.files.sending import Progress
from mesh.jobs.submission import (
    BadJobName,
    JobWish,
    NoSceneFile,
    Prepared,
    SceneIsFolder,
    choose_build,
    engine_of,
    names_of,
    picture_for,
    submitter,
)
from mesh.model.status import MeshStatus
from mesh.scenes.errors import NoEnvironmentFile

__all__ = [
    "COMPUTED_SKY",
    "BadJobName",
    "JobWish",
    "NoEnvironmentFile",
    "NoSceneFile",
    "Prepared",
    "SceneIsFolder",
    "Wish",
    "choose_build",
    "engine_of",
    "extra_files",
    "find_build",
    "job_name",
    "names_of",
    "picture_for",
    "prepare",
    "submit",
    "submit_when_complete",
    "submitter",
]

prepare = accepts_wish(submission.prepare)
job_name = accepts_wish(submission.job_name)


def find_build(
    engine: Engine[Any], options: Any, needs: Sequence[str], client: Client
) -> tuple[str, MeshStatus]:
    return submission.find_build(engine, options, needs, client)[0], client.status()


def submit(
    client: Client,
    prepared: Prepared,
    sent: Callable[[int], None] = lambda _bytes: None,
    submits: Callable[[], None] = lambda: None,
    warn: Callable[[str], None] = lambda _warning: None,
    progress: Progress = lambda _transfer: None,
) -> SubmitReceipt:
    return submission.submit(client, prepared, sent, submits, warn, progress)


@accepts_wish
def submit_when_complete(client: Client, job: JobWish) -> SubmitReceipt:
    # Programs rely on the default of frame 1 for engines with `knows_frames`.
    if job.wish.frames is None and not job.engine.knows_frames and job.engine.reads_frames(job.wish):
        raise submission.FramesUnknown(scene=job.wish.scene.name)
    return client.submit_pending(submission.pending_request(job))
