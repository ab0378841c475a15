"""Remembers which delivered files were absent when somebody last checked, so that every view can report them."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace

from mesh.jobs.results.drives import Drives
from mesh.jobs.results.freshness import frame_files
from mesh.model.frames import frames_in_words
from mesh.model.ids import JobId
from mesh.model.problems.kinds.deliveries import files_missing
from mesh.model.problems.problem import worst_first
from mesh.model.status import JobStatus
from mesh.model.status_problems import ref_of
from mesh.model.verdict import Verdict
from mesh.services.delivery.deliverer import Deliverer
from mesh.services.delivery.record import DeliveryRecord, frames_in
from mesh.services.delivery.threads import in_own_thread


class VanishedFiles:
    def __init__(
        self, deliverers: Mapping[JobId, Deliverer], drives: Drives, on_change: Callable[[JobId], None]
    ) -> None:
        self._deliverers, self._drives, self._on_change = deliverers, drives, on_change
        self._found: dict[JobId, tuple[DeliveryRecord, str]] = {}
        """The frames in words. A finding ends when its delivery has another record, or is requested again."""

    def __contains__(self, job: JobId) -> bool:
        return job in self._found

    def forget(self, job: JobId) -> None:
        """Comparing records is not enough: once the files are restored, the record equals the one that was checked."""
        if self._found.pop(job, None):
            self._on_change(job)

    async def check(self, job: JobId) -> None:
        if (deliverer := self._deliverers.get(job)) is None:
            return
        record = deliverer.record
        frames = await in_own_thread(lambda: self._absent_frames(record))
        before = self._found.pop(job, None)
        self._found = {other: found for other, found in self._found.items() if other in self._deliverers}
        if frames and deliverer.record == record:  # a restore may have begun during the check
            self._found[job] = record, frames_in_words(frames)
        if self._found.get(job) != before:
            self._on_change(job)

    def _absent_frames(self, record: DeliveryRecord) -> set[int]:
        """The files of a drive that is not mounted are not lost. It blocks."""
        with suppress(OSError):
            if not self._drives.missing([record.place.folder]):
                files = frame_files(record.place.pattern, frames_in(record.written))
                return {frame for frame, path in files if not os.path.exists(path)}
        return set()

    def describe(self, status: JobStatus, record: DeliveryRecord) -> JobStatus:
        checked, frames = self._found.get(record.job, (None, ""))
        if checked != record or status.verdict is not Verdict.CURRENT or status.newer_version:
            return status
        is_one_file = bool(status.movie or record.package)
        problem = files_missing(ref_of(status), frames="" if is_one_file else frames)
        return replace(status, problems=worst_first([*status.problems, problem]))
