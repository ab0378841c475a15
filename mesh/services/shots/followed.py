"""The output of the process that compares the shots of an open Film view."""

from __future__ import annotations

from mesh.jobs.shots.films import FilmMembers
from mesh.lazy.dataclasses import dataclass
from mesh.model.shots import ShotStatus


@dataclass(frozen=True, slots=True)
class FollowedShot:
    status: ShotStatus
    files: dict[str, str] | None
    """The fingerprints of all that `status` depends on. None if a file has changed during the comparison."""
    older_saves: dict[str, str]
    """The jobs whose scene or options differ from today's, each with the first difference."""
    has_changed_film: bool = False
    waits_for: tuple[str, ...] = ()
    """The IDs of the shots that have to be updated first, because it reads their files."""
    extra_flags: tuple[str, ...] = ()
    """As in `StatedShot`."""
    restored: tuple[tuple[int, str], ...] = ()
    """The frames whose files were restored from a backup, each with the job that had written that file."""
    members: FilmMembers | None = None
    """As in `CheckedShot`."""
