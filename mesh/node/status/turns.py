"""Finds out which jobs go first."""

from __future__ import annotations

from mesh.model.problems.kinds import job_controls as kinds
from mesh.model.problems.problem import Problem
from mesh.model.words import listed, plural
from mesh.node.status.job_context import MAX_NAMED, JobContext, progress_in_words
from mesh.node.status.obstacles import obstacle_list
from mesh.sched.view_types import JobView, QueueView

TURN_KINDS = (kinds.queued.name, kinds.awaits_turn.name)
"""The problems that only say that other jobs go first."""


def turn_problem(context: JobContext, view: JobView) -> Problem | None:
    if view.queue is not None and view.queue.waits:
        return kinds.queued(context.ref(view), place=view.queue.label)
    return None if view.waits.behind == QueueView() else _behind(context, view)


def _behind(context: JobContext, view: JobView) -> Problem | None:
    """Explain which jobs occupy the nodes, how far they are, and which rule puts them first."""
    behind = view.waits.behind
    others = [other for other in map(context.job, behind.jobs) if other is not None]
    reasons = [_occupied(context, behind, others)] if others else []
    if limit := view.controls.max_nodes:
        reasons.append(f"this job is limited to {plural(limit, 'machine')}")
    if behind.over_quota:
        reasons.append("its user has reached the limit on machines per user (user_nodes in mesh.toml)")
    greatest = max((other.priority for other in others), default=0)
    if others:
        reasons.append(_rule(view, others, greatest))
    idle = obstacle_list(context, view, behind.idle)
    if not (reasons or idle):
        return None
    outranked_by = greatest if greatest > view.priority else 0
    return kinds.awaits_turn(context.ref(view), reasons=tuple(reasons), outranked_by=outranked_by, idle=idle)


def _occupied(context: JobContext, behind: QueueView, others: list[JobView]) -> str:
    names = [
        f"{context.ref(other).label} of {other.manifest.submitter}, {progress_in_words(other)}"
        for other in others[:MAX_NAMED]
    ]
    if len(others) > MAX_NAMED:
        names[MAX_NAMED - 1 :] = ["other jobs"]
    are_few = 0 < len(behind.nodes) <= MAX_NAMED
    who = listed(map(context.node_name, behind.nodes)) if are_few else "the machines"
    return f"{who} {'is' if len(behind.nodes) == 1 else 'are'} working on {', and '.join(names)}"


def _rule(view: JobView, others: list[JobView], greatest: int) -> str:
    if greatest > view.priority:
        return f"jobs of priority {greatest} get more turns than this one of priority {view.priority}"
    if all(view.queue and other.queue and other.queue.first == view.queue.first for other in others):
        return "a running frame is finished first"
    return "jobs take turns, and a running frame is finished first"
