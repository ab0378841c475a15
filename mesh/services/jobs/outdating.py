"""Finds the dependents that an operation spares, and reports those that it outdates."""

from __future__ import annotations

from mesh.model.ids import short
from mesh.model.kinds import rules_of
from mesh.model.policy import MOST_JOBS
from mesh.model.status import JobState
from mesh.node.runtime import Node
from mesh.node.status.relations import outdated_problem
from mesh.node.status.report import reasons
from mesh.sched import events as sched
from mesh.sched.view_types import JobView
from mesh.wire.jobs import EditName


class Dependents:
    """Create it just before a job's frames are replaced, and call `record` just after."""

    def __init__(self, node: Node, job: JobView) -> None:
        self._node, self._views, self._job = node, node.jobs, job
        graph = self._views.graph
        self._current = [one for one in graph.downstream(job.job) if not graph.outdated(one)]
        waiting = filter(None, map(self._views.job, self._views.dependents(job.job)))
        self.unaffected = [one for one in waiting if one.job in self._current and not self._has_used(one)]
        """The jobs that come after the job, and have not used its frames yet."""

    def _has_used(self, dependent: JobView) -> bool:
        """A job that was submitted after the frames existed may have them among its files."""
        is_done = self._job.state is JobState.DONE
        was_later = is_done and self._views.graph.opened_ms(dependent.job) >= self._job.ended_ms
        return was_later or bool(dependent.buckets_done or dependent.activities)

    def record(self) -> list[str]:
        """Return a note for each job that is now outdated."""
        if self.unaffected and self._node.rights.may_control(self._job.submitter):
            words = tuple(one.job.hex() for one in self.unaffected[:MOST_JOBS])
            self._node.feed(sched.EditJobRegister(self._job.job, EditName.UNAFFECTED, words=words))
        told = reasons(self._node)
        return [
            f"{label(view)} is outdated: {problem.message}"
            for view in filter(None, map(self._views.job, self._current))
            if not rules_of(view.manifest).is_intermediate or self._views.graph.owner(view.job) is None
            if (problem := outdated_problem(view, self._views, told))
        ]


def label(view: JobView) -> str:
    return f"{view.manifest.name} ({short(view.job)})"
