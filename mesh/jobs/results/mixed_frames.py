"""Finds frames that have new files beside old ones, such as a new pass beside the image of an earlier version."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from mesh.errors import marked
from mesh.jobs.results.collection import FrameWritten
from mesh.jobs.results.receipts import real_file
from mesh.jobs.results.recipes import Records
from mesh.jobs.results.version_rule import are_one_version
from mesh.model.frames import frames_in_words


def old_files(records: Records, job: str, written: FrameWritten) -> list[str]:
    """The kept files of a frame that are not known to be of the job's version. A retouched file keeps its version."""

    def is_current(file: str) -> bool:
        receipt = records.receipts.own(real_file(file))
        return (
            receipt is not None
            and receipt.epoch >= written.epoch
            and are_one_version(records, receipt.job, job)
        )

    return [file for file in written.kept if not is_current(file)]


def mixed_frames_warning(records: Records, job: str, written: Iterable[FrameWritten]) -> str:
    """Empty if none of these frames is mixed."""
    partly_kept = (frame for frame in written if len(frame.kept) < len(frame.files))
    mixed = {frame.frame: files[0] for frame in partly_kept if (files := old_files(records, job, frame))}
    return mixed_frames_text(mixed.keys(), mixed[min(mixed)]) if mixed else ""


def mixed_frames_text(frames: Collection[int], example: str) -> str:
    return marked(
        "--skip-existing mixes new files with old ones in {frames}: it keeps {example}, which may be of "
        "an earlier version. To replace whole frames, use --overwrite instead",
        frames=frames_in_words(frames),
        example=example,
    )
