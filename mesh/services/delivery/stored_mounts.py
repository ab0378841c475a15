"""Reads the mount points of the stored deliveries, also beside a node that is running."""

from __future__ import annotations

from mesh.config.paths import Paths
from mesh.services.delivery.record import DeliveryRecord
from mesh.services.shelf import checked_json_file


def stored_mounts(paths: Paths) -> set[str]:
    """Unlike `Shelf.stored`, this leaves a damaged record for the node to report."""
    files = paths.deliveries.glob("*.json")
    records = (checked_json_file(file, DeliveryRecord).read_if_intact() for file in files)
    return {record.place.mount for record in records if record}
