"""The deliveries of one node: accepts destinations and the reports of clients, and describes their progress."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import AsyncIterator, Callable, Collection, Container, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from weakref import WeakValueDictionary

import trio

from mesh.api.bodies.delivery import DeliveredFrame, DeliveryDetail, FilesOnDisk, WrittenFrames
from mesh.api.bodies.exports import ShotPackageRequest
from mesh.config.paths import Paths
from mesh.engines.protocol import Existing
from mesh.errors import MeshError, storage_error
from mesh.jobs.results.collection import FrameWritten, select_frames
from mesh.jobs.results.destination import check_spares_originals
from mesh.jobs.results.drives import Drives
from mesh.jobs.results.outputs import disk_error, name_key
from mesh.jobs.results.ownership import Owners, PendingWriter
from mesh.jobs.results.recipes import Records
from mesh.model.delivery import UNDER_WAY, DeliveryState, Destination
from mesh.model.frames import format_frames
from mesh.model.ids import JobId, NodeId
from mesh.model.manifest import Manifest
from mesh.model.problems.actions import JobRef
from mesh.model.problems.kinds.deliveries import command_failed
from mesh.model.problems.problem import Topic, worst_first
from mesh.model.status import ENDED, JobStatus
from mesh.model.status_problems import ref_of, with_problem
from mesh.model.verdict import Verdict
from mesh.node.errors import HomeUnwritable
from mesh.node.journal.writer import unix_ms
from mesh.node.status.relations import without_review
from mesh.packages.errors import BadPackageRequest
from mesh.services.delivery.baselines import Baselines
from mesh.services.delivery.deliverer import Deliverer, DeliveryContext
from mesh.services.delivery.dispatcher import Dispatcher
from mesh.services.delivery.earlier_files import unreported_frames
from mesh.services.delivery.former_packages import former_packages
from mesh.services.delivery.host import DeliveryHost
from mesh.services.delivery.lost_destinations import LostDestinations
from mesh.services.delivery.place import Place, existing_of, locate
from mesh.services.delivery.record import DeliveryRecord, PackageOrder, frames_in
from mesh.services.delivery.succession import Successions
from mesh.services.delivery.table import DelivererTable
from mesh.services.delivery.takeover import Takeovers
from mesh.services.delivery.threads import DISK_SECONDS, in_own_thread
from mesh.services.delivery.uptime import Uptime
from mesh.services.delivery.vanished_files import VanishedFiles
from mesh.services.delivery.verdicts import VerdictTracker
from mesh.services.shelf import Shelf
from mesh.system.real_paths import current_mount

_RECENT = 2000
"""How many written frames are remembered for clients that follow a delivery."""
_LOSS = "the destination of a job is lost; set it again with `mesh collect JOB --deliver -o FOLDER`"


class NotSubmittedHere(MeshError):
    """Only the machine that submitted {name} can deliver it. Fetch its frames here with: {command}"""

    kind = "NotSubmittedHere"


_RECENT_MS = 24 * 3600 * 1000


class Deliveries:
    def __init__(self, folder: Path, host: DeliveryHost) -> None:
        """`folder` has a file for each job with a destination. The scheduler must have restored its jobs."""
        self._host = host
        shelf = Shelf(DeliveryRecord, folder, partial(host.warn, "disk-damaged"), _LOSS)
        self._owners = Owners(folder.with_name("owners"), host.volumes)
        self._deliverers = DelivererTable()
        self._changing: WeakValueDictionary[tuple[JobId, str], trio.Lock] = WeakValueDictionary()
        """Requests for one job and folder add up, so they take turns. One for another folder need not wait for a hung disk."""
        paths = Paths(folder.parent, folder.parent)
        records = partial(Records, paths, host.volumes)
        self._drives = Drives(paths)
        self.verdicts = VerdictTracker(host, records, self._deliverers)
        self._takeovers = Takeovers(host, self._deliverers, self.verdicts)
        self.requested_ns: Callable[[JobId], int] = lambda _shot: 0
        """When the user made the stored request that is submitting this shot's movie or package right now, or else 0."""
        self.on_problem: Callable[[JobId], None] = lambda _job: None
        """Called when a delivery has a problem. Its job may have ended long ago."""
        self.on_command_failure: Callable[[JobId, str], None] = lambda _job, _reason: None
        """Called each time that the `[delivery]` command has failed."""
        uptime = Uptime(paths)
        self._context = DeliveryContext(
            host,
            shelf,
            self._arrived,
            self._owners,
            self._drives,
            records,
            uptime,
            Baselines(paths, uptime),
            self._takeovers.review_rivals,
            self._takeovers.mark_overwritten,
            self._deliverers.note_change,
        )
        self._recent: deque[tuple[int, JobId, DeliveredFrame]] = deque(maxlen=_RECENT)
        self._numbers = count(time.time_ns() // 1000)  # cursors stay valid across restarts
        stored = {record.job: record for record in shelf.stored()}
        for record in (*stored.values(), *former_packages(folder / "packages", host, stored)):
            manifest = host.views.manifest(record.job)
            frames = () if manifest is None else manifest.frames
            self._deliverers[record.job] = Deliverer(
                self._context, record, frames, saved=record.job in stored
            )
        self._context.baselines.forget_all_but(self._deliverers)
        for mount in {record.place.mount for record in stored.values()}:  # 0.4.0 has them only there
            self._drives.remember_unless_forgotten(mount)
        self._successions = Successions(self._context, self._deliverers, self._install, self.verdicts.inherit)
        self._lost = LostDestinations(host, self._deliverers, self.verdicts)
        self._dispatcher = Dispatcher(
            self._context,
            self._deliverers,
            self._successions,
            self._takeovers,
            self.verdicts,
            self.describe,
            lost=self._lost,
            on_problem=self._announce_problem,
            on_command_failure=self._announce_command_failure,
        )
        self.problems = self._dispatcher.problems
        self._missing = VanishedFiles(self._deliverers, self._drives, self._announce_missing)

    # --- reading --------------------------------------------------------------------------------------

    def describe(self, status: JobStatus, mounts: Container[str] = ()) -> JobStatus:
        """Adds what only this machine knows to a job's status. Planners need it to know the current `mounts`."""
        job = JobId(bytes.fromhex(status.job))
        deliverer = self._deliverers.get(job)
        if deliverer is None:
            return self._lost.describe(status) if job in self._lost else status
        written = len(frames_in(deliverer.record.written))
        if status.submitter_node not in ("", self._host.me.hex()) and deliverer.is_foreign:
            status = without_review(replace(status, delivery=deliverer.state()))
            if self._host.is_removed(NodeId(bytes.fromhex(status.submitter_node))):
                # As after joining again under a new identity, this machine's own record is the latest report.
                status = replace(status, verdict_ms=0)
        if status.delivery is not DeliveryState.DELIVERED:  # a rerender may not have been noticed yet
            written = min(written, status.frames_done)
        place = deliverer.record.place
        status = self._missing.describe(self._with_hook_failure(status, deliverer.record), deliverer.record)
        return replace(
            with_problem(status, Topic.DELIVERY, deliverer.reason),
            destination=str(place.pattern),
            destination_drive=current_mount(place.real_folder, place.mount, mounts),
            frames_delivered=written,
            overwritten=format_frames(deliverer.record.overwritten()),
            doubt=deliverer.record.doubt,
        )

    def _with_hook_failure(self, status: JobStatus, record: DeliveryRecord) -> JobStatus:
        """The hook runs only for a current job, so no other can run it again."""
        has_failed = record.hook_error and not record.hook_due and self._host.hook.command
        if not has_failed or status.verdict is not Verdict.CURRENT:
            return status
        problem = command_failed(ref_of(status), reason=record.hook_error)
        return replace(status, problems=worst_first([*status.problems, problem]))

    def has_record(self, job: JobId) -> bool:
        """Whether this node writes or has written the job's files. Another machine may have submitted it."""
        return job in self._deliverers

    def replacement(self, job: JobId) -> JobId | None:
        """See `ShotHistory.replacement`."""
        in_shot = self.verdicts.versions.of(job)
        return in_shot.replacement if in_shot else None

    def writing(self, destination: str) -> list[JobId]:
        """Return the jobs with this `JobStatus.destination`."""
        return [deliverer.record.job for deliverer in self._deliverers.writing(destination)]

    def folders(self) -> list[Path]:
        return [Path(deliverer.record.place.real_folder) for deliverer in self._deliverers.values()]

    def detail(self, job: JobId, after: int) -> DeliveryDetail:
        deliverer = self._deliverers.get(job)
        if deliverer is None:
            return DeliveryDetail(is_lost=job in self._lost)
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
            record.left,
            record.ceded,
            format_frames(deliverer.due.intersection(frames_in(record.held))),
        )

    async def on_disk(self, job: JobId) -> FilesOnDisk:
        found = await self.verdicts.on_disk(job, self.detail(job, 0))
        if found.missing or job in self._missing:
            with trio.move_on_after(DISK_SECONDS):
                await self._missing.check(job)
        return found

    async def check_recent(self) -> None:
        """Check that the files of the last day's deliveries exist. Older ones have often been archived on purpose."""
        since = unix_ms() - _RECENT_MS
        for job in list(self._deliverers):
            view = self._host.views.brief(job)
            if job in self._missing or (view and view.delivery.unix_ms > since):
                await self._missing.check(job)

    async def check_written(self, job: JobId) -> None:
        """An update has found files that are not the job's. It loses its check mark if they were written while the node was
        off, or if the update has restored the claim of their writer."""
        if deliverer := self._deliverers.get(job):
            deliverer.owners_changed()
            with trio.move_on_after(DISK_SECONDS), suppress(OSError, MeshError):
                await deliverer.try_to_check_owners()
                if deliverer.state() is DeliveryState.DELIVERED:
                    await deliverer.check_written()
            deliverer.report()
            await deliverer.try_to_save()
            await self.verdicts.review()

    # --- choosing a destination -----------------------------------------------------------------------

    @asynccontextmanager
    async def opening(
        self, job: JobId, manifest: Manifest, destination: Destination | None, asked_ns: int = 0
    ) -> AsyncIterator[None]:
        """Stores the destination of a job that the caller submits inside the block, so that the job never exists without it.
        `asked_ns` is the time of its request, if that was stored earlier. Raises what `deliver` raises."""
        if destination is None or job in self._deliverers:
            yield
            return
        record = await self._locate(job, manifest, destination)
        await in_own_thread(partial(self._drives.check_mounted, record.place.folder))
        try:
            # A job that has waited for its files leaves the names to those that were submitted meanwhile.
            deliverer = await self._prepare(record, manifest, partial(self._is_newer, manifest))
            await self._take_baseline(record, record.chosen(manifest.frames), asked_ns)
            yield
        except MeshError:
            with suppress(OSError):
                await in_own_thread(partial(self._owners.release, job.hex(), Path(record.place.folder)))
            raise
        await self._install(deliverer)

    async def deliver(self, job: JobId, destination: Destination, *, is_visitor: bool = False) -> None:
        """Sets or changes a job's destination. Frames whose files are missing there are written again.
        A visitor of the web page cannot approve a package that needs this machine's keys.

        Raises NotSubmittedHere, BadDestination, BadOutput, OutputExists, UnwritableFolder, DestinationBusy,
        OwnerNotRecorded, HomeUnwritable, ReplacesInput.
        """
        view = self._host.view(job)
        if not self._may_deliver(job, view.submitter):
            raise NotSubmittedHere(name=view.manifest.name, command=JobRef(job, "").collect().placed_command)
        if (old := self._deliverers.get(job)) and old.record.package:
            await self._restore_package(old, old.record.package, overwrite=destination.overwrite)
            if not is_visitor:
                await self._approve_package(old)
            return
        record = await self._locate(job, view.manifest, destination)
        if destination.deliver and not (
            old and record.writes_like(old.record)
        ):  # that has its own mount point
            await in_own_thread(partial(self._drives.check_mounted, record.place.folder))
        pattern, frames = record.place.pattern, record.chosen(view.manifest.frames)
        await in_own_thread(
            lambda: check_spares_originals(self._context.records().recipe(job.hex()), pattern, frames)
        )
        async with self._changing.setdefault((job, name_key(record.place.real_folder)), trio.Lock()):
            is_new_request = destination.overwrite or not (old and record.writes_like(old.record))
            record = await self._with_progress(record)
            if old and old.record.ceded and record.destination.update and not destination.update:
                # The earlier --update does not cover the names that another job has taken since.
                ceded = sorted(set(frames_in(old.record.ceded)).intersection(frames))
                await in_own_thread(partial(record.place.check, ceded, Existing.REFUSE))
                await self._take(record, ceded, Existing.REFUSE, lambda _: False)
            deliverer = await self._prepare(record, view.manifest)
            if is_new_request:
                await self._take_baseline(record, frames)
            await self._install(deliverer)

    def _may_deliver(self, job: JobId, submitter: NodeId) -> bool:
        """Any machine may take over from a submitter that was removed, because that one never writes the frames."""
        return submitter == self._host.me or job in self._deliverers or self._host.is_removed(submitter)

    async def forget_drive(self, mount: str) -> None:
        """Does what `mesh drives --forget` does. Raises UnknownDrive, DriveIsMounted and StorageFailed."""
        try:
            await in_own_thread(partial(self._drives.stop_waiting_for, mount))
        except OSError as error:
            raise storage_error(error) from error

    async def deliver_package(self, record: DeliveryRecord, asked_ns: int = 0) -> None:
        """The caller has checked that the package may replace what is there. Raises what `deliver` raises."""
        await in_own_thread(partial(self._drives.check_mounted, record.place.folder))
        await in_own_thread(
            partial(
                self._drives.remember_folder,
                record.place.mount,
                record.place.folder,
                record.place.real_folder,
            )
        )
        manifest = self._host.view(record.job).manifest
        deliverer = await self._prepare(replace(record, verified=True), manifest)
        await self._take_baseline(record, manifest.frames, asked_ns)
        await self._install(deliverer)

    def package_of(self, shot: JobId, request: ShotPackageRequest) -> JobId | None:
        graph = self._host.views.graph
        orders = ((one.record.job, one.record.package) for one in self._deliverers.packages())
        return next(
            (job for job, one in orders if one and one.request == request and graph.owner(job) == shot), None
        )

    async def _restore_package(self, deliverer: Deliverer, order: PackageOrder, *, overwrite: bool) -> None:
        """A package keeps its place. Raises BadPackageRequest."""
        place = deliverer.record.place
        if deliverer.record.ceded:
            reason = (
                f"another package has taken over {place.whole}. Make this one elsewhere with `mesh package`"
            )
            raise BadPackageRequest(reason=reason)
        if overwrite and deliverer.record.held:
            await self._take_baseline(deliverer.record, deliverer.frames)
            await self._install(
                Deliverer(self._context, replace(deliverer.record, held=""), deliverer.frames)
            )
            return
        with suppress(OSError):  # the write reports what is wrong with the disk
            if bool(deliverer.due) or await in_own_thread(partial(order.is_there, place)):
                return
        await self._install(
            Deliverer(self._context, deliverer.record.with_outdated(deliverer.frames), deliverer.frames)
        )

    async def _approve_package(self, deliverer: Deliverer) -> None:
        """A package that is current gets no approval, because somebody else's rerender could use it later."""
        deliverer.follow_results()
        record, order = deliverer.record, deliverer.record.package
        if deliverer.due and order and order.awaits_approval(record.job):
            approved = replace(record, package=replace(order, approved_job=record.job.hex()))
            await self._install(Deliverer(self._context, approved, deliverer.frames))

    async def _with_progress(self, record: DeliveryRecord) -> DeliveryRecord:
        """Adds what the job has written to the same place so far."""
        job, destination = record.job, record.destination
        if (old := self._deliverers.get(job)) is None:
            self._successions.pass_over(job)
        else:
            old.follow_results()
            beside = destination.beside or old.record.destination.beside
            record = replace(record, destination=replace(record.destination, beside=beside))
            if record.writes_like(old.record):
                await old.try_to_check_owners()
                place = await in_own_thread(partial(self._continued_place, record.place, old.record.place))
                chosen = set(frames_in(old.record.written)).intersection(record.chosen(old.frames))
                missing, lacking = await in_own_thread(partial(place.missing, chosen, beside))
                if destination.update:  # the planner has compared the files with their receipts
                    missing, lacking = tuple(chosen), set()
                record = replace(record, place=place).continuing(old.record, old.frames)
                record = record.with_outdated(missing).with_incomplete(lacking)
        if destination.deliver and not (
            destination.overwrite or destination.update or destination.skip_existing
        ):
            due = record.due(self._host.view(job).manifest.frames)
            record = record.with_outdated(
                await in_own_thread(lambda: unreported_frames(self._context.records(), record, due))
            )
        return record

    def _continued_place(self, new: Place, old: Place) -> Place:
        """Raises OtherDrive."""
        self._drives.check_same_drive(new.mount, new.real_folder)
        return new if self._drives.is_forgotten(old.mount) else new.instead_of(old)

    async def inherit(self, job: JobId, source: JobId) -> None:
        """Gives `job` the destination of `source`, which it succeeds, if this machine has one."""
        await self._successions.inherit(job, source)

    async def note_written(self, job: JobId, report: WrittenFrames) -> None:
        """Counts frames that a client has written. A copy in another place counts only if it is more complete, and never
        against a delivery by the node. Raises BadFrameSet, BadDestination, BadOutput."""
        view = self._host.view(job)
        record = await self._locate(job, view.manifest, replace(report.destination, deliver=False))
        rendered = self._host.views.ended_frames(job)[0]
        frames = frames_in(report.frames).intersection(rendered)
        kept, left = frames_in(report.kept), frames_in(report.left).intersection(view.manifest.frames)
        if not report.claimed:
            with suppress(MeshError):  # the frames are written all the same
                await self._take(record, frames, Existing.OVERWRITE, partial(self._is_newer, view.manifest))
        record = replace(record, claimed=True)
        copy = Deliverer(self._context, record, view.manifest.frames)
        await self._takeovers.review_rivals(copy)
        if report.copy or not self._may_deliver(job, view.submitter):
            return
        if job not in self._deliverers and rendered:  # the user collects a job that was resubmitted earlier
            self._successions.pass_over(job)
        deliverer = self._deliverers.setdefault(job, copy)
        if record.writes_like(deliverer.record):
            deliverer.follow_results()
            record = deliverer.record
            record = replace(record, claimed=record.claimed or not deliverer.due)
        elif (
            deliverer.record.destination.deliver
            or deliverer.due  # the node is replacing frames that were rendered again
            or record.destination.frames
            or len(frames) <= len(frames_in(deliverer.record.written))
        ):
            return
        is_new_place = deliverer is copy or not record.writes_like(deliverer.record)
        deliverer.change(record.with_report(frames, kept, left))
        if is_new_place:  # the node writes there after a retry or a rerender
            with suppress(HomeUnwritable), trio.move_on_after(DISK_SECONDS):
                await self._take_baseline(record, view.manifest.frames)
        # A client also reports frames that were taken over since, and those whose extra files it had to leave.
        if record.ceded or record.replaced or deliverer is copy:
            deliverer.owners_changed()
            with trio.move_on_after(DISK_SECONDS):
                await deliverer.try_to_check_owners()
        deliverer.report()
        await self.verdicts.review()
        await deliverer.try_to_save()
        await self._successions.carry_over(job)  # the client asks next who writes the successor's frames

    async def _locate(self, job: JobId, manifest: Manifest, destination: Destination) -> DeliveryRecord:
        """A record in which nothing is written yet."""
        frames = manifest.frames
        if destination.frames:
            frames = select_frames(manifest.name, frames, destination.frames)
            destination = replace(destination, frames=format_frames(frames))
        place = await in_own_thread(
            partial(locate, destination, manifest.name, len(frames), manifest.picture.files)
        )
        await in_own_thread(
            partial(self._drives.remember_folder, place.mount, place.folder, place.real_folder)
        )
        views = self._host.views
        epochs = tuple(one.epoch for one in views.rerenders(job))
        return DeliveryRecord(
            job, destination, place, rerenders=epochs, corrected=views.incorrect_results(job)
        )

    async def _prepare(
        self, record: DeliveryRecord, manifest: Manifest, keeps: Callable[[str], bool] = lambda _: False
    ) -> Deliverer:
        """Checks a new record against the disk and the owners of its files, takes these over, and saves it.
        `keeps` is as in `Owners.take`."""
        due, place, existing = record.due(manifest.frames), record.place, existing_of(record.destination)
        if record.destination.deliver:
            foreign = sorted(due.difference(record.own(), frames_in(record.begun)))
            await in_own_thread(partial(place.check, foreign, existing))
            await self._take(record, due, existing, keeps)
        deliverer = Deliverer(
            self._context, replace(record, claimed=record.destination.deliver), manifest.frames
        )
        await deliverer.save()
        return deliverer

    async def _take_baseline(self, record: DeliveryRecord, frames: Sequence[int], asked_ns: int = 0) -> None:
        """Call it after the claim, when older jobs no longer write these files. Raises HomeUnwritable."""
        await in_own_thread(partial(self._context.baselines.take, record, frames, asked_ns))

    async def _take(
        self,
        record: DeliveryRecord,
        frames: Collection[int],
        existing: Existing,
        keeps: Callable[[str], bool],
    ) -> None:
        """Raises DestinationBusy, OwnerNotRecorded, NotMounted, LeadsOutside and the errors of the disk."""
        job, ask = record.job.hex(), trio.from_thread.run_sync
        pattern = record.pattern

        def take() -> None:
            record.place.check_reachable()
            self._owners.check(job, pattern, frames, existing, lambda one: ask(self._pending, one))
            self._owners.take(job, pattern, frames, existing, lambda one: ask(keeps, one))

        try:
            await in_own_thread(take)
        except OSError as error:
            raise await in_own_thread(partial(disk_error, error, pattern.folder)) from error

    def _pending(self, owner: str) -> PendingWriter | None:
        job = JobId(bytes.fromhex(owner))
        view, deliverer = self._host.views.brief(job), self._deliverers.get(job)
        if view is None or (deliverer.state() if deliverer else view.delivery.state) not in UNDER_WAY:
            return None
        return PendingWriter(view.manifest.name, str(deliverer.record.place.pattern) if deliverer else "")

    def _is_newer(self, manifest: Manifest, owner: str) -> bool:
        """Whether this machine submitted the job `owner` later. Other machines' clocks are not comparable."""
        view = self._host.views.brief(JobId(bytes.fromhex(owner)))
        return (
            view is not None
            and view.submitter == self._host.me
            and self._host.clock().is_later(view.manifest.submitted_ms, manifest.submitted_ms)
        )

    async def _install(self, new: Deliverer) -> None:
        """The rivals would learn of a takeover before their next write. They read it now, so that their status is right at once."""
        deliverer = self._deliverers.setdefault(new.record.job, new)
        if deliverer is not new:
            deliverer.change(new.record)
            self._missing.forget(new.record.job)
            await deliverer.leave_old_place()
        every = self._deliverers.rivals(deliverer)
        rivals = [one for one in every if one.due or self._has_just_ceded(one, new.record.job)]
        with trio.move_on_after(DISK_SECONDS):
            for other in rivals:
                due, was_under_way = other.due, other.state() in UNDER_WAY
                await other.try_to_check_owners()
                has_lost = was_under_way and not deliverer.due.isdisjoint(due.difference(other.due))
                if has_lost or (deliverer is new and self._has_just_ceded(other, new.record.job)):
                    displaced = tuple(dict.fromkeys((*deliverer.record.displaced, other.record.job)))
                    deliverer.change(replace(deliverer.record, displaced=displaced))
        for one in (deliverer, *rivals):
            one.report()
        await self.verdicts.review()
        for one in (deliverer, *rivals):
            await one.try_to_save()

    def _has_just_ceded(self, rival: Deliverer, job: JobId) -> bool:
        """A rival's own turn may read the claims between the new job's claim and its installation."""
        view = self._host.views.brief(rival.record.job) if job in rival.record.ceded_to else None
        return view is not None and view.state not in ENDED and rival.record.destination.deliver

    # --- running --------------------------------------------------------------------------------------

    async def run(self) -> None:
        """Serves until cancelled."""
        await self._dispatcher.run()

    def dispatch(self, nursery: trio.Nursery) -> float:
        """One round of `run`."""
        return self._dispatcher.dispatch(nursery)

    def check(self) -> None:
        """Assert that no index is stale, and that no change was missed. This is expensive, and meant for tests."""
        self._deliverers.check()
        self._dispatcher.check()
        self.verdicts.check()

    def _announce_problem(self, job: JobId) -> None:
        self.on_problem(job)

    def _announce_missing(self, job: JobId) -> None:
        self.on_problem(job)
        self._host.revision.bump()

    def _announce_command_failure(self, job: JobId, reason: str) -> None:
        self.on_command_failure(job, reason)

    def _arrived(self, job: JobId, written: FrameWritten) -> None:
        files = tuple(file for file, _ in written.files)
        self._recent.append((next(self._numbers), job, DeliveredFrame(written.frame, files, written.kept)))
