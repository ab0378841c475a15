"""Keeps a job's displayed progress from moving backwards, unless results were really lost.

A unit's partial progress disappears when its renderer exits or its node dies, shortly before the result is
recorded or other nodes catch up. Without smoothing, the progress bar would jump back and forth.
"""

from __future__ import annotations

from mesh.model.ids import JobId


class ProgressSmoother:
    """Remembers the progress last shown for each job."""

    def __init__(self) -> None:
        self._shown: dict[JobId, tuple[int, float]] = {}

    def shown(self, job: JobId, done: int, fraction: float) -> float:
        """Return the fraction to show. `done` counts finished buckets, and `fraction` includes running
        units."""
        buckets, most = self._shown.get(job, (0, 0.0))
        if done >= buckets:
            fraction = max(fraction, most)
        self._shown[job] = done, fraction
        return fraction

    def forget(self, job: JobId) -> None:
        self._shown.pop(job, None)
