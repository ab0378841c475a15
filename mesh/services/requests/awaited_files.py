"""Tells files that are on their way from those that will not arrive without a person."""

from __future__ import annotations

import time

from mesh.config.paths import Paths
from mesh.jobs.planning.error_causes import drive_blocker
from mesh.jobs.results.drives import Drives
from mesh.model.blockers import Blocker, BlockerCause
from mesh.model.requests import BlockerKind
from mesh.scenes.arrival import Arrival, in_other_case


def files_blocker(arrival: Arrival, paths: Paths) -> Blocker | None:
    """Check the files once, and return None if they are ready. It may hang on a drive, so call it in a thread."""
    files = arrival.look(time.monotonic())
    if not files.lacking:
        return None
    message = f"it starts when {files.lacking}"
    if unmounted := Drives(paths).missing(file for file in files.absent if "\0" not in str(file)):
        return drive_blocker(unmounted)
    if other := next(filter(None, map(in_other_case, files.absent)), None):
        message = f"{message}; {other} exists, but differs in letter case"
        return Blocker(BlockerKind.FILES, message, BlockerCause.LETTER_CASE)
    return Blocker(BlockerKind.FILES, message)
