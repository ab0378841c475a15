"""What a stored request waits for. `mesh/services/requests/problems.py` makes a problem of it."""

from __future__ import annotations

from enum import StrEnum

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.requests import BlockerKind


class BlockerCause(StrEnum):
    """Refines a `BlockerKind` whose outlook or fixes depend on more than the kind."""

    PAUSED_JOB = "paused-job"
    BLOCKED_JOB = "blocked-job"
    FAILED_JOB = "failed-job"
    CANCELLED_JOB = "cancelled-job"
    DELETED_JOB = "deleted-job"
    ABSENT_DRIVE = "absent-drive"
    OTHER_DRIVE = "other-drive"
    SILENT_DRIVE = "silent-drive"
    """It is never stored, because the attempt is still running."""
    LETTER_CASE = "letter-case"
    """An awaited file exists under a name that differs only in letter case."""
    SCENE_TOO_LARGE = "scene-too-large"
    JOB_FILE = "job-file"
    """A watched job file must be saved again or put back."""
    OTHER_ERROR = "other-error"
    """The attempt at a watched job file has failed, although no file has yet to arrive."""


@dataclass(frozen=True, slots=True)
class Blocker:
    kind: BlockerKind
    message: str = ""
    """For people. It names the files or jobs. It is empty if the other fields say everything."""
    cause: BlockerCause | None = None
    name: str = ""
    """The name of the job, or the mount point of the drive, that is the cause."""
    job: JobId | None = None
    """The ID of that job."""
