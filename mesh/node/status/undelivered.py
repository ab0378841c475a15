"""Finds out why rendered frames are not being written, as far as other nodes than the submitter can tell."""

from __future__ import annotations

from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.problems.kinds import remote_deliveries as kinds
from mesh.model.problems.kinds.job_data import readmit
from mesh.model.problems.problem import Problem
from mesh.model.status import ENDED
from mesh.node.status.job_context import JobContext
from mesh.sched.view_types import JobView


def delivery_problem(context: JobContext, view: JobView) -> Problem | None:
    if view.delivery.state not in UNDER_WAY or view.delivery.frames >= view.frames_done:
        return None
    if _has_rejoined(context, view):
        return kinds.submitter_rejoined(context.ref(view), submitter=context.node_name(view.submitter))
    if context.removed(view.submitter):
        return kinds.submitter_removed(context.ref(view))
    if not context.online(view.submitter):
        submitter = context.node_name(view.submitter)
        returns = (readmit(submitter),) if context.is_asking(view.submitter) else ()
        return kinds.submitter_off(context.ref(view), returns, submitter=submitter)
    if view.delivery.state is DeliveryState.HELD:
        return kinds.held_elsewhere(context.ref(view), submitter=context.node_name(view.submitter))
    return None


def delivery_state(context: JobContext, view: JobView) -> DeliveryState:
    """The last report of a submitter that has joined again will never be updated, so it does not mean that frames are due."""
    if view.delivery.state in UNDER_WAY and view.state in ENDED and _has_rejoined(context, view):
        return DeliveryState.PARTIAL if view.delivery.frames else DeliveryState.NONE
    return view.delivery.state


def _has_rejoined(context: JobContext, view: JobView) -> bool:
    """That machine itself knows from its records whether it writes the frames."""
    return context.removed(view.submitter) and context.namesake(view.submitter) not in (None, context.me)
