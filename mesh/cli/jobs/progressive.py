"""The options of submit for progressive stills, and the commands finish and continue."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import click

from mesh.cli.following.delivering import where_frames_go
from mesh.cli.options.terms import Command
from mesh.cli.shared.common import connect, job_to_change, json_option, print_json
from mesh.cli.shared.completers import complete_jobs
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.numbers import Finite
from mesh.cli.shared.printed import collect_command
from mesh.engines.protocol import Existing
from mesh.model.look import Look
from mesh.model.progressive import (
    DEFAULT_SAMPLES,
    MAX_SYNC_INTERVAL,
    MAX_TIME_LIMIT,
    MIN_SYNC_INTERVAL,
    Progressive,
)

_LIMITS = ("time_limit", "noise_limit", "sync_interval")
PROGRESSIVE_OPTIONS = ("progressive", *_LIMITS)
_NUMBER = r"(\d{1,9}(?:\.\d{1,9})?)"
_DURATION = re.compile(rf"(?:{_NUMBER}h)?(?:{_NUMBER}m(?:in)?)?(?:{_NUMBER}s?)?")


class TimeSpan(click.ParamType[float]):
    """`90s`, `10m`, `1h30m`, or a number of seconds."""

    name = "TIME"

    def __init__(self, longest: float, in_words: str) -> None:
        self._longest, self._in_words = longest, in_words

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        text = str(value).replace(" ", "").lower()
        # `1h30` probably means minutes, so it is refused instead of being read as seconds.
        match = None if re.search(r"[a-z][\d.]+$", text) else _DURATION.fullmatch(text)
        parts = match.groups("0") if match else ()
        seconds = sum(float(part) * unit for part, unit in zip(parts, (3600, 60, 1), strict=False))
        if not MIN_SYNC_INTERVAL <= seconds <= self._longest:
            self.fail(
                f"{value!r} is not a time such as 90s, 10m or 1h30m, from 0.1 seconds to {self._in_words}",
                param,
                ctx,
            )
        return float(seconds)


def _limit_options(command: Command) -> Command:
    command = click.option(
        "--noise-limit",
        type=Finite(0, 1, min_open=True),
        metavar="ERROR",
        help="Stop when the estimated noise of the whole picture is this low, such as 0.01 for 1 % of white.",
    )(command)
    return click.option(
        "--time-limit",
        type=TimeSpan(MAX_TIME_LIMIT, "30 days"),
        help="Stop after rendering for this long, such as 10m. Waiting, loading and post-processing do not count.",
    )(command)


def progressive_options(command: Command) -> Command:
    command = click.option(
        "--sync-interval",
        type=TimeSpan(MAX_SYNC_INTERVAL, "1 hour"),
        help=f"How often each node sends its samples. Default: {Progressive().sync_interval:g}s.",
    )(command)
    return click.option(
        "--progressive",
        is_flag=True,
        help="Refine one frame as a whole, until it has --samples, reaches a limit, or you run `mesh finish`. "
        f"With a limit, --samples defaults to {DEFAULT_SAMPLES}.",
    )(_limit_options(command))


def read_progressive(given: Mapping[str, Any]) -> Progressive | None:
    """Raises click.UsageError."""
    limits = {name: given[name] for name in _LIMITS if given.get(name) is not None}
    if given.get("progressive"):
        return Progressive(**limits)
    if limits:
        raise click.UsageError(f"--{next(iter(limits)).replace('_', '-')} needs --progressive.")
    return None


@click.command(cls=MeshCommand)
@click.argument("job", shell_complete=complete_jobs)
@json_option
def finish(job: str, as_json: bool) -> None:
    """Stop a progressive still and keep its picture.

    The nodes hand in the samples that they have, and the picture is denoised and composited once. The frame is then written
    like any other. You can add samples later with `mesh continue`.

    JOB is a job ID, a prefix of one, or a job name.

    \b
    Examples:
      mesh finish still-life
    """
    with connect() as client:
        status = client.finish(job_to_change(client, job))
    if as_json:
        print_json(status)
    else:
        command = collect_command(status.short, None, (), Look())
        click.echo(f"Finishing {status.name} ({status.short}). {where_frames_go(status, command)}")


@click.command("continue", cls=MeshCommand)
@click.argument("job", shell_complete=complete_jobs)
@_limit_options
@json_option
def continue_still(job: str, time_limit: float | None, noise_limit: float | None, as_json: bool) -> None:
    """Add samples to a progressive still that has stopped.

    The still keeps the samples that it has. It runs until the new limit, or without one until the total that it was
    submitted with. The new frame then replaces the old one.

    JOB is a job ID, a prefix of one, or a job name.

    \b
    Examples:
      mesh continue still-life
      mesh continue still-life --time-limit 20m
    """
    with connect() as client:
        status = client.continue_still(job_to_change(client, job), time_limit or 0.0, noise_limit or 0.0)
    if as_json:
        print_json(status)
    else:
        command = collect_command(status.short, None, (), Look(), Existing.OVERWRITE)
        click.echo(f"Continuing {status.name} ({status.short}). {where_frames_go(status, command)}")
