"""Chooses the devices on which a machine renders separate units of a job at once. The machine counts as one
device, unless it has several graphics cards and the job has several frames."""

from __future__ import annotations

from collections.abc import Iterable

from mesh.lazy.dataclasses import dataclass
from mesh.model.manifest import Manifest
from mesh.model.needs import GPU

OPEN_JOBS = 2
"""The number of scenes that a lane keeps open. The least recently used process is ended to make room for
another."""


@dataclass(frozen=True, slots=True)
class Lanes:
    """The devices on which a machine renders units in parallel, each in its own session."""

    need: str
    """The capability that a job must need to use these lanes, such as `cuda`."""
    places: tuple[str, ...]
    """For each lane, the `Build.place` that its session receives."""


def places_for(manifest: Manifest, lanes: Iterable[Lanes]) -> tuple[str, ...]:
    """Return one place for each unit of the job that can be rendered in parallel.

    The result is empty if the whole machine renders one unit at a time. A single frame gets the whole
    machine, and frames that depend on each other are rendered in sequence.
    """
    if len(manifest.frames) == 1 or manifest.traits.in_order:
        return ()
    needs = (*manifest.needs, GPU) if manifest.traits.prefers_gpu else manifest.needs
    return next((one.places for one in lanes if one.need in needs and len(one.places) > 1), ())
