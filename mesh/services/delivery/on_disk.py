"""Compares a job's files and inputs with the disk as it is now. This is information only, and changes no verdict."""

from __future__ import annotations

import os
from itertools import islice
from pathlib import Path

from mesh.api.bodies.delivery import FilesOnDisk
from mesh.engines.payloads.complete import is_complete
from mesh.jobs.results.freshness import changed_inputs, frame_files
from mesh.jobs.results.recipes import Records
from mesh.model.frames import format_frames
from mesh.services.delivery.record import DeliveryRecord, frames_in

_MAX_CHANGES = 5


def files_on_disk(records: Records, job: str, record: DeliveryRecord | None) -> FilesOnDisk:
    """It blocks, and reads the files whose marks have changed."""
    missing, edited = set(), set()
    for frame, path in frame_files(record.place.pattern, frames_in(record.written)) if record else ():
        receipt = records.receipts.own(path)
        if receipt is not None and records.digest(path, receipt) == receipt.digest:
            continue
        if not (os.path.isdir(path) or is_complete(Path(path))):
            missing.add(frame)
        elif receipt is not None and receipt.job == job and records.receipts.newest(path) == receipt:
            edited.add(frame)
    recipe = records.recipe(job)
    changes = islice(changed_inputs(records, recipe.inputs if recipe else ()), _MAX_CHANGES)
    return FilesOnDisk(True, format_frames(missing), format_frames(edited - missing), tuple(changes))
