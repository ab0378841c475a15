"""Which film a shot belongs to. It reads no file and no clock."""

from __future__ import annotations

import hashlib
import os
from typing import NamedTuple

from mesh.jobs.results.recipes import JobRecipe
from mesh.jobs.shots.facts import ShotAddress
from mesh.jobs.shots.history import ShotHistory
from mesh.lazy.dataclasses import dataclass
from mesh.model.shots import FilmPlace


class FilmAddress(NamedTuple):
    """The shots of one job file, or those of one folder that have no job file."""

    path: str
    has_job_file: bool

    @property
    def id(self) -> str:
        return hashlib.sha256(os.fsencode(f"film\0{self.path}")).hexdigest()[:16]

    @property
    def name(self) -> str:
        """Viewers of the web page get it, so it has no more than the last part of the path."""
        return os.path.basename(self.path) or "shots"

    @property
    def folder(self) -> str:
        return os.path.dirname(self.path) if self.has_job_file else self.path


@dataclass(frozen=True, slots=True)
class FilmMember:
    """A shot as the text of its job file states it, whether or not this machine has records of it."""

    name: str
    """Without a name in the entry, the engine may choose another."""
    index: int
    """As in `FilmPlace`."""
    frames: str = ""
    place: str = ""
    """The start of its `ShotAddress.place`, at least to the end of the folder. Empty if only a scan can tell."""
    is_in_batch: bool = False
    is_refused: bool = False
    """Whether it stands for a whole entry, whose shots could not be listed."""

    def is_at(self, name: str, place: str) -> bool:
        """Whether it is the shot with this address. A movie job's name gets an extension."""
        has_name = name == self.name or (not self.is_in_batch and os.path.splitext(name)[0] == self.name)
        has_folder = os.path.dirname(place) == os.path.dirname(self.place) or not self.place
        return has_name and has_folder and place.startswith(self.place)


@dataclass(frozen=True, slots=True)
class FilmMembers:
    file: str
    shots: tuple[FilmMember, ...]
    """It is empty unless the job file is as it was submitted."""
    is_gone: bool = False
    """Whether the file is absent although its drive is there."""


def film_address(history: ShotHistory, place: FilmPlace | None) -> FilmAddress:
    """`place` is the shot's entry in a job file. Without one, the folder of its scene stands for the film."""
    return film_of(history.address, history.newest_job.recipe if history.newest_job else None, place)


def film_of(shot: ShotAddress, recipe: JobRecipe | None, place: FilmPlace | None) -> FilmAddress:
    """Like `film_address`, from the shot's newest recipe."""
    if place:
        return FilmAddress(place.file, has_job_file=True)
    scene = recipe.scene_paths[0] if recipe and recipe.scene_paths else shot.place
    return FilmAddress(os.path.dirname(scene), has_job_file=False)
