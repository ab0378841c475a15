"""The requests that keys send to the node, and the jobs to which each applies."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from mesh.api.bodies.core import JobAction
from mesh.api.bodies.machines import MachineRequest, OrderResult
from mesh.api.terms import JobChange
from mesh.control.client import Client
from mesh.control.fixes import post_fix
from mesh.lazy.dataclasses import dataclass
from mesh.model.problems.fix import Fix
from mesh.model.problems.problem import Problem
from mesh.model.status import ENDED, JobState, JobStatus, NodeStatus
from mesh.model.status_problems import ref_of
from mesh.ui.job_outcomes import action_outcome
from mesh.ui.status.notes import Explanation, Urgency

SendOrder = Callable[[Client, MachineRequest], Sequence[OrderResult]]


@dataclass(frozen=True, slots=True)
class KeyAction:
    target: str
    """The ID of a job or machine. Actions on the same target are carried out in the order of their keys."""
    perform: Callable[[Client], Explanation]
    """Sends the request, and returns the message to show."""
    question: str = ""
    """If it is not empty, the action needs confirmation."""
    restarts_this_node: bool = False


def is_unfinished(job: JobStatus) -> bool:
    return job.state not in ENDED


def can_pause(job: JobStatus) -> bool:
    return job.state in (JobState.WAITING, JobState.RUNNING)


def can_resume(job: JobStatus) -> bool:
    return job.state is JobState.PAUSED


def can_retry(job: JobStatus) -> bool:
    """A refused request has no frames to retry. Other jobs can be retried if a problem proposes it."""
    if job.request_state is not None or job.state in (JobState.PAUSED, JobState.CANCELLED):
        return False
    retry = ref_of(job).retry().arguments
    is_proposed = any(fix.arguments == retry for problem in job.problems for fix in problem.fixes)
    return job.state is JobState.FAILED or job.frames_failed > 0 or is_proposed


def can_move_to_front(job: JobStatus) -> bool:
    if job.request_state is not None:
        return is_unfinished(job)
    return job.queue is not None and job.queue.place > 1


def act_on(job: JobStatus, action: JobAction) -> KeyAction:
    def perform(client: Client) -> Explanation:
        client.act(job.job, action)
        return Explanation(action_outcome(action, job))

    return KeyAction(job.job, perform, f"Cancel {job.name}?" if action is JobAction.CANCEL else "")


def runnable_fixes(problems: Sequence[Problem]) -> list[Fix]:
    return list(dict.fromkeys(fix for problem in problems for fix in problem.fixes if fix.request))


def run_fix(target: str, fix: Fix) -> KeyAction:
    """It always asks, because the problem may have changed since the user read it."""
    request = fix.request
    assert request is not None

    def perform(client: Client) -> Explanation:
        if failures := post_fix(client, request):
            return Explanation(" ".join(failures), Urgency.ERROR)
        return Explanation(f"Done: {fix.command or fix.label}")

    return KeyAction(target, perform, f"Run `{fix.command or fix.label}`? {request.confirm}".strip())


def move_to_front(job: JobStatus) -> KeyAction:
    def perform(client: Client) -> Explanation:
        moved = client.change(job.job, JobChange(first=True))
        if moved.queue is None:
            return Explanation(f"{job.name} will go first in its queue once it can run.")
        return Explanation(f"The queue now starts with {job.name}.")

    return KeyAction(job.job, perform)


def change_priority(job: JobStatus, step: int) -> KeyAction:
    def perform(client: Client) -> Explanation:
        # The feed may not have the previous key's change yet.
        current = client.job_without_frames(job.job).status
        changed = client.change(job.job, JobChange(priority=max(1, current.priority + step)))
        return Explanation(f"{job.name} has priority {changed.priority}.")

    return KeyAction(job.job, perform)


def order(node: NodeStatus, send: SendOrder, question: str = "") -> KeyAction:
    return KeyAction(
        node.node,
        lambda client: _result(send(client, MachineRequest((node.node,)))[0]),
        question,
        restarts_this_node=node.is_me and send is Client.restart_machines,
    )


MARK_BUSY = KeyAction("local", lambda client: _result(client.busy()))
MARK_FREE = KeyAction("local", lambda client: _result(client.free()))


def _result(result: OrderResult) -> Explanation:
    return Explanation(result.message, Urgency.ERROR if result.failed else Urgency.ACTIVE)
