"""A shot as every view shows it (docs/design/shots.md)."""

from __future__ import annotations

from enum import StrEnum

from mesh.lazy.dataclasses import dataclass


class ShotState(StrEnum):
    UP_TO_DATE = "up-to-date"
    """Its files were just compared, and an update would do nothing. No other state has a check mark."""
    STALE = "stale"
    """An update has work to do that no job is doing, would have to leave a file that may be out of date, or cannot make the movie."""
    RENDERING = "rendering"
    WAITING = "waiting"
    PAUSED = "paused"
    FAILED = "failed"
    UNCHECKED = "unchecked"
    """Its files were not compared, or could not be."""


@dataclass(frozen=True, slots=True)
class FilmPlace:
    """The entry of a job file that a request was made from."""

    file: str
    """The job file's absolute path."""
    digest: str
    """The SHA-256 of its content."""
    index: int
    """The entry's place in the file, from 0."""
    has_own_frames: bool = True
    """False if `--frames` on the command line has replaced the entry's frames."""
    shot_frames: str = ""
    """All frames that the file states for the shot, if `--frames` has replaced them or the shot has several entries."""

    def is_in_same_file(self, other: FilmPlace) -> bool:
        """Whether both are places in one save of one job file."""
        return (self.file, self.digest) == (other.file, other.digest)


@dataclass(frozen=True, slots=True)
class ShotRow:
    """How one row of a list of jobs stands for a shot whose newest job renders only some of its frames."""

    job: str
    """The ID of the job that has the row. The other jobs with this record are delivered, and the row counts their frames."""
    frames: str
    """The frames of the whole shot, as a frame set."""
    frames_total: int
    other_frames: int
    """How many of the frames outside that job have been written by jobs of the same version."""
    shot: str = ""
    """The ID of the shot."""


@dataclass(frozen=True, slots=True)
class VersionStatus:
    """One state of a shot's scene and options."""

    number: int | None
    """It is null for a request that is not planned yet, and for a version that a release up to 0.5.0 has submitted."""
    reason: str
    """How it differs from the version before it, such as `lib/chair.blend changed`."""
    submitted_ms: int
    held: str
    """The frames whose files it has written last, as a frame set."""
    coming: str
    """The frames that it is going to write."""
    jobs: tuple[str, ...]
    """The IDs of its jobs and requests that the farm still has, the oldest first."""
    parts: tuple[str, ...] = ()
    """The same for its movies and packages, including those that an update has made from its files."""
    written_ms: int = 0
    """When it has last written one of the frames that it holds, or 0."""
    render_seconds: float = 0.0
    """The time that machines have spent on the frames of its `jobs`, added up. No waiting counts."""
    id: str = ""
    """It names the version within its shot, also if that has no number."""
    changes: tuple[str, ...] = ()
    """The first few things that `reason` names as changed, such as `lib/chair.blend` or `resolution`."""


@dataclass(frozen=True, slots=True)
class DueWork:
    """What an update of a shot would do now."""

    reason: str
    """Such as `frames 3-5 are missing`."""
    frames: str = ""
    """The frames that it would render or write, as a frame set."""
    parts: tuple[str, ...] = ()
    """The file names of the movies and the package that it would make."""
    changes: tuple[str, ...] = ()
    """The first few things that have changed since the frames were rendered, such as `material Wood` or `tex/oak.png`."""
    is_continued: bool = False
    """Whether the farm's jobs have all of that, or are still going to render it."""
    has_current_frames: bool = False
    """Whether all frames are up to date, so that it concerns only movies and the package."""
    saves: str = ""
    """It changes when the scene or one of its files is saved, and when the shot gets other frames."""
    missing_frames: str = ""
    """The frames that `reason` names as missing, as a frame set."""


@dataclass(frozen=True, slots=True)
class ShotStatus:
    """A shot: a name and a destination, with the frames that were last asked for."""

    shot: str
    """Its ID, which follows from its name and its destination."""
    name: str
    frames: str
    """As a frame set."""
    state: ShotState
    reason: str = ""
    details: tuple[str, ...] = ()
    """Further sentences, such as the files that an update would leave, or why it was not compared. The web port leaves them out."""
    version: int | None = None
    """The number of its current version, if that has one."""
    seconds_left: float | None = None
    checked_ms: int = 0
    """When its files were compared, or 0."""
    film_id: str = ""
    """The ID of its film: its job file, or else the folder of its scene. It does not change while that stays in its place."""
    film: str = ""
    """The path of its job file, if it has one. The web port reports only the file's name."""
    destination: str = ""
    """The path of its frames, without the file extension. The web port reports it only while the farm has a job of the shot."""
    versions: tuple[VersionStatus, ...] = ()
    """The oldest comes first. A version that the shot has gone back to follows those that it has displaced."""
    lacking: str = ""
    """The frames that its current version has not written, as a frame set. This follows from the records alone."""
    jobs: tuple[str, ...] = ()
    """The IDs of its jobs, requests, movies and packages that are unfinished or have failed. The first decides the state."""
    parts: tuple[str, ...] = ()
    """The IDs of the movies and packages of its current version, without those that a later one has replaced."""
    due: DueWork | None = None
    """Null if it was not compared, and if an update would do nothing."""
    lacks_movie: bool = False
    """Whether the comparison has found that its movie cannot be made. It is then never up to date, and `details` says why."""
