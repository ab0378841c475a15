"""Finds the cause behind an error that makes a request wait, so that every route gives it the same problem."""

from __future__ import annotations

from mesh.errors import MeshError, NotMounted, OtherDrive
from mesh.jobs.files.sending import can_never_fit
from mesh.model.blockers import Blocker, BlockerCause
from mesh.model.requests import BlockerKind


def known_blocker(error: MeshError, kind: BlockerKind) -> Blocker | None:
    """Return None if only the error's message can say what is wrong."""
    if can_never_fit(error):
        return Blocker(BlockerKind.DISK_SPACE, str(error).rstrip("."), BlockerCause.SCENE_TOO_LARGE)
    first = error.each[0].cause or error.each[0]
    return drive_blocker(first, kind) if isinstance(first, NotMounted) else None


def drive_blocker(error: NotMounted, kind: BlockerKind = BlockerKind.FILES) -> Blocker:
    cause = BlockerCause.OTHER_DRIVE if isinstance(error, OtherDrive) else BlockerCause.ABSENT_DRIVE
    return Blocker(kind, cause=cause, name=error.mount)
