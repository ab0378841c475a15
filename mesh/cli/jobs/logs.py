"""The logs command, which shows past and running attempts and the renderers' output."""

from __future__ import annotations

import re

import click

from mesh.api.bodies.core import AttemptEntry, RunningEntry
from mesh.api.convert import to_json
from mesh.cli.shared.common import connect, json_option
from mesh.cli.shared.completers import complete_jobs
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.numbers import Whole
from mesh.cli.shared.pipes import ending_with_reader
from mesh.control.client import Client
from mesh.errors import MeshError
from mesh.model.frames import MIN_FRAME, frames_in_words
from mesh.model.status import JobStatus
from mesh.model.words import duration, harmless, percent, plural

_LOG_SECONDS = 10.0
"""How long to wait for a log that is stored on another node."""


class _Logs(MeshCommand):
    """Accepts a negative FRAME, which click would take for an option."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        for at, word in enumerate(args):
            if re.fullmatch(r"-\d+", word) and "--" not in args and args[at - 1] != "--lines":
                return super().parse_args(ctx, [*args[:at], *args[at + 1 :], "--", word])
        return super().parse_args(ctx, args)


@click.command(cls=_Logs)
@click.argument("job", shell_complete=complete_jobs)
@click.argument("frame", type=Whole(MIN_FRAME), required=False)
@click.option(
    "--lines",
    type=Whole(0),
    default=20,
    show_default=True,
    metavar="N",
    help="Show the last N lines of each log; 0 shows all.",
)
@click.option(
    "--follow",
    is_flag=True,
    help="Keep printing updates until the job has ended or FRAME is done. With --json, print one object per line.",
)
@json_option
def logs(job: str, frame: int | None, lines: int, follow: bool, as_json: bool) -> None:
    """Show a job's render attempts and their logs.

    Without FRAME, this lists every failed attempt. With FRAME, it lists all attempts at that frame, including those that are
    running. JOB is a job's name, its ID or a prefix of its ID.

    A renderer's output is shown live if it runs on this machine. Output from other nodes is available once a frame fails,
    and for Blender also once it succeeds. Logs are stored on the node that rendered and on the node that submitted the job.

    \b
    Examples:
      mesh logs still-life
      mesh logs still-life 17 --lines 0
      mesh logs still-life 17 --follow
    """
    with connect() as client:
        status = client.job(job).status
        if follow:
            _follow(client, status, frame, lines, as_json)
            return
        listed = client.attempts(status.job, frame)
        tried = listed.attempts
        if as_json:
            _print_json(client, status.job, tried)
            return
        running = listed.running if frame is not None else ()
        if not tried and not running:
            what = f"Frame {frame}" if frame is not None else "Nothing"
            verb = "has no finished attempt yet" if frame is not None else "has failed"
            click.echo(f"{what} of {status.name} ({status.short}) {verb}.")
            return
        for number, alike in enumerate(_alike(tried)):
            if number and alike[0].failure is not None:
                click.echo()
            _print_attempts(client, status.job, alike, lines)
        for one in running:
            click.echo(running_line(one))
            for line in last_lines(one.words, lines):
                click.echo(f"    {line}")
        failed = sum(one.failure is not None for one in tried)
        if frame is None:
            again = f". Retry the failed frames with: {status.command('retry')}"
            hint = again if status.frames_failed else ""
            click.echo(f"\n{plural(failed, 'failed attempt')}{hint or '; no frame has failed permanently.'}")


def _alike(tried: tuple[AttemptEntry, ...]) -> list[list[AttemptEntry]]:
    """Group the frames that failed on the same node, for the same reason and with the same log."""
    found: dict[object, list[AttemptEntry]] = {}
    for number, one in enumerate(tried):
        whole = one.failure is not None and one.start == 0 and one.stop >= one.of_buckets
        key = (one.node, one.failure, one.log, one.forgiven) if whole else number
        found.setdefault(key, []).append(one)
    return list(found.values())


def _print_attempts(client: Client, job: str, alike: list[AttemptEntry], lines: int) -> None:
    attempt = alike[0]
    what = _what(attempt) if len(alike) == 1 else frames_in_words(one.frame for one in alike)
    if attempt.failure is None:
        how = "copied" if attempt.copied else "rendered"
        click.echo(f"{what} {how} by {attempt.node} in {duration(attempt.seconds)}")
        if attempt.log is None:
            return
    else:
        forgiven = " (before the last retry)" if attempt.forgiven else ""
        click.echo(click.style(f"{what} failed on {attempt.node}{forgiven}: {attempt.failure}", fg="red"))
    for line in last_lines(_log(client, job, attempt), lines):
        click.echo(f"    {line}")


def last_lines(text: str, lines: int) -> list[str]:
    """The last `lines` lines, after a note of how many are omitted. 0 returns all lines."""
    found = text.splitlines()
    if lines and len(found) > lines:
        found[:-lines] = [f"... {plural(len(found) - lines, 'earlier line')} omitted; --lines 0 shows all"]
    return found


def running_line(one: RunningEntry) -> str:
    """`frame 12 is running on render2, 45 %`. While the node is preparing, that stage replaces the percentage."""
    return f"{_what(one)} is running on {one.node}, {one.preparing or percent(one.fraction).strip()}"


def _what(attempt: AttemptEntry | RunningEntry) -> str:
    if attempt.start == 0 and attempt.stop >= attempt.of_buckets:
        return f"frame {attempt.frame}"
    if attempt.start == attempt.of_buckets:
        return f"frame {attempt.frame}, post-processing,"
    return f"frame {attempt.frame}, buckets {attempt.start}-{attempt.stop - 1} of {attempt.of_buckets},"


def _log(client: Client, job: str, attempt: AttemptEntry) -> str:
    """The renderer's output, or a message that explains why it is unavailable."""
    if attempt.log is None:
        return "(the renderer printed nothing)"
    try:
        log = b"".join(client.get_blob(attempt.log, job, _LOG_SECONDS))
        return harmless(log.decode("utf-8", "replace"))
    except MeshError as error:
        return f"({error})"


def _follow(client: Client, status: JobStatus, frame: int | None, lines: int, as_json: bool) -> None:
    from mesh.cli.following.log_follow import JsonTeller, LineTeller, follow

    def show(one: AttemptEntry) -> None:
        _print_attempts(client, status.job, [one], lines)

    def log(one: AttemptEntry) -> str | None:
        return None if one.log is None else _log(client, status.job, one)

    with ending_with_reader():
        follow(client, status, frame, JsonTeller(log) if as_json else LineTeller(show, running_line))


def _print_json(client: Client, job: str, tried: tuple[AttemptEntry, ...]) -> None:
    import json

    rows = [{**to_json(one), "text": None if one.log is None else _log(client, job, one)} for one in tried]
    click.echo(json.dumps(rows, indent=2))
