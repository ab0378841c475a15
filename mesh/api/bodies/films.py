"""The bodies of the film endpoints."""

from __future__ import annotations

from enum import StrEnum

from mesh.lazy.dataclasses import dataclass
from mesh.model.shots import ShotStatus


@dataclass(frozen=True, slots=True)
class FilmUpdateRequest:
    shots: tuple[str, ...] = ()
    """The IDs of some of the film's shots. The default is all."""


class UpdateStage(StrEnum):
    SUBMITTING = "submitting"
    """The node is scanning or uploading the scene, or is going to."""
    SUBMITTED = "submitted"
    """The shot's jobs and requests do the rest. It may also have been up to date."""
    WATCHER = "watcher"
    """The watcher of its folder was asked to read the job file again, which updates all shots of that file."""
    REFUSED = "refused"


@dataclass(frozen=True, slots=True)
class ShotUpdateStatus:
    """What has become of the last update of a shot that this API was asked for. The node forgets it when it stops."""

    shot: str
    stage: UpdateStage
    reason: str = ""
    """What was done, or why it was refused. It names no folder."""
    command: str = ""
    """If it was refused, a command that the machine's user can run in the folder of the job file."""
    jobs: tuple[str, ...] = ()
    """The IDs of the jobs and the request that write its files."""
    unix_ms: int = 0
    """When it has reached this stage."""


@dataclass(frozen=True, slots=True)
class FilmUpdate:
    shots: tuple[ShotUpdateStatus, ...]


@dataclass(frozen=True, slots=True)
class FilmSummary:
    """The shots of one job file, or those of one folder that have no job file."""

    film: str
    """The `film_id` of its shots."""
    name: str
    """That of the job file or the folder, without its path."""
    has_job_file: bool
    shots: int
    submitted_ms: int
    """When one of its shots was last submitted."""
    is_gone: bool = False
    """Whether the last comparison has found its job file renamed, moved or deleted. Its shots then have their recorded options."""


@dataclass(frozen=True, slots=True)
class FilmList:
    films: tuple[FilmSummary, ...]
    """The one that was last submitted comes first."""
    kept_by: tuple[str, ...] = ()
    """As in `ShotList`."""


@dataclass(frozen=True, slots=True)
class FilmShot:
    status: ShotStatus
    """It is `up-to-date` or `stale` only if the node has just seen that the compared files are still the same."""
    is_checking: bool = False
    """Whether a comparison is due or under way. Until it has ended, `status` follows from the records alone."""
    obstacle: str = ""
    """Why the node cannot update it, such as `an earlier release has submitted it`. It names no folder."""
    command: str = ""
    """The command that updates it, if it has a job file. It is run in the folder of that file."""
    is_watched: bool = False
    """Whether its job file is in a watched folder. An update then concerns all shots of that file."""
    update: ShotUpdateStatus | None = None
    """Set while the node is submitting an update, and for as long as the outcome is of interest."""


@dataclass(frozen=True, slots=True)
class FilmStatus:
    film: FilmSummary
    revision: str
    """It changes when `film` or `shots` do."""
    shots: tuple[FilmShot, ...] | None
    """In the film's order. It is null if the request has named this `revision`."""


@dataclass(frozen=True, slots=True)
class ShotDetail:
    film: FilmSummary
    shot: FilmShot
    previous: str = ""
    next: str = ""
    """The IDs of its neighbours in the film."""


@dataclass(frozen=True, slots=True)
class SaveQuestion:
    jobs: tuple[str, ...]
    """Their full IDs."""


@dataclass(frozen=True, slots=True)
class OlderSave:
    """A job whose scene or options have changed since it was submitted."""

    job: str
    reason: str
    """Such as `lib/chair.blend changed`."""
    shot: FilmShot


@dataclass(frozen=True, slots=True)
class OlderSaves:
    jobs: tuple[OlderSave, ...]
    unchecked: tuple[str, ...] = ()
    """The jobs of this machine's shots whose comparison has not ended in time, or whose job file has changed.
    Other machines' jobs are in neither list."""
