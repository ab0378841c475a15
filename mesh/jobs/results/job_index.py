"""Finds this machine's jobs by their destinations, without touching the drives of unrelated jobs, which may hang."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path

from mesh.jobs.results.outputs import name_key
from mesh.model.status import JobStatus


class JobIndex:
    def __init__(self, jobs: Iterable[JobStatus], key: Callable[[JobStatus], str]) -> None:
        """`key` may resolve a job's destination on its drive."""
        self._key = key
        self._order: dict[str, int] = {}
        self._by_drive: dict[str, list[JobStatus]] = defaultdict(list)
        self._requests: list[JobStatus] = []
        self._resolved: dict[str, dict[str, list[JobStatus]]] = {}
        for job in jobs:
            if not job.destination:
                continue
            self._order[job.job] = len(self._order)
            if job.is_request:
                self._requests.append(job)
            else:
                self._by_drive[job.destination_drive].append(job)

    def jobs(self, key: str, *places: str | Path) -> list[JobStatus]:
        """Return the jobs with this key, in their given order. `places` are as in `is_on_drive`."""
        drives = (drive for drive in self._by_drive if is_on_drive(drive, places))
        found = (job for drive in drives for job in self._by_key(drive).get(key, ()))
        return sorted(found, key=lambda job: self._order[job.job])

    def requests(self, key: str, may_match: Callable[[JobStatus], bool]) -> list[JobStatus]:
        """A request that is no job yet has no recorded drive, so only those that `may_match` are resolved."""
        return [request for request in self._requests if may_match(request) and self._key(request) == key]

    def _by_key(self, drive: str) -> dict[str, list[JobStatus]]:
        if drive not in self._resolved:
            self._resolved[drive] = defaultdict(list)
            for job in self._by_drive[drive]:
                self._resolved[drive][self._key(job)].append(job)
        return self._resolved[drive]


def is_on_drive(drive: str, places: Iterable[str | Path]) -> bool:
    """Return whether a job's `destination_drive` can hold any of these places. A node of 0.4.0 reports none.

    Give a place by its real path, and also as the user has named it, in case its folder was moved and replaced by a link.
    """
    mount = os.path.join(name_key(drive), "")
    return not drive or any(
        os.path.join(name_key(os.path.abspath(place)), "").startswith(mount) for place in places
    )
