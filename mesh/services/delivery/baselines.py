"""A *baseline* records which files a destination had when the user asked for frames there (docs/design/restores.md).

Baselines are stored apart from the delivery's record, which is saved after every turn of writing. Every function blocks.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from mesh.blocks.record_file import RecordFile
from mesh.config.paths import Paths
from mesh.errors import MeshError
from mesh.jobs.results.digests import mark_at, read_digest, stamp_at
from mesh.jobs.results.outputs import OutputPattern, work_folder
from mesh.jobs.results.receipts import Receipts
from mesh.lazy.dataclasses import dataclass
from mesh.model.frames import covers, format_frames
from mesh.model.ids import JobId
from mesh.services.delivery.record import DeliveryRecord, frames_in
from mesh.services.delivery.uptime import Uptime
from mesh.services.shelf import checked_json_file, write_record
from mesh.system import files
from mesh.system.real_paths import real_path
from mesh.system.volume_clock import VolumeClock, read_clock

_FOLDER = "baselines"
_MAX_SINGLE_LOOKUPS = 256
"""For more frames, listing their folder is faster than asking for each file."""
_MAX_READ_BYTES, _COST_OF_OPENING = 16 << 20, 64 << 10
"""The user waits for a baseline, so only this much gets digests."""


@dataclass(frozen=True, slots=True)
class FoundFile:
    name: str
    """Its `name_in` the destination."""
    stamp: str
    digest: str = ""

    def is_at(self, path: str) -> bool:
        return read_digest(path) == self.digest if self.digest else stamp_at(path) == self.stamp


@dataclass(frozen=True, slots=True)
class Baseline:
    frames: str
    asked_ns: int
    """When the user asked for these frames."""
    run: str = ""
    """The `Uptime.token` of that time, if it is known."""
    clock: VolumeClock | None = None
    """The volume's clock at that time. It is None if the destination was not inspected then, and `files` says nothing."""
    files: tuple[FoundFile, ...] = ()
    """The existing files of `frames` that did not match their receipt, or had none."""
    others: tuple[str, ...] = ()
    """The extra files that were looked for, as in `OutputPattern`."""


@dataclass(frozen=True, slots=True)
class _StoredBaselines:
    newest_first: tuple[Baseline, ...] = ()


class Baselines:
    def __init__(self, paths: Paths, uptime: Uptime) -> None:
        self._paths, self._uptime = paths, uptime
        self._changing = threading.Lock()

    def of(self, job: JobId, frames: Sequence[int], submitted_ms: int) -> tuple[Baseline, ...]:
        """A job's baselines, the newest first. Frames without one, as from release 0.5.0, count as asked for at the submission."""
        return (*self._read(job), Baseline(format_frames(frames), submitted_ms * 1_000_000))

    def take(self, record: DeliveryRecord, frames: Sequence[int], asked_ns: int = 0) -> None:
        """Record that the user has asked for these frames, just now or at `asked_ns`. Raises HomeUnwritable."""
        if asked_ns and not self._uptime.includes(asked_ns):
            baseline = Baseline(format_frames(frames), asked_ns)
        else:
            baseline = Baseline(format_frames(frames), time.time_ns(), self._uptime.token)
            with suppress(OSError, MeshError):  # the delivery reports what is wrong with the disk
                baseline = self._inspected(baseline, record, frames)
        with self._changing:
            kept = (old for old in self._read(record.job) if not covers(frames, frames_in(old.frames)))
            self.save(record.job, (baseline, *kept))

    def save(self, job: JobId, newest_first: tuple[Baseline, ...]) -> None:
        """Raises HomeUnwritable."""
        write_record(self._file(job), _StoredBaselines(newest_first))

    def forget(self, job: JobId) -> None:
        """Raises OSError."""
        files.remove(self._file(job).path)

    def forget_all_but(self, jobs: Iterable[JobId]) -> None:
        """A delivery's record may have been damaged, or never saved. Call this before the node accepts requests."""
        used = {self._file(job).path for job in jobs}
        with suppress(OSError):
            for path in set((self._paths.home / _FOLDER).iterdir()) - used:
                files.remove(path)

    def _inspected(self, baseline: Baseline, record: DeliveryRecord, frames: Sequence[int]) -> Baseline:
        record.place.check_reachable()
        pattern = record.pattern
        with work_folder(pattern) as work:
            clock = read_clock(work)
        found, unread_bytes = [], _MAX_READ_BYTES
        # The newest come first, because a coarse stamp can stay the same if they are rewritten at once.
        for status, file in sorted(self._without_receipts(pattern, frames), key=lambda one: -one[0].st_mtime):
            unread_bytes -= status.st_size + _COST_OF_OPENING
            digest = read_digest(str(file)) if unread_bytes >= 0 else ""
            found.append(FoundFile(name_in(pattern, file), stamp_at(str(file)), digest))
        return replace(baseline, clock=clock, files=tuple(found), others=pattern.others)

    def _without_receipts(
        self, pattern: OutputPattern, frames: Sequence[int]
    ) -> Iterator[tuple[os.stat_result, Path]]:
        receipts = Receipts(self._paths.owners)  # without the copies on shared volumes
        for part in pattern.with_others():
            real = real_path(part.folder)
            likely = part.listed(frames) if len(frames) > _MAX_SINGLE_LOOKUPS else frames
            for file in {file for frame in likely for file in part.files(frame)}:
                if status := status_of(file):
                    path = os.path.join(real, file.name)
                    receipt = receipts.own(path)
                    if receipt is None or receipt.mark != mark_at(path):
                        yield status, file

    def _read(self, job: JobId) -> tuple[Baseline, ...]:
        return stored_baselines(self._paths, job)

    def _file(self, job: JobId) -> RecordFile[_StoredBaselines]:
        return _file_of(self._paths, job)


def stored_baselines(paths: Paths, job: JobId) -> tuple[Baseline, ...]:
    """The newest comes first. A command may call this while the node runs."""
    return (_file_of(paths, job).read_if_intact() or _StoredBaselines()).newest_first


def _file_of(paths: Paths, job: JobId) -> RecordFile[_StoredBaselines]:
    return checked_json_file(paths.home / _FOLDER / f"{job.hex()}.json", _StoredBaselines)


def name_in(pattern: OutputPattern, file: Path) -> str:
    return Path(os.path.relpath(file, pattern.folder)).as_posix()


def status_of(file: Path) -> os.stat_result | None:
    """None if there is no such file. A package has the status of its asset map. Raises OSError."""
    try:
        return os.stat(file / "ASSETMAP.xml" if file.is_dir() else file)
    except (FileNotFoundError, NotADirectoryError):
        return None
