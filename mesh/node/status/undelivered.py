"""Finds out why rendered frames are not being written, as far as other nodes than the submitter can tell."""

from __future__ import annotations

from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.problems.kinds import remote_deliveries as kinds
from mesh.model.problems.problem import Problem
from mesh.node.status.job_context import JobContext
from mesh.sched.view_types import JobView


def delivery_problem(context: JobContext, view: JobView) -> Problem | None:
    if view.delivery.state not in UNDER_WAY or view.delivery.frames >= view.frames_done:
        return None
    if context.removed(view.submitter):
        return kinds.submitter_removed(context.ref(view))
    if not context.online(view.submitter):
        return kinds.submitter_off(context.ref(view), submitter=context.node_name(view.submitter))
    if view.delivery.state is DeliveryState.HELD:
        return kinds.held_elsewhere(context.ref(view), submitter=context.node_name(view.submitter))
    return None
