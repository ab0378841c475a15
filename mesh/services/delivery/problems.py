"""Makes the problems of a delivery that is held or has stopped, from its record."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from mesh.api.convert import to_json
from mesh.engines.output.writer_client import NameTaken
from mesh.errors import OtherDrive
from mesh.lazy.dataclasses import dataclass
from mesh.model.frames import format_frames, frames_in_words
from mesh.model.problems.actions import JobRef
from mesh.model.problems.fix import FixRole
from mesh.model.problems.kinds import deliveries as kinds
from mesh.model.problems.local_actions import FileChoice
from mesh.model.problems.problem import Problem
from mesh.services.delivery.record import DeliveryRecord, frames_in


@dataclass(frozen=True, slots=True)
class DeliveryProblems:
    job: JobRef
    record: DeliveryRecord
    frames: Sequence[int]
    """All frames of the job."""
    role: FixRole
    """Who may keep or replace files."""

    def cannot_write(self, cause: Exception) -> Problem:
        return kinds.cannot_write(self.job, reason=_clause(cause), is_package=bool(self.record.package))

    def drive_absent(self) -> Problem:
        place, is_package = self.record.place, bool(self.record.package)
        return kinds.drive_absent(self.job, mount=place.mount, folder=place.folder, is_package=is_package)

    def other_drive(self, error: OtherDrive) -> Problem:
        return kinds.other_drive(self.job, mount=error.mount, folder=str(error.details["folder"]))

    def drive_silent(self) -> Problem:
        return kinds.drive_silent(self.job, mount=self.record.place.mount, folder=self.record.place.folder)

    def file_in_use(self, error: Exception) -> Problem:
        return kinds.file_in_use(self.job, reason=_clause(error))

    def frames_unavailable(self, message: str) -> Problem:
        return kinds.frames_unavailable(self.job, reason=_clause(message))

    def writing_package(self, progress: str) -> Problem | None:
        return kinds.writing_package(self.job, progress=progress) if progress else None

    def in_the_way(self, error: NameTaken) -> Problem:
        choice = self._choice(self.record.due(self.frames))
        return kinds.file_in_the_way(self.job, choice, reason=_clause(error))

    def written_while_off(self, held: Collection[int], file: str) -> Problem:
        """`file` is the first that is in the way."""
        choice = self._choice(held)
        if self.record.package:
            return kinds.package_written_while_off(self.job, choice, file=file)
        return kinds.written_while_off(
            self.job, choice, file=file, frames=frames_in_words(held), count=len(held)
        )

    def files_kept(self) -> Problem:
        place, kept = self.record.place, frames_in(self.record.spared)
        is_one_file = len(self.frames) == 1 and "#" not in place.stem  # a movie counts as one frame
        files = str(place.pattern) if is_one_file else f"the files of {frames_in_words(kept)}"
        return kinds.files_kept(self.job, self._choice(kept), files=files, is_one_file=is_one_file)

    def _choice(self, named: Collection[int]) -> FileChoice:
        """It covers only the `named` frames. Otherwise it would also replace the files of frames that are not rendered
        yet, take back those that other jobs own, and add those that nobody has asked for."""
        record = self.record
        is_whole = len(named) + len(frames_in(record.written)) == len(self.frames)
        covers_all = record.package or (is_whole and not record.ceded and not record.replaced)
        destination = replace(
            record.destination, overwrite=False, skip_existing=False, update=False, deliver=True
        )
        return FileChoice(
            self.job, to_json(destination), "" if covers_all else format_frames(named), self.role
        )


def _clause(message: Exception | str) -> str:
    return str(message).rstrip(".")
