"""Takes ownership of work that no other node claims, because it was returned, abandoned or never claimed."""

from __future__ import annotations

from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.notifications import WorkReassigned
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.wire.stealing import WorkAdopted


class Adoption:
    def __init__(self, core: Core) -> None:
        self._core = core

    def adopt_from(self, job: Job, gone: NodeId | None, spans: IntervalSet) -> None:
        """Adopt the work that a dead or silent node left, and report that to the submitter and the watchers.

        `gone` is None if the previous owner is unknown. Nothing is adopted if this node is probably the one
        that is cut off.
        """
        core = self._core
        taken = IntervalSet() if core.leaves_to_others(job) else self.adopt(job, spans)
        if taken:
            frames = job.frames_in(taken)
            core.notify(WorkReassigned(job.id, gone, taken.size, frames))
            for node in dict.fromkeys((job.submitter, *job.replica.watchers)):
                if node in core.peers:
                    core.send(node, WorkAdopted(job.id, gone, taken.size, frames))

    def adopt(self, job: Job, spans: IntervalSet) -> IntervalSet:
        """Take ownership of the positions in `spans` that are missing and unclaimed, and return them.

        The post-processing of a split frame is never adopted, because `post_processing.py` assigns it.
        """
        core = self._core
        if job.ended or core.leaving:  # a claim that outlives its node blocks the work for a whole lease
            return IntervalSet()
        free = job.facts.missing.intersection(spans)
        for claim in job.replica.claims.values():
            free.remove_all(claim.spans)
        free.remove_all(job.layout.separate_steps(free))
        taken = job.work.adopt(free)
        if taken:
            core.claims_changed(job)
        return taken
