"""The messages of a delivery that is held or has stopped, each with its remedy."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from mesh.engines.output.writer_client import NameTaken
from mesh.jobs.results.drives import forget_command
from mesh.model.frames import format_frames, frames_in_words
from mesh.model.ids import short
from mesh.model.kinds import Kind
from mesh.model.status import JobStatus
from mesh.services.delivery.record import DeliveryRecord, frames_in


def cannot_write(record: DeliveryRecord, cause: Exception | str) -> str:
    reason, job = str(cause).rstrip("."), short(record.job)
    if record.package:
        return f"{reason}. This node keeps trying, until you run: mesh delete {job}"
    return f"{reason}. This node keeps trying; to use another folder, run: mesh collect {job} --deliver -o FOLDER"


def waits_for_drive(record: DeliveryRecord) -> str:
    place = record.place
    problem = cannot_write(
        record, f"{place.mount} is not mounted, so frames cannot be written to {place.folder}"
    )
    return f"{problem}. If the folder has moved to another disk for good, run: {forget_command(place.mount)}"


def in_the_way(record: DeliveryRecord, error: NameTaken) -> str:
    command = f"mesh collect {short(record.job)} --deliver"
    return f"{error} Keep existing files with `{command} --skip-existing`, or replace them with `{command} --overwrite`"


def written_while_off(record: DeliveryRecord, frames: Sequence[int], held: Collection[int], file: str) -> str:
    """`frames` are all frames of the job, and `file` is the first that is in the way."""
    command = _collect_command(record, frames, held)
    cause = "while this node was off, as far as its data folder knows, and may be from a newer job"
    if record.package:
        delete = f"mesh delete {short(record.job)}"
        return (
            f"{file} was written {cause}. Replace it with `{command} --overwrite`, or keep it with `{delete}`"
        )
    if len(held) > 1:
        what = f"the files of {frames_in_words(held)}, such as {file}, were written"
        them = "them"
    else:
        what = f"{file} was written"
        them = "it"
    return f"{what} {cause}. Replace {them} with `{command} --overwrite`, or keep {them} with `{command} --skip-existing`"


def destination_is_lost(job: JobStatus) -> str:
    cause = "this machine no longer knows its output folder, because its data folder was restored or damaged"
    if job.kind is Kind.PACKAGE:
        return f"{cause}. Make the package again with `mesh package`"
    return f"{cause}. Choose the folder with `mesh collect {job.short} --deliver -o FOLDER`"


def spared(record: DeliveryRecord, frames: Sequence[int]) -> str:
    kept = frames_in(record.spared)
    command = _collect_command(record, frames, kept)
    if len(frames) == 1 and "#" not in record.place.stem:  # a movie counts as one frame
        return (
            f"--update has kept {record.place.pattern}, which was changed or is not from this shot. "
            f"It may be newer than this job's file. If you no longer need it, replace it with `{command} --overwrite`"
        )
    return (
        f"--update has kept the files of {frames_in_words(kept)}, which were changed or are not from this shot. "
        f"They may be newer than this job's frames. If you no longer need them, replace them with `{command} --overwrite`"
    )


def _collect_command(record: DeliveryRecord, frames: Sequence[int], named: Collection[int]) -> str:
    """It covers only the `named` frames. Without --frames, it would also replace the files of frames that are not rendered
    yet, take back those that other jobs own, and add those that nobody has asked for."""
    command = f"mesh collect {short(record.job)} --deliver"
    is_whole = len(named) + len(frames_in(record.written)) == len(frames)
    if record.package or (is_whole and not record.ceded and not record.replaced):
        return command
    return f"{command} --frames {format_frames(named)}"
