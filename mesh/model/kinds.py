"""The kinds of job. `RULES` states for each how many machines it can use, and what replaces it when it is resubmitted.

A job's kind follows from its manifest, so every node finds the same one, also for the jobs of earlier releases.
"""

from __future__ import annotations

from enum import Enum, StrEnum, auto

from mesh.lazy.dataclasses import dataclass
from mesh.model.manifest import Manifest

MOVIE_ENGINE, PACKAGE_ENGINE = "movie", "jpeg2000"


class Kind(StrEnum):
    RENDER = "render"
    STILL = "still"
    """A progressive still."""
    BAKE = "bake"
    SEGMENTS = "segments"
    """Encodes the segments of a movie."""
    MOVIE = "movie"
    """Joins the segments. Its only result is the movie."""
    PACKAGE = "package"
    """Encodes the frames of a DCP or an IMF package."""


class Parallelism(Enum):
    ONE = auto()
    """One machine does all the work."""
    FRAMES = auto()
    """Each of the job's frames can occupy a machine, once its inputs exist."""
    SAMPLES = auto()
    """Each range of samples can occupy a machine."""


class Succession(Enum):
    SAME_INPUTS = auto()
    """The new job has the same files. Its pixels are no more up to date than those of the old job."""
    NEWEST_FRAMES = auto()
    """The new job reads the job that has replaced its source."""
    NEW_SEGMENTS = auto()
    """The segments are resubmitted too, and the new job joins the new ones."""


@dataclass(frozen=True, slots=True)
class KindRules:
    parallelism: Parallelism
    successor: Succession
    is_intermediate: bool = False
    """Its results are only read by another job or by a command, so nobody expects files of it."""


RULES = {
    Kind.RENDER: KindRules(Parallelism.FRAMES, Succession.SAME_INPUTS),
    Kind.STILL: KindRules(Parallelism.SAMPLES, Succession.SAME_INPUTS),
    Kind.BAKE: KindRules(Parallelism.ONE, Succession.SAME_INPUTS, is_intermediate=True),
    Kind.SEGMENTS: KindRules(Parallelism.FRAMES, Succession.NEWEST_FRAMES, is_intermediate=True),
    Kind.MOVIE: KindRules(Parallelism.ONE, Succession.NEW_SEGMENTS),
    Kind.PACKAGE: KindRules(Parallelism.FRAMES, Succession.NEWEST_FRAMES, is_intermediate=True),
}


def kind_of(manifest: Manifest) -> Kind:
    if manifest.engine == MOVIE_ENGINE:
        # Segments turn images into video. Only the join reads results of its own format.
        joins = manifest.inputs is not None and manifest.inputs.picture == manifest.picture
        return Kind.MOVIE if joins else Kind.SEGMENTS
    if manifest.engine == PACKAGE_ENGINE:
        return Kind.PACKAGE
    if manifest.traits.chained:
        return Kind.BAKE
    return Kind.STILL if manifest.is_progressive else Kind.RENDER


def rules_of(manifest: Manifest) -> KindRules:
    return RULES[kind_of(manifest)]


def usable_machines(manifest: Manifest, *, frames: int, samples: int) -> int:
    """Return how many machines can work on a job at once, given the number of ready `frames` and remaining
    `samples`."""
    match Parallelism.ONE if manifest.traits.in_order else rules_of(manifest).parallelism:
        case Parallelism.ONE:
            return min(1, frames)
        case Parallelism.FRAMES:
            return frames
        case Parallelism.SAMPLES:
            return -(-samples // max(1, manifest.progressive.step if manifest.progressive else 1))
