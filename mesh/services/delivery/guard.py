"""Keeps a job from replacing files that were written while its node was off (docs/design/restores.md).

A restored data folder has no claim or receipt of the jobs that came after the backup, and the node cannot tell a restore from
a restart. So after any restart, a file is replaced only if something shows that the user's request covers it.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from mesh.jobs.results.digests import mark_at, stamp_at
from mesh.jobs.results.receipts import FileReceipt, real_file
from mesh.jobs.results.recipes import Records
from mesh.services.delivery.baselines import Baseline, name_in, status_of
from mesh.services.delivery.file_times import FileTimes
from mesh.services.delivery.record import DeliveryRecord, frames_in
from mesh.services.delivery.uptime import Uptime
from mesh.system.changes import change_times_ns
from mesh.system.staging import staging_folder
from mesh.system.volume_clock import VolumeClock, read_clock

_RECHECK_SECONDS = 10.0


class WrittenWhileOff(Exception):
    """A frame has a file that the job must not replace. `RestartGuard.blocking` names it."""


class RestartGuard:
    """It serves one delivery. The methods that touch the disk block, and raise OSError."""

    def __init__(
        self,
        record: DeliveryRecord,
        baselines: Sequence[Baseline],
        uptime: Uptime,
        records: Callable[[], Records],
    ) -> None:
        self._record, self._uptime, self._records = record, uptime, records
        self._baselines = [(frames_in(baseline.frames), baseline) for baseline in baselines]
        self._found = {file.name: file for baseline in reversed(baselines) for file in baseline.files}
        self._held = set(frames_in(record.held))
        self._stamps: dict[int, str] = {}
        self._rechecked_at = time.monotonic()
        self.blocking: dict[int, str] = {}
        """For each frame that is held, the first file in its way."""

    def applies_to(self, frame: int) -> bool:
        """Whether the node may have been off since the user asked for the frame."""
        return self._baseline(frame).run != self._uptime.token

    def check(self, frame: int, files: Iterable[tuple[str, str]], earlier: Mapping[str, str] = {}) -> None:
        """`files` has the path of each file that the frame would write, and its new digest. `earlier` has the digests of
        those that a rendering node has written from another result of the frame. Raises WrittenWhileOff."""
        records = self._records()
        for file, digest in files:
            stamp = stamp_at(file)
            if not self._may_replace(records, frame, Path(file), {digest, earlier.get(file, "")}):
                self.blocking[frame], self._stamps[frame] = file, stamp
                self._held.add(frame)
                raise WrittenWhileOff
        self.blocking.pop(frame, None)

    def check_package(self, frame: int) -> None:
        """Like `check`, for the folder that is the one file of all frames. Also raises the errors of `Place.check_reachable`."""
        order, place = self._record.package, self._record.place
        place.check_reachable()
        if order is not None and order.would_overwrite(place):
            self.check(frame, [(str(place.whole), "")])

    def lost_frames(self, written: Collection[int]) -> set[int]:
        """Return the frames in which something has replaced a file of this job while the node was off, and hold them.

        Also raises the errors of `Place.check_reachable`.
        """
        self._record.place.check_reachable()
        records = self._records()
        suspects = list(self._without_their_marks(records, written))
        if not suspects:
            return set()
        clock = self._read_clock()
        current = self._uptime.current()
        earlier = self._uptime.earlier()
        lost = set()
        for frame, path, status, receipt in suspects:
            # Files that rendering nodes have written have no marks, and a new mount can change all marks.
            # Without the times, each restart would read all those frames.
            times = FileTimes(*change_times_ns(status), self._baseline(frame), clock)
            if times.show_no_change_while_off(receipt.unix_ms * 1_000_000, current, earlier):
                continue
            if records.digest(path) not in ("", receipt.digest):
                lost.add(frame)
        self._held |= lost
        return lost

    def release_changed(self) -> None:
        """Give frames another attempt if the file in their way has changed or is gone. An attempt has to fetch the whole frame."""
        if time.monotonic() - self._rechecked_at >= _RECHECK_SECONDS:
            self.blocking = {
                frame: file for frame, file in self.blocking.items() if stamp_at(file) == self._stamps[frame]
            }
            self._rechecked_at = time.monotonic()

    def _baseline(self, frame: int) -> Baseline:
        return next(baseline for frames, baseline in self._baselines if frame in frames)

    def _without_their_marks(
        self, records: Records, frames: Iterable[int]
    ) -> Iterator[tuple[int, str, os.stat_result, FileReceipt]]:
        """Yield the files that this job has written last, and that may have changed. A file that it has kept is not among them."""
        pattern, job = self._record.place.pattern, self._record.job.hex()
        for frame in frames:
            for path in map(real_file, pattern.files(frame)):
                receipt = next(iter(records.receipts.own_history(path)), None)
                if receipt is None or receipt.job != job or not receipt.digest:
                    continue
                if receipt.mark != mark_at(path) and (status := status_of(Path(path))):
                    yield frame, path, status, receipt

    def _may_replace(self, records: Records, frame: int, file: Path, own_digests: Collection[str]) -> bool:
        status = status_of(file)
        if status is None or not status.st_size:
            return True
        baseline = self._baseline(frame)
        path = real_file(file)
        found = self._found.get(name_in(self._record.pattern, file))
        if found and found.is_at(path):
            return True
        receipts = records.receipts.own_history(path)
        digest = records.digest(path, records.receipts.own(path))
        if digest and (digest in own_digests or any(receipt.digest == digest for receipt in receipts)):
            return True
        if frame in self._held:  # no later change of a clock or of the file's times lifts a hold
            return False
        return self._has_harmless_times(status, baseline, self._is_new(frame, file, receipts))

    def _is_new(self, frame: int, file: Path, receipts: Sequence[FileReceipt]) -> bool:
        """Whether a file that matches nothing is known to have come after the request, whatever its times say."""
        baseline, record = self._baseline(frame), self._record
        if any(receipt.digest and receipt.job == record.job.hex() for receipt in receipts):
            return True
        pattern = record.place.pattern
        inspected = (pattern, *map(pattern.beside, baseline.others)) if baseline.clock else ()
        return any(file in part.files(frame) for part in inspected)

    def _has_harmless_times(self, status: os.stat_result, baseline: Baseline, is_new: bool) -> bool:
        times = FileTimes(*change_times_ns(status), baseline, self._read_clock())
        if not is_new and times.predate_request():
            return True
        return times.are_within(self._uptime.current(), self._uptime.earlier())

    def _read_clock(self) -> VolumeClock:
        with staging_folder(Path(self._record.place.folder), ".mesh-") as scratch:
            return read_clock(scratch)
