"""Finds the stale files among those that --skip-existing keeps."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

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
