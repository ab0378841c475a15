"""What a job of a bare scheduler waits for, as a node would report it."""

from __future__ import annotations

from mesh.model.problems.problem import message_of
from mesh.node.status.job_context import JobContext
from mesh.node.status.wait_reasons import wait_problem
from mesh.sched.view_types import JobView


def wait_message(context: JobContext, view: JobView) -> str:
    return message_of(wait_problem(context, view))
