"""Decides which jobs and machines need attention. The rules are those of the web page (`mesh/web/js/attention.js`),
except that flagged frames are only a hint here."""

from __future__ import annotations

from enum import IntEnum

from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import UNDER_WAY
from mesh.model.requests import BlockerKind, RequestState
from mesh.model.status import ENDED, NO_DISK_SPACE, JobState, JobStatus, NodeState, NodeStatus
from mesh.model.verdict import Verdict
from mesh.model.words import plural
from mesh.ui.status_view import job_reason, still_note

_RECENT_SECONDS = 3 * 24 * 3600
"""How long the problems of a job count after it has ended."""
_OBSOLETE = (Verdict.CANCELLED, Verdict.REPLACED, Verdict.RESUBMITTED)
_PLANNED_WAITS = (None, BlockerKind.JOBS, BlockerKind.EARLIER_REQUEST)


class Urgency(IntEnum):
    """Lists are sorted in this order."""

    ERROR = 0
    WARNING = 1
    ACTIVE = 2
    WAITING = 3
    HINT = 4
    """A job that has ended with flagged frames."""
    ENDED = 5

    @property
    def is_trouble(self) -> bool:
        return self <= Urgency.WARNING


_STYLES = {Urgency.ERROR: "red", Urgency.WARNING: "yellow", Urgency.HINT: "yellow"}


@dataclass(frozen=True, slots=True)
class Explanation:
    text: str
    urgency: Urgency = Urgency.ACTIVE
    label: str = ""
    """A word or two for the row, such as `3 flagged`. Every explanation of trouble has one."""

    @property
    def style(self) -> str:
        return _STYLES.get(self.urgency, "")


def explain_job(job: JobStatus, now: float) -> tuple[Explanation, ...]:
    """Return what the job's row does not show, the most urgent first. `now` is a Unix time."""
    is_old = _has_ended(job) and now - (job.ended_ms or job.submitted_ms) / 1000 > _RECENT_SECONDS
    if is_old or job.verdict in _OBSOLETE:
        return ()
    looks = "looks" if job.frames_flagged == 1 else "look"
    flagged = (
        f"{job.name}: {plural(job.frames_flagged, 'frame')} {looks} wrong." if job.frames_flagged else ""
    )
    obstacle = _obstacle(job, now)
    found = (
        _failure(job),
        Explanation(job_reason(job), Urgency.WARNING if obstacle else Urgency.ACTIVE, obstacle),
        Explanation(flagged, Urgency.HINT, f"{job.frames_flagged} flagged"),
        Explanation(still_note(job)),
    )
    return tuple(explanation for explanation in found if explanation.text)


def job_urgency(job: JobStatus, explanations: tuple[Explanation, ...]) -> Urgency:
    if explanations and explanations[0].urgency.is_trouble:
        return explanations[0].urgency
    if _has_ended(job):
        has_hint = any(explanation.urgency is Urgency.HINT for explanation in explanations)
        return Urgency.HINT if has_hint else Urgency.ENDED
    return Urgency.WAITING if job.state in (JobState.WAITING, JobState.PAUSED) else Urgency.ACTIVE


def _has_ended(job: JobStatus) -> bool:
    return job.state in ENDED and (job.state is not JobState.DONE or job.delivery not in UNDER_WAY)


def _failure(job: JobStatus) -> Explanation:
    if job.request_state is RequestState.FAILED:
        return Explanation(f"{job.name} was refused: {' '.join(job.failures)}", Urgency.ERROR, "refused")
    if job.frames_failed:
        text = "; ".join((f"{job.name}: {plural(job.frames_failed, 'frame')} failed", *job.failures[:1]))
        return Explanation(text, Urgency.ERROR, failed_label(job))
    if job.state is JobState.FAILED:
        return Explanation("; ".join((f"{job.name} has failed", *job.failures[:1])), Urgency.ERROR, "failed")
    return Explanation("")


def failed_label(job: JobStatus) -> str:
    return f"{job.frames_failed} failed" if job.frames_failed else ""


def _obstacle(job: JobStatus, now: float) -> str:
    """Return the label for what the job needs help with, or an empty string."""
    is_planned = (
        job.awaits_turn
        or job.state is JobState.PAUSED
        or bool(job.after)
        or job.start_ms > now * 1000
        or (job.request_state is not None and job.blocker in _PLANNED_WAITS)
    )
    if job.waiting and job.scouting is not None and job.scouting.finished:
        return "needs review"
    if job.waiting and not is_planned:
        return "stuck"
    if job.delivery_waiting:
        return "not delivered"
    if job.verdict is Verdict.OUTDATED:
        return "outdated"
    fixes = job.machines.fixes if job.machines else ()
    return "needs software" if any(fix.action in ("install", "switch", "mix") for fix in fixes) else ""


def explain_machine(node: NodeStatus) -> tuple[Explanation, ...]:
    found = [Explanation(f"{ban}.", Urgency.ERROR, "banned") for ban in node.distrusted]
    if node.key_trouble:
        found.append(Explanation(f"{node.key_trouble}.", Urgency.WARNING, "keys"))
    if node.preparing == NO_DISK_SPACE:
        found.append(Explanation(f"{node.name} has {NO_DISK_SPACE}.", Urgency.WARNING, "disk full"))
    return tuple(found)


def is_answering(node: NodeStatus) -> bool:
    return node.state is NodeState.ALIVE and not node.out_of_reach


def machine_urgency(node: NodeStatus) -> Urgency:
    if node.state is NodeState.LEFT:
        return Urgency.ENDED
    if node.distrusted or (node.state is NodeState.DEAD and not node.offline):
        return Urgency.ERROR
    if not is_answering(node) or explain_machine(node):
        return Urgency.WARNING
    return Urgency.ACTIVE
