"""The messages of a delivery that is held, each with its remedy."""

from __future__ import annotations

from mesh.engines.output.writer_client import NameTaken
from mesh.jobs.results.drives import forget_command
from mesh.model.ids import short
from mesh.services.delivery.record import DeliveryRecord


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
