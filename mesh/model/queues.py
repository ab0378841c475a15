"""What a job's status reports about its queue."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class QueueStatus:
    """A job's place in its queue (docs/design/queues.md)."""

    place: int
    """1 for the first of the queue's jobs that can run now."""
    length: int
    waits: bool
    """Other jobs go first, and no machine is working on this one."""
    first: str
    """The ID of the queue's first job, which also tells queues apart."""
    seconds_left: float | None = None
    """The estimated time until this job ends. Null until a frame of the queue is done, and while no machine works on it."""
    queue_seconds_left: float | None = None
    """The same for the last job."""

    DERIVED_FIELDS = ("label",)

    @property
    def label(self) -> str:
        """Such as `queued, 3rd`. Empty unless the job waits."""
        suffix = (
            "th" if 10 < self.place % 100 < 14 else {1: "st", 2: "nd", 3: "rd"}.get(self.place % 10, "th")
        )
        return f"queued, {self.place}{suffix}" if self.waits else ""
