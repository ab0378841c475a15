"""What is stored of jobs that wait for their files."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from mesh.api.bodies.core import PendingRequest
from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.status import JobState
from mesh.services.shelf import Shelf


@dataclass(frozen=True, slots=True)
class PendingRecord:
    """What is on disk of one. It waits while it has not ended; once `started`, it is that job."""

    job: JobId
    submitted_ms: int
    request: PendingRequest
    started: JobId | None = None
    ended_ms: int = 0
    submitted: JobId | None = None
    """The job that it becomes, while that job's movie is being submitted."""
    outcome: ShotPlan | None = None
    """For an update, what it has done so far."""
    awaited: tuple[str, ...] = ()
    """Those of its jobs that others wait for. A job that was cancelled before only writes the frames that it has."""

    @property
    def is_update(self) -> bool:
        return bool(self.request.spec and self.request.spec.get("update"))

    @property
    def has_failed(self) -> bool:
        return self.outcome is not None and self.outcome.action is UpdateAction.FAILED

    @property
    def state(self) -> JobState:
        """As long as it has not become a job."""
        if self.has_failed:
            return JobState.FAILED
        return JobState.CANCELLED if self.ended_ms else JobState.WAITING

    @property
    def is_carried_out(self) -> bool:
        """Whether it is an update that has submitted its jobs, or needed none."""
        return self.outcome is not None and not (self.outcome.deferred or self.has_failed)


class PendingShelf(Shelf[PendingRecord]):
    def __init__(self, folder: Path, warn: Callable[[str], None]) -> None:
        """`warn` gets a message for each job that is lost."""
        super().__init__(
            PendingRecord, folder, warn, "a job that was waiting for its files is lost; submit it again"
        )
