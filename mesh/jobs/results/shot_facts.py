"""What a recipe records about the request and the version of its job. Recipes up to 0.5.0 have neither (docs/design/shots.md)."""

from __future__ import annotations

from mesh.api.convert import Json
from mesh.lazy.dataclasses import dataclass
from mesh.media.settings import ViewTransform
from mesh.model.shots import FilmPlace


@dataclass(frozen=True, slots=True)
class UpdateChoice:
    """An update has found a job's files current although a later job stood for the shot, such as a draft in another format.

    The job writes nothing then, so no claim or receipt shows that it has the shot again.
    """

    passed_jobs: tuple[str, ...]
    """The shot's other jobs at that time. With a date alone, the job would also pass later jobs if the clock was set back."""
    unix_ms: int


@dataclass(frozen=True, slots=True)
class ShotRequest:
    """The last request that a job has served. An update that finds the job's files current replaces it."""

    stem: str
    endings: tuple[str, ...]
    """These two are as in `OutputPattern`. The folder is the recipe's."""
    frames: str
    """All frames that were asked for, including those that the job did not have to render."""
    is_whole: bool = False
    """Whether the scene or a job file has stated the frames. Only such a request can shorten its shot."""
    given_folder: str = ""
    """The output folder as an absolute path, but with its links."""
    has_place: bool = True
    """False if the frames were to stay on the farm, and the user has chosen no output."""
    look: str = ""
    """As in `FileReceipt`."""
    film: FilmPlace | None = None
    request: str = ""
    """The ID of the stored request that has submitted the job, if any."""
    spec: dict[str, Json] | None = None
    """The fields of a `JobSpec` that plans this shot alone, with absolute paths. None if the request cannot be repeated."""
    environment: dict[str, str] | None = None
    """As in `PendingRequest`."""
    origin: str = ""
    readable: str = ""
    """These two are as in `Caller`. A watched scene stays somebody else's when it is read again."""
    choice: UpdateChoice | None = None
    """Unlike the other fields, it belongs to the job, and a later request keeps it."""


@dataclass(frozen=True, slots=True)
class VersionTag:
    """Which state of its shot a job renders."""

    id: str
    """All jobs of a version have the same. The number alone is not enough, because two submissions at once can get the same."""
    number: int
    reason: str = ""
    """How it differs from the version before it. The recipe of that one may be removed first."""
    changes: tuple[str, ...] = ()
    """The things that `reason` names as changed."""


@dataclass(frozen=True, slots=True)
class ShownAs:
    """What a movie needs to know about the frames after their job has left the farm. It is `shown_as` in the recipe's scan."""

    size: tuple[int, int]
    rate: tuple[int, int] | None
    pixel_aspect: float
    view: ViewTransform
    eyes: tuple[str, str] | None = None
    """See `Playback.eyes`."""

    OMITTED_IF_EMPTY = ("eyes",)
