"""What follows when a job takes over files that another job has already written."""

from __future__ import annotations

from collections.abc import Iterable, Set

from mesh.model.ids import JobId
from mesh.model.status import JobState
from mesh.sched.events import ActOnJob
from mesh.services.delivery.deliverer import Deliverer
from mesh.services.delivery.host import DeliveryHost
from mesh.services.delivery.record import frames_in
from mesh.wire.jobs import EditName


async def note_takeover(
    host: DeliveryHost, new: Deliverer, frames: Set[int], others: Iterable[Deliverer]
) -> None:
    """`new` has claimed these frames. The jobs that wrote them before record that, and their dependents become outdated."""
    for old in new.rivals(others):
        before = old.record.overwritten()
        if frames.isdisjoint(set(frames_in(old.record.written)) - before):
            continue
        await old.try_to_check_owners()
        if old.record.overwritten() - before:
            # The graph of jobs knows about resubmissions by itself.
            if old.record.job not in (*new.record.succeeds, *new.record.family):
                _outdate_dependents(host, old.record.job)
            host.revision.bump()
            await old.try_to_save()


def _outdate_dependents(host: DeliveryHost, job: JobId) -> None:
    graph, view = host.views.graph, host.views.job(job, shares=False)
    if view is None or view.state is not JobState.DONE:  # nothing that comes after it has started
        return
    chain = {job, *graph.predecessors(job)}
    for dependent in filter(None, map(host.views.job, graph.downstream(job))):
        if not chain.isdisjoint(dependent.after) and host.steers(dependent.submitter):
            host.feed(ActOnJob(dependent.job, EditName.OUTDATED, words=(view.manifest.name,)))
