"""What follows when another job replaces the files of a job."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from contextlib import suppress

import trio

from mesh.jobs.results.mounts import is_shared
from mesh.model.ids import JobId
from mesh.model.kinds import Kind, kind_of
from mesh.model.status import JobState
from mesh.sched.events import ActOnJob
from mesh.services.delivery.deliverer import Deliverer
from mesh.services.delivery.host import DeliveryHost
from mesh.services.delivery.threads import DISK_SECONDS
from mesh.wire.jobs import EditName

_REVIEW_SECONDS = 120.0
"""How often the claims on volumes are read without a report. `mesh collect` on another machine may cause none."""


class Takeovers:
    def __init__(self, host: DeliveryHost, deliverers: Mapping[JobId, Deliverer]) -> None:
        self._host = host
        self._deliverers = deliverers
        self._foreign_deliveries = -1
        self._review_at = 0.0

    async def review_rivals(self, deliverer: Deliverer) -> None:
        """`deliverer` has written or released files. A rival that cannot read the claims now does so in its own turn."""
        rivals = self._wake(deliverer.rivals(self._deliverers.values()))
        with trio.move_on_after(DISK_SECONDS):
            if await deliverer.has_extra_files():
                place = deliverer.record.place
                rivals = self._wake(
                    one for one in self._deliverers.values() if one.record.place.shares_folder(place)
                )
            for other in rivals:
                await other.try_to_check_owners()
                await other.try_to_save()
            with suppress(OSError):
                await self._review_forgotten(deliverer)

    async def _review_forgotten(self, deliverer: Deliverer) -> None:
        """A deleted or expired job has no deliverer to notice a takeover, but other jobs may have been made from its files."""
        host, record = self._host, deliverer.record
        view = host.views.job(record.job, shares=False)
        if view is None or not view.frames_done:
            return
        for job in await deliverer.neighbours():
            if host.views.manifest(job) is not None or job in record.family:
                continue
            current = [one for one in host.views.graph.downstream(job) if not host.views.graph.outdated(one)]
            if current and record.job not in current and await deliverer.has_taken_from(job):
                for dependent in filter(None, map(host.views.job, current)):
                    if host.steers(dependent.submitter):
                        host.feed(ActOnJob(dependent.job, EditName.OUTDATED, words=(view.manifest.name,)))

    def review_shares(self, now: float) -> float:
        """If another machine has written frames, they may have replaced files on a shared volume.
        Returns when to check again."""
        volumes, count = self._host.volumes, self._host.views.foreign_deliveries
        if not (volumes and self._deliverers):
            return math.inf
        if count != self._foreign_deliveries or now >= self._review_at:
            self._foreign_deliveries, self._review_at = count, now + _REVIEW_SECONDS
            self._wake(
                one
                for one in self._deliverers.values()
                if is_shared(one.record.place.folder, one.record.place.real_folder, volumes, wait=False)
            )
        return self._review_at

    def outdate_dependents(self, job: JobId) -> None:
        """Mark the jobs that come after `job`, its movies and its package."""
        host = self._host
        graph, view = host.views.graph, host.views.job(job, shares=False)
        if view is None:
            return
        is_done = view.state is JobState.DONE  # otherwise nothing that comes after it has started
        if host.steers(view.submitter):  # this reaches the jobs that this node does not know, or may not edit
            host.feed(ActOnJob(job, EditName.OVERWRITTEN, number=int(is_done)))
        chain = {job, *graph.predecessors(job)} if is_done else set()
        for dependent in filter(None, map(host.views.job, graph.downstream(job))):
            is_package = kind_of(dependent.manifest) is Kind.PACKAGE
            shot = graph.owner(dependent.job) if is_package else graph.shot(dependent.job)
            if (shot == job or not chain.isdisjoint(dependent.after)) and host.steers(dependent.submitter):
                host.feed(ActOnJob(dependent.job, EditName.OUTDATED, words=(view.manifest.name,)))

    def _wake(self, deliverers: Iterable[Deliverer]) -> list[Deliverer]:
        """Returns those that still have something to lose or to gain."""
        woken = [
            one for one in deliverers if one.record.wanted(one.frames) or one.record.may_lose(one.frames)
        ]
        for one in woken:
            one.owners_changed()
            self._host.revision.bump()
        return woken
