"""The cells of shots and their versions, for `mesh shots` and the status view. They may contain users' text."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from mesh.model.ids import short
from mesh.model.shots import ShotState, ShotStatus, VersionStatus
from mesh.model.words import clock, duration

SHOT_TITLES = ("Shot", "Frames", "Version", "State", "Left", "Reason")
VERSION_TITLES = ("Version", "Submitted", "Holds", "Will write", "Jobs", "Reason")


class ShotCells(NamedTuple):
    name: str
    frames: str
    version: str
    state: str
    left: str
    reason: str


class VersionCells(NamedTuple):
    version: str
    submitted: str
    held: str
    coming: str
    jobs: str
    reason: str


def shot_cells(shots: Sequence[ShotStatus]) -> list[ShotCells]:
    """Shots of the same name also show their folders."""
    names = Counter(shot.name for shot in shots)
    return [
        ShotCells(
            shot.name if names[shot.name] == 1 else f"{shot.name} ({os.path.dirname(shot.destination)})",
            shot.frames,
            _number(shot.version),
            _in_words(shot.state),
            "" if shot.seconds_left is None else duration(shot.seconds_left),
            shot.reason,
        )
        for shot in shots
    ]


def version_cells(shot: ShotStatus) -> list[VersionCells]:
    """The newest version comes first."""
    return [_version_row(version) for version in reversed(shot.versions)]


def state_counts(shots: Sequence[ShotStatus]) -> str:
    """`4 up to date, 2 stale`."""
    counts = Counter(shot.state for shot in shots)
    return ", ".join(f"{counts[state]} {_in_words(state)}" for state in ShotState if counts[state])


def _version_row(version: VersionStatus) -> VersionCells:
    jobs = " ".join(short(bytes.fromhex(job)) for job in version.jobs)
    submitted = clock(version.submitted_ms) if version.submitted_ms else ""
    return VersionCells(
        _number(version.number), submitted, version.held, version.coming, jobs, version.reason
    )


def _number(number: int | None) -> str:
    return "-" if number is None else str(number)


def _in_words(state: ShotState) -> str:
    return state.value.replace("-", " ")
