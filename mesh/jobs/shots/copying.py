"""Collects the frames of a shot whose jobs have left the farm, by copying their delivered files."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from mesh.api.client import ApiClient
from mesh.engines.payloads.complete import is_complete
from mesh.engines.protocol import Existing
from mesh.errors import ExitCode, MeshError
from mesh.jobs.results.client_delivery import claim_names
from mesh.jobs.results.collection import FrameWritten
from mesh.jobs.results.destination import check_spares_originals
from mesh.jobs.results.outputs import OutputExists, OutputPattern, disk_error, work_folder
from mesh.jobs.results.receipts import look_key, real_file
from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.whole import DeliveredFile, WholeShot
from mesh.model.frames import frames_in_words
from mesh.model.look import Look
from mesh.system.staging import publish_file


class OnlyFilesRemain(MeshError):
    """The farm no longer has {frames} of {name}, so only the delivered files can be copied, and {reason}."""

    kind = "OnlyFilesRemain"
    exit_code = ExitCode.USAGE


Copies = dict[int, list[tuple[DeliveredFile, Path]]]
"""For each frame, its files with their targets."""


def files_in_formats(shot: WholeShot, frame: int, endings: Sequence[str]) -> list[DeliveredFile]:
    """Only the built-in renderer has a choice of formats. Raises OnlyFilesRemain."""
    files = list(shot.files(frame))
    if shot.renderer_files:
        return files
    if not {file.path.suffix for file in files}.issuperset(endings):
        formats = ",".join(file.path.suffix[1:] for file in files)
        reason = f"they are not in every format that you have asked for. Add --format {formats}"
        raise OnlyFilesRemain(frames=frames_in_words([frame]), name=shot.name, reason=reason)
    return [file for file in files if file.path.suffix in endings]


def plan_copies(shot: WholeShot, pattern: OutputPattern, look: Look, existing: Existing) -> Copies:
    """Cover the frames that only the delivered files have. Raises OnlyFilesRemain, OutputExists and ReplacesInput."""
    copies: Copies = {}
    for frame in shot.frames:
        if frame in shot.jobs or not shot.files(frame):
            continue
        files = files_in_formats(shot, frame, pattern.endings)
        if not shot.renderer_files and any(file.receipt.look != look_key(look) for file in files):
            reason = "they were written with other options for the view. Use those of the submission"
            raise OnlyFilesRemain(frames=frames_in_words([frame]), name=shot.name, reason=reason)
        targets = [(file, pattern.folder / file.name_for(pattern.file_name(frame))) for file in files]
        if existing is Existing.REFUSE and (there := [path for _, path in targets if path.exists()]):
            raise OutputExists(names=there[0].name, folder=there[0].parent)
        copies[frame] = targets
    check_spares_originals(shot.newest.recipe, pattern, list(copies))
    return copies


def check_targets_are_older(copies: Copies) -> None:
    """For --overwrite-older. Raises OutputExists."""
    for file, target in (pair for pairs in copies.values() for pair in pairs):
        if (
            target.exists()
            and os.stat(target).st_mtime * 1000 > file.receipt.unix_ms
            and not _is_itself(file, target)
        ):
            raise OutputExists(names=f"{target.name}, which may be newer,", folder=target.parent)


def copy_frames(
    client: ApiClient, shot: WholeShot, copies: Copies, pattern: OutputPattern, existing: Existing
) -> Iterator[FrameWritten]:
    """The copies get the receipts of their originals. Raises ShotIncomplete, DestinationBusy and the errors of the disk."""
    due = {frame: [pair for pair in pairs if _is_due(*pair, existing)] for frame, pairs in copies.items()}
    due = {frame: pairs for frame, pairs in due.items() if pairs}
    if not due:
        return
    receipts = Records.of(client.paths).receipts
    with work_folder(pattern) as work:
        for job in {pairs[0][0].receipt.job for pairs in due.values()}:
            frames = [frame for frame, pairs in due.items() if pairs[0][0].receipt.job == job]
            claim_names(client, job, pattern, frames, existing)
        for frame, pairs in due.items():
            try:
                if not all(file.copy_to(work / str(at)) for at, (file, _) in enumerate(pairs)):
                    raise shot.incomplete([frame])
                for at, (_, target) in enumerate(pairs):
                    target.parent.mkdir(parents=True, exist_ok=True)
                    publish_file(work / str(at), target)
            except OSError as error:
                raise disk_error(error, pattern.folder) from error
            receipts.add(pattern.folder, ((target, file.receipt) for file, target in pairs))
            yield FrameWritten(frame, tuple((str(target), file.receipt.digest) for file, target in pairs), ())


def _is_due(file: DeliveredFile, target: Path, existing: Existing) -> bool:
    return not (_is_itself(file, target) or (existing is Existing.SKIP and is_complete(target)))


def _is_itself(file: DeliveredFile, target: Path) -> bool:
    return real_file(target) == real_file(file.path)
