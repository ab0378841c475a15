"""Notices when this node replaces the files of a job that its data folder has forgotten (docs/design/restores.md).

After a restore, the farm still knows the later jobs and their delivery reports. Their destinations and claims are lost, so no
deliverer would ever find that they have lost their files.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

import trio

from mesh.jobs.results.receipts import Receipts
from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.services.delivery.baselines import Baseline
from mesh.services.delivery.deliverer import Deliverer
from mesh.services.delivery.host import DeliveryHost
from mesh.services.delivery.threads import in_own_thread
from mesh.wire.jobs import EditName

_NS_PER_MS = 1_000_000


class ForgottenJob(NamedTuple):
    job: JobId
    manifest: Manifest
    reported_ms: int
    """When it last reported written frames."""


class ReplacedFile(NamedTuple):
    """A file without a receipt that this node has replaced. The times are by this machine's clock."""

    frame: int
    found_ms: int
    earliest_ms: int
    latest_ms: int
    """It was written between these two times."""


class ForgottenJobs:
    def __init__(
        self,
        host: DeliveryHost,
        deliverers: Mapping[JobId, Deliverer],
        receipts: Callable[[], Receipts],
        report_loss: Callable[[JobId], None],
    ) -> None:
        """`receipts` must read only the data folder."""
        self._host, self._deliverers = host, deliverers
        self._receipts, self._report_loss = receipts, report_loss
        self._forgotten: set[JobId] = set()
        self._reviewed: dict[JobId, int] = {}
        """The `turns_written` of each delivery at its last review."""
        self._is_reviewing = False

    def dispatch(self, nursery: trio.Nursery) -> None:
        """Review the deliveries that have written frames. The farm may report a forgotten job only after those writes."""
        if self._is_reviewing or not self._deliverers:
            return
        forgotten = set(filter(self._is_forgotten, self._host.views.jobs()))
        if forgotten != self._forgotten:
            self._forgotten, self._reviewed = forgotten, {}
        if not forgotten:
            return
        due = [
            deliverer
            for job, deliverer in self._deliverers.items()
            if deliverer.record.has_written and self._reviewed.get(job) != deliverer.turns_written
        ]
        if due:
            self._is_reviewing = True
            nursery.start_soon(self._review_all, due)

    def _is_forgotten(self, job: JobId) -> bool:
        views = self._host.views
        if job in self._deliverers or views.submitter(job) != self._host.me or views.is_unlisted(job):
            return False
        return any(edit.name == EditName.DELIVERED and edit.number for edit in views.edits(job))

    async def _review_all(self, deliverers: Iterable[Deliverer]) -> None:
        try:
            for deliverer in deliverers:
                turns = deliverer.turns_written
                with suppress(OSError):
                    await self._review(deliverer)
                self._reviewed[deliverer.record.job] = turns
        finally:
            self._is_reviewing = False
        self._host.revision.bump()

    async def _review(self, deliverer: Deliverer) -> None:
        views, record = self._host.views, deliverer.record
        baselines = await deliverer.baselines()
        files = await in_own_thread(
            partial(_replaced_files, self._receipts(), record.place.real_folder, baselines)
        )
        if not files or (manifest := views.manifest(record.job)) is None:
            return
        forgotten = [
            ForgottenJob(job, view.manifest, view.delivery.unix_ms)
            for job in self._forgotten
            if job not in self._deliverers and (view := views.job(job, shares=False))
        ]
        for job in {job for file in files for job in possible_writers(file, manifest.name, forgotten)}:
            if not views.findings(job).lost_files:
                self._report_loss(job)


def possible_writers(file: ReplacedFile, name: str, jobs: Iterable[ForgottenJob]) -> set[JobId]:
    """The jobs that may have written a file which a job called `name` has replaced.

    The farm knows no paths, so the file's time and the jobs' names are the only evidence. A clock may have been set, and a new
    version may have another name. So unless both point to the same job, either is enough to take a check mark away.
    """
    named, timely = set(), set()
    for job, manifest, reported_ms in jobs:
        if file.frame not in manifest.frames or manifest.submitted_ms > file.found_ms:
            continue
        if manifest.name == name:
            named.add(job)
        if manifest.submitted_ms <= file.latest_ms and file.earliest_ms <= reported_ms:
            timely.add(job)
    return (named & timely) or (named | timely)


def _replaced_files(receipts: Receipts, folder: str, baselines: Sequence[Baseline]) -> list[ReplacedFile]:
    """It blocks, but does not touch the destination."""
    replaced = []
    for baseline in baselines:
        if (clock := baseline.clock) is None:
            continue
        found_ms = baseline.asked_ns // _NS_PER_MS
        error_ms = clock.error_ns // _NS_PER_MS
        for file in baseline.files:
            path = os.path.normpath(os.path.join(folder, file.name))
            writes = [receipt for receipt in receipts.own_history(path) if receipt.digest]
            is_known = any(receipt.digest == file.digest for receipt in writes)
            if file.stamp and writes and writes[0].unix_ms >= found_ms and not is_known:
                written_ms = (file.modified_ns - clock.lead_ns) // _NS_PER_MS
                replaced.append(
                    ReplacedFile(writes[0].frame, found_ms, written_ms - error_ms, written_ms + error_ms)
                )
    return replaced
