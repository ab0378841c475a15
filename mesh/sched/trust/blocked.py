"""Blocks a node from a job after too many failed units, unless no other node would be left to try."""

from __future__ import annotations

from mesh.sched.notifications import NodeBlocked
from mesh.sched.state.constraints import participation
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.wire.jobs import Participation


def reconsider_blocked(core: Core, job: Job) -> None:
    """Recompute the job's blocked nodes, and report new ones. Call this when failures, edits or peers have changed.

    A node that a user has included is never blocked. If every node that can render the job would be blocked, none is.
    """
    unit_failures = {
        node
        for node, count in job.facts.failures.by_node.items()
        if count >= core.config.node_failures and participation(job, node) is not Participation.INCLUDED
    }
    before = job.barred.blocked
    # Clear the set first, so that the nodes that were blocked count as able below.
    job.barred.blocked = frozenset()
    if unit_failures:
        able = core.eligible_peers(job)
        if core.can_render(job, core.myself()):
            able.append(core.me)
        if not unit_failures.issuperset(able):
            job.barred.blocked = frozenset(unit_failures)
    for node in sorted(job.barred.blocked - before):
        core.notify(NodeBlocked(job.id, node))
