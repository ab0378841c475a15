"""The shots command: whether each shot of a film is up to date."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from itertools import groupby
from pathlib import Path

import click

from mesh.api.errors import NoNode
from mesh.cli.shared.common import json_option, print_json, print_table, telling
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.volume_paths import on_this_machine
from mesh.config.names import composed
from mesh.config.paths import Paths
from mesh.config.unknown_keys import similar
from mesh.control.client import Client
from mesh.errors import ExitCode, MeshError
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.checking import ShotCheck
from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.loading import ShotLoader
from mesh.jobs.shots.status import other_submitters
from mesh.migration.formats import check_formats
from mesh.model.ids import short
from mesh.model.shots import ShotState, ShotStatus, VersionStatus
from mesh.model.status import MeshStatus
from mesh.model.words import clock, duration, harmless, listed, plural

_JOB_FILE = ".toml"


class UnknownShot(MeshError):
    """This machine keeps no shot named {name!r}. {hint}"""

    kind = "UnknownShot"
    exit_code = ExitCode.USAGE


@click.command(cls=MeshCommand)
@click.argument("what", metavar="[NAME | FILM]", default="")
@json_option
def shots(what: str, as_json: bool) -> None:
    """Show whether each shot is up to date.

    The command compares the files as `mesh submit --update --dry-run` does, and changes nothing. FILM is a job file, whose shots
    are listed in its order. With the NAME of a shot, its versions are listed too. Without either, it lists every shot that was
    submitted on this machine, and compares each with the options that it was last submitted with.

    \b
    Examples:
      mesh shots film.toml
      mesh shots sh020
      mesh shots --json
    """
    paths, is_film = Paths.locate(), what.lower().endswith(_JOB_FILE)
    name = "" if is_film else composed(what)
    with _running_node(paths) as client:
        mesh = client.status() if client else None
        caller = Caller(paths, lambda _spec: nullcontext(client), working=telling)
        with ShotCheck(caller, mesh.jobs if mesh else (), is_owner=True) as check:
            found = check.film(Path(on_this_machine(what))) if is_film else check.kept(name)
    if name and not found:
        raise UnknownShot(name=name, hint=_hint(paths, mesh, name))
    if as_json:
        print_json(found)
    elif name:
        for shot in found:
            _print_versions(shot)
    else:
        _print_films(found)
    if not (found or is_film):
        click.echo(harmless(f"This machine keeps no shots. {_hint(paths, mesh, '')}"), err=as_json)
    check.mistakes.tell()


@contextmanager
def _running_node(paths: Paths) -> Iterator[Client | None]:
    """The records are enough while no node runs. Raises NewerFormat."""
    with ExitStack() as stack:
        try:
            client = stack.enter_context(Client.connect(paths))
        except NoNode:
            check_formats(paths.home)
            client = None
        yield client


def _hint(paths: Paths, mesh: MeshStatus | None, name: str) -> str:
    if machines := other_submitters(mesh, name) if mesh else ():
        return f"Only the machine that has submitted a shot keeps its records, so run `mesh shots` on {listed(machines)}."
    if not name:
        return "Submit one with `mesh submit SCENE --update`."
    names = {history.name for history in ShotLoader(Records(paths), mesh.jobs if mesh else ()).all()}
    close = similar(name, names)
    return f"Did you mean {' or '.join(close)}?" if close else "`mesh shots` lists them."


def _print_films(found: Sequence[ShotStatus]) -> None:
    films = [(film, list(rows)) for film, rows in groupby(found, key=lambda shot: shot.film)]
    for at, (film, rows) in enumerate(films):
        if len(films) > 1:
            heading = harmless(film) or "Without a job file"
            click.secho(f"\n{heading}" if at else heading, bold=True)
        _print_rows(rows)
    for shot in found:
        _print_details(shot)
    if len(found) > 1:
        counts = {state: sum(shot.state is state for shot in found) for state in ShotState}
        summary = ", ".join(f"{count} {_in_words(state)}" for state, count in counts.items() if count)
        click.echo(f"\n{plural(len(found), 'shot')}: {summary}.")


def _print_rows(rows: Sequence[ShotStatus]) -> None:
    names = [shot.name for shot in rows]
    cells = [
        (
            shot.name
            if names.count(shot.name) == 1
            else f"{shot.name} ({os.path.dirname(shot.destination)})",
            shot.frames,
            _version_cell(shot.version),
            _in_words(shot.state),
            "" if shot.seconds_left is None else duration(shot.seconds_left),
            shot.reason,
        )
        for shot in rows
    ]
    titles = ("Shot", "Frames", "Version", "State", "Left", "Reason")
    print_table(titles, [[harmless(cell) for cell in row] for row in cells])


def _print_details(shot: ShotStatus) -> None:
    for text in shot.details:
        click.echo(harmless(f"Note: {shot.name}: {text}"), err=True)


def _print_versions(shot: ShotStatus) -> None:
    _print_rows([shot])
    click.echo(harmless(f"Frames: {shot.destination}") + "\n")
    rows = [[harmless(cell) for cell in _version_row(version)] for version in reversed(shot.versions)]
    print_table(("Version", "Submitted", "Holds", "Will write", "Jobs", "Reason"), rows)
    _print_details(shot)


def _version_row(version: VersionStatus) -> tuple[str, ...]:
    jobs = " ".join(short(bytes.fromhex(job)) for job in version.jobs)
    submitted = clock(version.submitted_ms) if version.submitted_ms else ""
    return _version_cell(version.number), submitted, version.held, version.coming, jobs, version.reason


def _version_cell(number: int | None) -> str:
    return "-" if number is None else str(number)


def _in_words(state: ShotState) -> str:
    return state.value.replace("-", " ")
