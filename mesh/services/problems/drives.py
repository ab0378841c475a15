"""Reports each drive that jobs wait for once. It knows only what their deliveries and attempts have found, and touches no drive."""

from __future__ import annotations

from collections.abc import Iterable

from mesh.model.problems.kinds import deliveries, drives, requests
from mesh.model.problems.problem import Problem

_OF_DRIVE = {
    deliveries.drive_absent.name: drives.absent,
    requests.drive_absent.name: drives.absent,
    deliveries.other_drive.name: drives.swapped,
    requests.other_drive.name: drives.swapped,
    deliveries.drive_silent.name: drives.silent,
    requests.drive_silent.name: drives.silent,
}


def drive_problems(of_jobs: Iterable[Problem]) -> list[Problem]:
    found = {
        problem.facts["mount"]: _OF_DRIVE[problem.kind] for problem in of_jobs if problem.kind in _OF_DRIVE
    }
    return [found[mount](drives.drive_at(mount)) for mount in sorted(found) if mount]
