"""A job's verdict: the one word that every view shows, and the only source of a check mark."""

from __future__ import annotations

from enum import StrEnum
from typing import Protocol

from mesh.model.delivery import UNDER_WAY, DeliveryState


class Verdict(StrEnum):
    WAITING = "waiting"
    RUNNING = "running"
    PAUSED = "paused"
    FAILED = "failed"
    CANCELLED = "cancelled"
    """These five are the job's state. That of a movie covers its segments too."""
    RENDERED = "rendered"
    """It is done, but not every frame is known to be written, and no node is going to write more."""
    WRITING = "writing"
    HELD = "held"
    CURRENT = "current"
    """Every frame is written, and the farm has replaced neither those files nor any that they were made from."""
    OUTDATED = "outdated"
    REPLACED = "replaced"
    RESUBMITTED = "resubmitted"

    @property
    def word(self) -> str:
        """For people. "Current" would suggest that the scene was compared, and no verdict knows that."""
        return "delivered" if self is Verdict.CURRENT else self.value


class Doubt(StrEnum):
    """Why the submitting machine cannot vouch for the files that a job has written."""

    PLACE_UNKNOWN = "place-unknown"
    CHANGED_WHILE_OFF = "changed-while-off"


_DOUBTS = {
    Doubt.PLACE_UNKNOWN: "the submitting machine no longer knows where it has written the files, so they may have been replaced",
    Doubt.CHANGED_WHILE_OFF: "its files were changed while the submitting node was off, and may be from a newer job",
}


class VerdictFacts(Protocol):
    """The fields of `JobStatus` that decide."""

    @property
    def delivery(self) -> DeliveryState: ...
    @property
    def delivery_waiting(self) -> str: ...
    @property
    def successor(self) -> str: ...
    @property
    def outdated(self) -> str: ...
    @property
    def overwritten(self) -> str: ...
    @property
    def lost_files(self) -> bool: ...
    @property
    def doubt(self) -> Doubt | None: ...


_OF_DELIVERY = {
    DeliveryState.DELIVERED: Verdict.CURRENT,
    DeliveryState.PENDING: Verdict.WRITING,
    DeliveryState.HELD: Verdict.HELD,
}


def judge(state: str, job: VerdictFacts) -> tuple[Verdict, str]:
    """Return the verdict, and its reason if the word alone does not explain it. `state` is a `JobState`."""
    has_lost = bool(job.lost_files or job.overwritten) and job.delivery not in UNDER_WAY
    if state == "done" and job.successor:
        return Verdict.RESUBMITTED, "a resubmission has taken its place"
    if state != "cancelled" and (has_lost or job.delivery is DeliveryState.REPLACED):
        return Verdict.REPLACED, "another job has taken over its files"
    if state != "done":
        return Verdict(state), job.outdated if state != "cancelled" else ""
    if job.outdated:
        return Verdict.OUTDATED, job.outdated
    if job.doubt and job.delivery is DeliveryState.DELIVERED:
        return Verdict.RENDERED, _DOUBTS[job.doubt]
    return _OF_DELIVERY.get(job.delivery, Verdict.RENDERED), job.delivery_waiting
