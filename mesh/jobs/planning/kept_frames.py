"""Finds stale files that a job leaves in place, and that could be taken for its results."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

from mesh.api.bodies.plans import NoteKind, PlanNote
from mesh.api.client import ApiClient
from mesh.api.errors import RefusedByNode
from mesh.jobs.planning.plan import PlannedJob
from mesh.jobs.results.ownership import Owners
from mesh.jobs.results.shortfall import obsolete_frames
from mesh.model.frames import frames_in_words


def kept_frame_notes(job: PlannedJob, client: ApiClient, owners: Owners) -> Iterator[PlanNote]:
    """Yield a note for each earlier job whose kept frames are outdated, or older than a rerender."""
    writers: dict[str, set[int]] = {}
    if kept := set(job.scene.frames).difference(job.frames):
        with suppress(OSError):
            writers = owners.of("", job.pattern, kept, strict=False).others
    for writer, frames in writers.items():
        try:
            status, rerenders = client.job(writer).status, client.results(writer, 0).rerenders
        except RefusedByNode:
            continue  # the job was deleted
        if stale := frames if status.outdated else obsolete_frames(job.pattern, frames, rerenders):
            reason = status.outdated or "they were written before a rerender"
            text = (
                f"--skip-existing keeps outdated files of {status.name} ({frames_in_words(stale)}): {reason}. "
                "Use --overwrite instead to replace them"
            )
            yield PlanNote(NoteKind.OUTPUT, text, job.name)


def bypassed_file_notes(job: PlannedJob) -> Iterator[PlanNote]:
    """Yield a note for each extra output that has files beside the scene, where the renderer alone would replace them."""
    local = replace(job.pattern, folder=job.scene.target.file.parent)
    for name in job.pattern.others if job.is_written else ():
        old, new = local.beside(name), job.pattern.beside(name)
        if any(map(old.exists, old.listed(job.frames))) and not (
            os.path.isdir(new.folder) and old.folder.samefile(new.folder)
        ):
            text = f"the old files {old} are not replaced. The new ones go to {new.folder}"
            yield PlanNote(NoteKind.OUTPUT, text, job.name)
