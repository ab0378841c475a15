"""Converts the records that release 0.3.0 kept of packages, in `deliveries/packages`, into ordinary deliveries."""

from __future__ import annotations

from collections.abc import Container, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from mesh.api.bodies.exports import ShotPackageRequest
from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import Destination
from mesh.model.ids import JobId
from mesh.services.delivery.host import DeliveryHost
from mesh.services.delivery.place import Place
from mesh.services.delivery.record import DeliveryRecord, PackageOrder
from mesh.services.shelf import Shelf

_LOSS = "the request for a package is lost; make it with `mesh package`"


@dataclass(frozen=True, slots=True)
class _FormerRecord:
    job: JobId
    """The first encoding job, which has the claim."""
    current: JobId
    request: ShotPackageRequest
    place: Place
    written_from: str = ""
    """The job, the epochs of its rerenders and its incorrect results, when the package was last written."""
    playlists: tuple[str, ...] = ()
    is_taken: bool = False
    subtitle_start: int | None = None


def former_packages(
    folder: Path, host: DeliveryHost, converted: Container[JobId]
) -> Iterator[DeliveryRecord]:
    """A former record is removed at the first start that finds its job `converted`, or gone."""
    shelf = Shelf(_FormerRecord, folder, partial(host.warn, "disk-damaged"), _LOSS)
    for old in shelf.stored():
        if old.current in converted or host.views.manifest(old.current) is None:
            with suppress(OSError):
                shelf.forget(old.job)
        else:
            yield _converted(old, host)


def _converted(old: _FormerRecord, host: DeliveryHost) -> DeliveryRecord:
    views, job = host.views, old.current
    epochs, false = tuple(one.epoch for one in views.rerenders(job)), views.incorrect_results(job)
    record = DeliveryRecord(
        job,
        Destination(str(old.place.whole), overwrite=True, within=old.request.within),
        old.place,
        rerenders=epochs,
        corrected=false,
        verified=True,
        claimed=old.job == job,
        succeeds=(old.job,),
        package=PackageOrder(old.request, old.subtitle_start, old.playlists, bool(old.written_from)),
    )
    frames = manifest.frames if (manifest := views.manifest(job)) else ()
    if set(old.written_from.split()) == {job.hex(), *map(str, epochs), *(one.hex() for one in false)}:
        record = replace(record.with_written(frames), hook_due=False)
    return record.ceding(frames) if old.is_taken else record
