"""A row of the Film view, from what the index, the follower and the updates know about its shot. It reads no file."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from mesh.api.bodies.films import FilmShot, ShotUpdateStatus, UpdateStage
from mesh.api.bodies.web import WebRole
from mesh.jobs.shots.activity import seconds_left
from mesh.jobs.shots.repeating import why_extra_flags
from mesh.model.shots import ShotState, ShotStatus
from mesh.model.status import JobStatus
from mesh.services.shots.followed import FollowedShot
from mesh.services.shots.index import ShotEntry
from mesh.services.watching.conditions import without_folders

_OF_JOBS = (ShotState.RENDERING, ShotState.WAITING, ShotState.PAUSED, ShotState.FAILED)
_WATCHER_MS = 60_000
_CHANGED_FILM = (
    "{name} has changed since its last update. A job file can name any file or program, so the page uses it only "
    "after you have submitted it. That renders only what is stale"
)
_CHANGED_WATCHED_FILM = (
    "{name} has changed, and its watcher has not submitted that save yet. If that takes long, the overview shows "
    "what the watcher is waiting for"
)


def film_row(
    entry: ShotEntry,
    compared: FollowedShot | None,
    update: ShotUpdateStatus | None,
    jobs: Mapping[str, JobStatus],
    *,
    drive_hangs: bool,
    now_ms: int,
) -> FilmShot:
    if entry.is_unrecorded:
        return FilmShot(
            entry.status, obstacle=entry.obstacle, command=entry.command, is_watched=entry.is_watched
        )
    status = _status(entry.status, compared, drive_hangs=drive_hangs)
    if status.state in _OF_JOBS:
        status = replace(status, seconds_left=seconds_left([jobs[job] for job in status.jobs if job in jobs]))
    return FilmShot(
        status,
        is_checking=compared is None and not drive_hangs,
        obstacle=_obstacle(entry, compared),
        command=entry.command,
        is_watched=entry.is_watched,
        update=update if update and _is_news(update, entry, status, now_ms) else None,
    )


def _obstacle(entry: ShotEntry, compared: FollowedShot | None) -> str:
    if compared and compared.has_changed_film:
        return (_CHANGED_WATCHED_FILM if entry.is_watched else _CHANGED_FILM).format(name=entry.film.name)
    if compared and compared.extra_flags:
        return why_extra_flags(compared.extra_flags, entry.film.name)
    return entry.obstacle


def _status(recorded: ShotStatus, compared: FollowedShot | None, *, drive_hangs: bool) -> ShotStatus:
    """A comparison stays true while frames arrive, so the progress comes from the records."""
    if compared is None:
        if drive_hangs:
            return replace(
                recorded, state=ShotState.UNCHECKED, reason="a drive that it needs does not answer"
            )
        return recorded
    found = compared.status
    if found.state not in _OF_JOBS:
        return found
    reason = recorded.reason if recorded.state is found.state else found.reason
    return replace(found, reason=reason, versions=recorded.versions, lacking=recorded.lacking)


def as_unchecked(entry: ShotEntry) -> ShotEntry:
    return entry._replace(
        status=replace(entry.status, state=ShotState.UNCHECKED, reason="", seconds_left=None)
    )


def as_checked(row: FilmShot, now_ms: int) -> ShotStatus:
    """For a list without `is_checking`. A comparison whose files were just confirmed is as good as a new one."""
    status = row.status
    if row.is_checking and status.state is ShotState.UNCHECKED:
        return replace(status, reason="the comparison has not ended yet")
    return replace(status, checked_ms=now_ms) if status.checked_ms else status


def _is_news(update: ShotUpdateStatus, entry: ShotEntry, status: ShotStatus, now_ms: int) -> bool:
    match update.stage:
        case UpdateStage.SUBMITTING:
            return status.state is not ShotState.UP_TO_DATE
        case UpdateStage.WATCHER:
            is_awaited = entry.submitted_ms < update.unix_ms and now_ms < update.unix_ms + _WATCHER_MS
            return status.state is ShotState.STALE and is_awaited
        case UpdateStage.REFUSED:
            return status.state is not ShotState.UP_TO_DATE and entry.submitted_ms < update.unix_ms
    return False


def for_visitor(shot: ShotStatus) -> ShotStatus:
    """A visitor knows a destination only from the jobs on the farm, and never learns where a job file or a scene is."""
    has_jobs = any(version.jobs for version in shot.versions)
    return replace(
        shot, details=(), film=os.path.basename(shot.film), destination=shot.destination if has_jobs else ""
    )


def row_for_role(row: FilmShot, entry: ShotEntry, role: WebRole) -> FilmShot:
    """An artist can download the scenes, and so may learn the names of their files. Nobody learns where the project is."""
    status = for_visitor(row.status)
    if role.rank < WebRole.ARTIST.rank:
        return replace(row, status=status, update=row.update and replace(row.update, reason=""))
    details = tuple(without_folders(text, Path(entry.film.folder)) for text in row.status.details)
    return replace(row, status=replace(status, details=details))
