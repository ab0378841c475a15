"""Finds the frames for `mesh encode film.toml`, and names the shots that are stale or incomplete."""

from __future__ import annotations

import os
from contextlib import nullcontext
from pathlib import Path

import click

from mesh.cli.rendering.source import scratch_folder
from mesh.cli.shared.common import telling
from mesh.control.client import Client
from mesh.errors import ExitCode, MeshError
from mesh.jobs.kinds.movie.sources import FrameSource
from mesh.jobs.kinds.movie.wish import MovieWish
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.checking import ShotCheck
from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.facts import frames_in
from mesh.jobs.shots.film_source import joined_shots
from mesh.jobs.shots.history import ShotHistory
from mesh.jobs.shots.loading import ShotLoader
from mesh.jobs.shots.movie_source import source_of_files, with_retouch_warning
from mesh.jobs.shots.whole import ShotIncomplete, WholeShot, whole_shot
from mesh.model.look import Look
from mesh.model.problems.fix import command_line
from mesh.model.shots import ShotState, ShotStatus
from mesh.model.words import harmless, listed


class FilmIncomplete(MeshError):
    """No movie is made of {film}, because frames of {shots} are missing."""

    kind = "ShotIncomplete"
    exit_code = ExitCode.FRAMES_FAILED


def film_frames(client: Client, file: Path, frames: str, wish: MovieWish) -> tuple[FrameSource, ExitCode]:
    """Return the film's frames, and the exit code for a movie of them. Raises FilmIncomplete, BadJobFile and NoMovieFrames."""
    jobs = client.status().jobs
    caller = Caller(client.paths, lambda _spec: nullcontext(client), working=telling)
    with ShotCheck(caller, jobs, is_owner=True) as check:
        rows = check.film(file)
    check.mistakes.tell()
    histories = {shot.address.id: shot for shot in ShotLoader(Records(client.paths), jobs).all()}
    update = command_line(("submit", str(file), "--update"))
    shots, incomplete, code = [], [], ExitCode.DONE
    for row in rows:
        try:
            shots.append(_finished_shot(client, row, histories.get(row.shot), update))
        except ShotIncomplete as error:
            incomplete.append(row.name)
            click.echo(harmless(str(error)), err=True)
            continue
        if not _has_current_frames(row):
            code = ExitCode.FRAMES_FAILED
            click.echo(harmless(f"Warning: {_why_not_current(row, update)}"), err=True)
    if incomplete:
        raise FilmIncomplete(film=file.name, shots=listed(incomplete))
    for shot in shots:
        shot.needs_light = wish.look != Look()
    with telling("Reading the shots."):
        sources = [
            with_retouch_warning(shot, source_of_files(client, shot, scratch_folder(), wish.overrides))
            for shot in shots
        ]
    return joined_shots(file.stem, sources, frames, wish.overrides), code


def _finished_shot(client: Client, row: ShotStatus, history: ShotHistory | None, update: str) -> WholeShot:
    """Raises ShotIncomplete."""
    if history is None or history.current is None:
        gaps = "this machine has not rendered it"
        remedy = f"Complete it with: {update}"
        if row.state is ShotState.UNCHECKED:  # an update would not render it either
            remedy = f"It is unchecked: {row.reason}."
        raise ShotIncomplete(name=row.name, gaps=gaps, remedy=remedy)
    compared = history.in_folder(os.path.dirname(row.destination))
    version = next((version for version in compared.versions if version.number == row.version), None)
    if row.version and version and version is not compared.current:  # a later draft has another format
        compared = compared.with_newest([take.id for take in version.takes])
    shot = whole_shot(client, compared, stated=frames_in(row.frames))
    shot.takes_retouches = _has_current_frames(row)
    shot.check_complete(is_finished=True)
    return shot


def _has_current_frames(row: ShotStatus) -> bool:
    """The film's movie is made of the frames, so a shot's own movie or package may be out of date."""
    return row.state is ShotState.UP_TO_DATE or (row.due is not None and row.due.has_current_frames)


def _why_not_current(row: ShotStatus, update: str) -> str:
    reason = f": {row.reason}" if row.reason else ""
    if row.state is ShotState.STALE:
        return f"{row.name} is stale{reason}. Update it with: {update}"
    return f"{row.name} may be stale, because its state is {row.state.value}{reason}."
