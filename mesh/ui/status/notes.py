"""The notes of a job or a machine, and the place in its list that follows from its problems."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from enum import IntEnum

from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import UNDER_WAY
from mesh.model.problems.fix import Fix
from mesh.model.problems.problem import Problem, Topic
from mesh.model.status import ENDED, JobState, JobStatus, NodeState, NodeStatus
from mesh.ui.problems import Notice, failure_notices, machine_notices, notice_of, problems_beside_row
from mesh.ui.status_view import job_note, still_note

_RECENT_SECONDS = 3 * 24 * 3600
"""How long a job stays among the first for its problems after it has ended. Its own screen always shows them."""


class Urgency(IntEnum):
    """Lists are sorted in this order."""

    ERROR = 0
    WARNING = 1
    ACTIVE = 2
    WAITING = 3
    ENDED = 4

    @property
    def is_trouble(self) -> bool:
        return self <= Urgency.WARNING


_STYLES = {Urgency.ERROR: "red", Urgency.WARNING: "yellow"}
_URGENCIES = {style: urgency for urgency, style in _STYLES.items()}


@dataclass(frozen=True, slots=True)
class Explanation:
    text: str
    urgency: Urgency = Urgency.ACTIVE
    label: str = ""
    """A few words for the row, such as `3 frames failed`. Every explanation of trouble has one."""
    fixes: tuple[Fix, ...] = ()

    @property
    def style(self) -> str:
        return _STYLES.get(self.urgency, "")


def explanation_of(notice: Notice) -> Explanation:
    return Explanation(notice.text, _URGENCIES.get(notice.style, Urgency.ACTIVE), notice.label, notice.fixes)


def explain_job(job: JobStatus, now: float) -> tuple[Explanation, ...]:
    """Return what the job's row does not show, the most urgent first. `now` is a Unix time."""
    if _has_ended(job) and now - (job.ended_ms or job.submitted_ms) / 1000 > _RECENT_SECONDS:
        return ()
    problems = problems_beside_row(job)
    notices = [*failure_notices(job, job.name), *(notice_of(problem, job.name) for problem in problems)]
    if job.state is JobState.FAILED and not job.successor and not notices:
        notices.append(Notice(f"{job.name} has failed.", "red", label="failed"))
    about_frames = next((place for place, found in enumerate(problems) if found.topic == Topic.FRAMES), None)
    if about_frames is not None and job.frames_failed and job.failures:
        notice = notices[about_frames]
        cause = "" if problems[about_frames].facts.get("error") else f"; {job.failures[0]}"
        notices[about_frames] = replace(notice, text=notice.text + cause, style="red")
    notices += map(Notice, filter(None, (job_note(job), still_note(job))))
    return tuple(sorted(map(explanation_of, notices), key=lambda explanation: explanation.urgency))


def job_urgency(job: JobStatus, explanations: Sequence[Explanation]) -> Urgency:
    if explanations and explanations[0].urgency.is_trouble:
        return explanations[0].urgency
    if _has_ended(job):
        return Urgency.ENDED
    return Urgency.WAITING if job.state in (JobState.WAITING, JobState.PAUSED) else Urgency.ACTIVE


def _has_ended(job: JobStatus) -> bool:
    return job.state in ENDED and (job.state is not JobState.DONE or job.delivery not in UNDER_WAY)


def explain_machine(node: NodeStatus, problems: Sequence[Problem]) -> tuple[Explanation, ...]:
    return tuple(map(explanation_of, machine_notices(node, problems)))


def is_answering(node: NodeStatus) -> bool:
    return node.state is NodeState.ALIVE and not node.out_of_reach


def machine_urgency(node: NodeStatus, explanations: Sequence[Explanation]) -> Urgency:
    urgency = min((explanation.urgency for explanation in explanations), default=Urgency.ACTIVE)
    if node.state is NodeState.LEFT:
        return Urgency.ENDED
    if node.state is NodeState.DEAD and not node.offline:
        return Urgency.ERROR
    return urgency if is_answering(node) else min(urgency, Urgency.WARNING)
