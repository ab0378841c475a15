"""Compares a job's files and inputs with the disk as it is now. This is information only, and changes no verdict."""

from __future__ import annotations

import os
from itertools import islice
from pathlib import Path

from mesh.api.bodies.delivery import DeliveryDetail, FilesOnDisk
from mesh.engines.payloads.complete import is_complete
from mesh.jobs.results.destination import delivered_pattern
from mesh.jobs.results.freshness import changed_inputs, frame_files
from mesh.jobs.results.recipes import Records
from mesh.jobs.results.resaves import Resaves
from mesh.model.frames import format_frames, parse_frames

_MAX_CHANGES = 5


def files_on_disk(records: Records, job: str, detail: DeliveryDetail) -> FilesOnDisk:
    """Compare a job's delivered files and its inputs with the disk. It blocks, and reads the files whose
    marks have changed."""
    missing, edited, kept = set(), set(), set()
    pattern = delivered_pattern(detail)
    for frame, path in frame_files(pattern, parse_frames(detail.written)) if detail.written else ():
        if _was_kept(records, job, path):
            kept.add(frame)
        receipt = records.receipts.own(path)
        if receipt is not None and (receipt.job != job or records.digest(path, receipt) == receipt.digest):
            continue
        if not (os.path.isdir(path) or is_complete(Path(path))):
            missing.add(frame)
        elif receipt is not None and records.receipts.newest(path) == receipt:
            edited.add(frame)
    recipe = records.recipe(job)
    inputs = (
        recipe.inputs if recipe and not recipe.scan.get("is_copy") else ()
    )  # such as an upload, which is gone
    changes = islice(changed_inputs(records, inputs), _MAX_CHANGES)
    return FilesOnDisk(
        True,
        format_frames(missing),
        format_frames(edited - missing),
        tuple(changes),
        format_frames(kept - missing),
    )


def _was_kept(records: Records, job: str, path: str) -> bool:
    """A job's receipt for a file that it has kept has no digest."""
    own = [receipt for receipt in records.receipts.own_history(path) if receipt.job == job]
    return bool(own) and not any(receipt.digest for receipt in own)


def compared_scene_changes(records: Records, job: str) -> tuple[str, ...]:
    """Return `scene_changes` without the saves that cannot reach the picture. This may start a renderer, and take minutes."""
    recipe = records.recipe(job)
    return tuple(islice(Resaves(records).changes_on_disk(job, recipe), _MAX_CHANGES)) if recipe else ()
