"""Passes a job's destination on to the job that replaces it, whichever machine has resubmitted it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import replace

import trio

from mesh.engines.protocol import Existing
from mesh.errors import MeshError
from mesh.model.delivery import UNDER_WAY
from mesh.model.ids import JobId
from mesh.services.delivery.deliverer import Deliverer, Depot
from mesh.services.delivery.host import DeliveryHost
from mesh.services.delivery.record import DeliveryRecord, frames_in
from mesh.services.delivery.threads import DISK_SECONDS, in_own_thread


class Successions:
    def __init__(
        self,
        host: DeliveryHost,
        depot: Depot,
        deliverers: Mapping[JobId, Deliverer],
        install: Callable[[Deliverer], Awaitable[None]],
    ) -> None:
        self._host = host
        self._depot = depot
        self._deliverers = deliverers
        self._install = install
        self._carrying: dict[JobId, trio.Event] = {}
        """Other machines' successors that were given their turn. The event is set when that has ended."""

    def is_due(self, job: JobId) -> bool:
        """Whether `carry_over` has anything to do."""
        successor = self._foreign_successor(job)
        return successor is not None and successor not in self._carrying

    async def carry_over(self, job: JobId) -> None:
        """If another machine has resubmitted `job`, give its successor the destination, once."""
        successor = self._foreign_successor(job)
        if successor is None:
            return
        if successor in self._carrying:
            await self._carrying[successor].wait()
            return
        done = self._carrying[successor] = trio.Event()
        try:
            with suppress(MeshError):  # the successor needs a newer release
                await self.inherit(successor, job)
        except trio.Cancelled:
            del self._carrying[successor]
            raise
        finally:
            done.set()

    async def inherit(self, job: JobId, source: JobId) -> None:
        """`job` may replace the files of `source` and of the jobs that `source` has replaced, but none that others have taken."""
        old, views = self._deliverers.get(source), self._host.views
        if old is None:
            return
        frames = self._host.view(job).manifest.frames
        if "#" not in old.record.place.stem and tuple(frames) != tuple(old.record.chosen(old.frames)):
            return  # that file is for one frame only
        with trio.move_on_after(DISK_SECONDS):
            await old.try_to_check_owners()
        before, chain = old.record, views.graph.predecessors(source)
        succeeds = [source, *(() if before.claimed else before.succeeds)]
        replaceable, ceded, added = (
            before.own(),
            set(frames_in(before.ceded)),
            set(frames).difference(old.frames),
        )
        for other in old.rivals(self._deliverers.values()):
            if other.record.job in chain:
                replaceable |= other.record.own() - ceded
                added.difference_update(other.frames)
                succeeds.append(other.record.job)
            elif other.state() not in UNDER_WAY and (
                unwritten := ceded & other.due
            ):  # it will not write what it took
                replaceable |= unwritten & other.record.own()
                ceded -= unwritten
                succeeds.append(other.record.job)
        deliver = before.destination.deliver or before.by_client or bool(before.written)
        record = DeliveryRecord(
            job,
            replace(before.destination, deliver=deliver, frames=""),
            before.place,
            succeeds=tuple(succeeds),
        )
        record = record.with_outdated(replaceable.intersection(frames)).ceding(ceded.intersection(frames))
        new = Deliverer(self._depot, record, frames)
        with trio.move_on_after(DISK_SECONDS):
            if deliver and added and not new.is_foreign:
                await self._take_added(record, added)
            await new.try_to_check_owners()
        await self._install(new)

    async def _take_added(self, record: DeliveryRecord, frames: set[int]) -> None:
        """Frames that the user has added to the job are a new request, with the destination's flags."""
        place = record.place
        existing = Existing.OVERWRITE if record.destination.overwrite else Existing.SKIP

        def take() -> None:
            place.check_reachable()
            self._depot.owners.take(record.job.hex(), place.pattern, frames, existing)

        with suppress(OSError, MeshError):  # the delivery reports what is wrong with the disk
            await in_own_thread(take)

    def _foreign_successor(self, job: JobId) -> JobId | None:
        """The job that another machine has submitted in place of this one, until it has a destination here."""
        for successor in self._host.views.successors(job)[:1]:
            view = None if successor in self._deliverers else self._host.views.job(successor, shares=False)
            if view is not None and view.submitter != self._host.me:
                return successor
        return None
