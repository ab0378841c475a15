"""The deliveries of one node: accepts destinations, settles conflicts between them, and runs each when its job changes."""

from __future__ import annotations

import logging
import math
import time
from collections import deque
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import TypeVar

import trio

from mesh.api.bodies.delivery import DeliveredFrame, DeliveryDetail, WrittenFrames
from mesh.errors import MeshError
from mesh.jobs.results.collection import FrameWritten, select_frames
from mesh.model.delivery import UNDER_WAY, DeliveryState, Destination
from mesh.model.frames import format_frames, frames_in_words, parse_frames
from mesh.model.ids import JobId, short
from mesh.model.manifest import Manifest
from mesh.model.status import JobStatus
from mesh.services.delivery.deliverer import Deliverer, Depot
from mesh.services.delivery.host import DeliveryHost
from mesh.services.delivery.place import existing_of, locate
from mesh.services.delivery.record import DeliveryRecord, frames_in
from mesh.services.shelf import Shelf

logger = logging.getLogger(__name__)

T = TypeVar("T")

_PAUSE_SECONDS = 0.2
"""The minimum time between two checks of the jobs."""
_WRITER_SECONDS = 60.0
"""How long an unused writer process is kept."""
_RECENT = 2000
"""How many written frames are remembered for clients that follow a delivery."""
_LOSS = "the destination of a job is lost; set it again with `mesh collect JOB --deliver -o FOLDER`"


class NotSubmittedHere(MeshError):
    """Only the machine that submitted {name} can deliver it. Fetch its frames here with: mesh collect {job}"""

    kind = "NotSubmittedHere"


class DestinationBusy(MeshError):
    """{name} ({job}) is still going to write {frames} to {pattern}. Add --overwrite to write them with this job instead,
    or choose another place with -o."""

    kind = "DestinationBusy"


class Deliveries:
    def __init__(self, folder: Path, host: DeliveryHost) -> None:
        """`folder` has a file for each job with a destination. The scheduler must have restored its jobs."""
        self._host = host
        shelf = Shelf(DeliveryRecord, folder, partial(host.warn, "disk-damaged"), _LOSS)
        self._depot = Depot(
            host.views, host.feed, host.connect, host.writers, shelf, self._arrived, host.volumes
        )
        self._deliverers: dict[JobId, Deliverer] = {}
        self._marks: dict[JobId, object] = {}
        self._busy: set[str] = set()
        """The folders that are being written. Jobs that share one take turns."""
        self._recent: deque[tuple[int, JobId, DeliveredFrame]] = deque(maxlen=_RECENT)
        self._numbers = count(time.time_ns() // 1000)  # cursors stay valid across restarts
        self._close_writers_at = math.inf
        for record in shelf.stored():
            manifest = host.views.manifest(record.job)
            frames = () if manifest is None else manifest.frames
            self._deliverers[record.job] = Deliverer(self._depot, record.after_restart(), frames, saved=True)

    # --- reading --------------------------------------------------------------------------------------

    def describe(self, status: JobStatus) -> JobStatus:
        """Adds what only this machine knows to a job's status."""
        deliverer = self._deliverers.get(JobId(bytes.fromhex(status.job)))
        if deliverer is None:
            return status
        written = len(frames_in(deliverer.record.written))
        if status.delivery is not DeliveryState.DELIVERED:  # a rerender may not have been noticed yet
            written = min(written, status.frames_done)
        return replace(
            status,
            destination=str(deliverer.record.place.pattern),
            frames_delivered=written,
            delivery_waiting=deliverer.problem or deliverer.waiting,
        )

    def detail(self, job: JobId, after: int) -> DeliveryDetail:
        deliverer = self._deliverers.get(job)
        if deliverer is None:
            return DeliveryDetail()
        record, place = deliverer.record, deliverer.record.place
        return DeliveryDetail(
            record.destination,
            place.folder,
            place.stem,
            place.extensions,
            record.written,
            tuple(other.hex() for other in record.displaced),
            tuple(frame for number, of, frame in self._recent if number > after and of == job),
            self._recent[-1][0] if self._recent else after,
        )

    # --- choosing a destination -----------------------------------------------------------------------

    @asynccontextmanager
    async def opening(
        self, job: JobId, manifest: Manifest, destination: Destination | None
    ) -> AsyncIterator[None]:
        """Stores the destination of a job that the caller submits inside the block, so that the job never exists without it.
        Raises what `deliver` raises."""
        if destination is None or job in self._deliverers:
            yield
            return
        deliverer = await self._prepare(await self._locate(job, manifest, destination), manifest)
        yield
        await self._install(deliverer)

    async def deliver(self, job: JobId, destination: Destination) -> None:
        """Sets or changes a job's destination. Frames whose files are missing there are written again.

        Raises NotSubmittedHere, BadDestination, BadOutput, OutputExists, UnwritableFolder, DestinationBusy, HomeUnwritable.
        """
        view = self._host.view(job)
        if view.submitter != self._host.me:
            raise NotSubmittedHere(name=view.manifest.name, job=short(job))
        record = await self._locate(job, view.manifest, destination)
        if (old := self._deliverers.get(job)) is not None:
            old.follow_results()
            if record.writes_like(old.record):
                place = await _in_thread(partial(record.place.instead_of, old.record.place))
                chosen = set(frames_in(old.record.written)).intersection(record.chosen(old.frames))
                missing = await _in_thread(partial(place.missing, chosen))
                record = (
                    replace(record, place=place).continuing(old.record, old.frames).with_outdated(missing)
                )
        await self._install(await self._prepare(record, view.manifest))

    async def inherit(self, job: JobId, source: JobId) -> None:
        """Gives `job` the destination of `source`, which it succeeds, if this machine has one. It may replace the files that
        `source` wrote."""
        old = self._deliverers.get(source)
        if old is None:
            return
        frames = self._host.view(job).manifest.frames
        before = old.record
        deliver = before.destination.deliver or bool(before.written)
        if "#" not in before.place.stem and tuple(frames) != tuple(before.chosen(old.frames)):
            return  # that file is for one frame only
        record = DeliveryRecord(job, replace(before.destination, deliver=deliver, frames=""), before.place)
        replaceable, ceded = before.own(), set(frames_in(before.ceded))
        for other in self._rivals(old):
            view = self._host.views.job(other.record.job)
            if view is not None and view.delivery.state not in UNDER_WAY:  # it will not write what it took
                replaceable |= ceded & other.due & other.record.own()
                ceded -= other.due
        record = record.with_outdated(replaceable.intersection(frames)).ceding(ceded.intersection(frames))
        await self._install(Deliverer(self._depot, record, frames))

    async def note_written(self, job: JobId, report: WrittenFrames) -> None:
        """Counts frames that a client has written. A copy in another place counts only if it is more complete, and never
        against a delivery by the node. Raises BadFrameSet, BadDestination, BadOutput."""
        view = self._host.view(job)
        if view.submitter != self._host.me:
            return
        record = await self._locate(job, view.manifest, replace(report.destination, deliver=False))
        rendered = self._host.views.ended_frames(job)[0]
        frames = [
            frame for frame in (parse_frames(report.frames) if report.frames else ()) if frame in rendered
        ]
        deliverer = self._deliverers.get(job)
        if deliverer is None:
            deliverer = self._deliverers[job] = Deliverer(self._depot, record, view.manifest.frames)
        elif record.writes_like(deliverer.record):
            deliverer.follow_results()
            record = deliverer.record
        elif (
            deliverer.record.destination.deliver
            or deliverer.due  # the node is replacing frames that were rendered again
            or record.destination.frames
            or len(frames) <= len(frames_in(deliverer.record.written))
        ):
            return
        deliverer.change(record.with_written(frames))
        self._take_over(deliverer, set(frames), before_ms=view.manifest.submitted_ms)
        deliverer.report()
        self._host.revision.bump()
        await deliverer.try_to_save()

    async def _locate(self, job: JobId, manifest: Manifest, destination: Destination) -> DeliveryRecord:
        """A record in which nothing is written yet."""
        frames = manifest.frames
        if destination.frames:
            frames = select_frames(manifest.name, frames, destination.frames)
            destination = replace(destination, frames=format_frames(frames))
        place = await _in_thread(
            partial(locate, destination, manifest.name, len(frames), manifest.picture.files)
        )
        views = self._host.views
        epochs = tuple(one.epoch for one in views.rerenders(job))
        return DeliveryRecord(job, destination, place, rerenders=epochs, corrected=views.false_results(job))

    async def _prepare(self, record: DeliveryRecord, manifest: Manifest) -> Deliverer:
        """Checks a new record against the disk and the other deliveries, and saves it."""
        deliverer, destination = Deliverer(self._depot, record, manifest.frames), record.destination
        if destination.deliver:
            foreign = sorted(deliverer.due.difference(frames_in(record.outdated)))
            await _in_thread(partial(record.place.check, foreign, existing_of(destination)))
        if not (destination.overwrite or destination.skip_existing):
            for other in self._rivals(deliverer):
                view = self._host.views.job(other.record.job)
                if view and view.delivery.state in UNDER_WAY and (both := deliverer.due & other.due):
                    raise DestinationBusy(
                        name=view.manifest.name,
                        job=short(view.job),
                        frames=frames_in_words(both),
                        pattern=record.place.pattern,
                    )
        await deliverer.save()
        return deliverer

    async def _install(self, new: Deliverer) -> None:
        job = new.record.job
        deliverer = self._deliverers.setdefault(job, new)
        if deliverer is not new:
            deliverer.change(new.record)
        self._take_over(deliverer, set(deliverer.due))
        deliverer.report()
        self._host.revision.bump()
        for one in (deliverer, *self._rivals(deliverer)):
            await one.try_to_save()

    def _rivals(self, deliverer: Deliverer) -> list[Deliverer]:
        """The other jobs whose frames have the same file names."""
        job, place = deliverer.record.job, deliverer.record.place
        return [
            one
            for other, one in self._deliverers.items()
            if other != job and one.record.place.shares_names(place)
        ]

    def _take_over(self, deliverer: Deliverer, frames: set[int], before_ms: float = math.inf) -> None:
        """Stops other jobs from ever writing the files of these frames: all jobs, or those submitted before a time."""
        for other in self._rivals(deliverer):
            view = self._host.views.job(other.record.job)
            taken = frames.intersection(other.frames).difference(frames_in(other.record.ceded))
            if view is None or view.manifest.submitted_ms >= before_ms or not taken:
                continue
            if view.delivery.state in UNDER_WAY and not other.due.isdisjoint(taken):
                displaced = tuple(dict.fromkeys((*deliverer.record.displaced, view.job)))
                deliverer.change(replace(deliverer.record, displaced=displaced))
            other.change(other.record.ceding(taken))
            other.report()

    # --- running --------------------------------------------------------------------------------------

    async def run(self) -> None:
        """Serves until cancelled. It sleeps until the node's status changes or a retry is due, so an idle node pays nothing."""
        revision = self._host.revision
        async with trio.open_nursery() as nursery:
            while True:
                seen = revision.number
                wake_at = self.dispatch(nursery)
                if self._close_writers_at <= trio.current_time():
                    self._close_writers_at = math.inf
                    nursery.start_soon(_in_thread, self._host.writers.close_idle)
                await trio.sleep(_PAUSE_SECONDS)
                with trio.move_on_at(min(wake_at, self._close_writers_at)):
                    await revision.wait_change(seen)

    def dispatch(self, nursery: trio.Nursery) -> float:
        """Starts the deliverers that have something to do, and returns when the next one will."""
        now, wake_at = trio.current_time(), math.inf
        for job, deliverer in list(self._deliverers.items()):
            folder, mark = deliverer.record.place.real_folder, self._host.views.change_mark(job)
            if folder in self._busy or deliverer.is_serving:
                continue
            if mark is None:
                self._forget(job)
            elif mark != self._marks.get(job) or deliverer.wake_at <= now:
                self._marks[job] = mark
                self._deliverers[job] = self._deliverers.pop(job)  # it goes to the end of the queue
                deliverer.is_serving = True
                if deliverer.due:
                    self._busy.add(folder)
                nursery.start_soon(self._serve, deliverer, folder if deliverer.due else None)
            else:
                wake_at = min(wake_at, deliverer.wake_at)
        return wake_at

    async def _serve(self, deliverer: Deliverer, folder: str | None) -> None:
        """`folder` is the one that was reserved for the deliverer, if it has anything to write."""
        problem = deliverer.problem
        try:
            await deliverer.serve()
        except Exception:  # a bug must stop neither the node nor other deliveries
            logger.exception("the delivery of job %s failed", short(deliverer.record.job))
        deliverer.is_serving = False
        if folder is not None:
            self._busy.discard(folder)
            self._close_writers_at = trio.current_time() + _WRITER_SECONDS
        if (
            deliverer.problem
            and not problem
            and (manifest := self._host.views.manifest(deliverer.record.job))
        ):
            self._host.warn("delivery-held", f"{manifest.name} cannot be delivered: {deliverer.problem}")
        self._host.revision.bump()

    def _forget(self, job: JobId) -> None:
        """The job was deleted or has expired. Its files stay where they are."""
        del self._deliverers[job]
        self._marks.pop(job, None)
        with suppress(OSError):  # it is found again at the next start
            self._depot.shelf.forget(job)

    def _arrived(self, job: JobId, written: FrameWritten) -> None:
        files = tuple(file for file, _ in written.files)
        self._recent.append((next(self._numbers), job, DeliveredFrame(written.frame, files, written.kept)))


async def _in_thread(function: Callable[[], T]) -> T:
    return await trio.to_thread.run_sync(function, abandon_on_cancel=True)
