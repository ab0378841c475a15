"""The logs command, which shows past and running attempts and the renderers' output."""

from __future__ import annotations

import re
from dataclasses import replace

import click

from mesh.api.bodies.core import AttemptEntry, RunningEntry
from mesh.api.convert import to_json
from mesh.cli.following.running_output import with_output
from mesh.cli.shared.common import connect, json_option
from mesh.cli.shared.completers import complete_jobs
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.notices import print_notices
from mesh.cli.shared.numbers import Whole
from mesh.cli.shared.pipes import ending_with_reader
from mesh.control.client import Client
from mesh.errors import MeshError
from mesh.model.frames import MIN_FRAME, frames_in_words
from mesh.model.ids import short
from mesh.model.problems.fix import command_line
from mesh.model.problems.kinds.job_dependencies import input_failed
from mesh.model.problems.problem import Topic
from mesh.model.status import JobStatus
from mesh.model.status_problems import problem_of
from mesh.model.words import duration, harmless, percent, plural
from mesh.ui.job_commands import job_command
from mesh.ui.problems import notice_of

_LOG_SECONDS = 10.0
"""How long to wait for a log that is stored on another node."""
_TAIL_LINES, _TAIL_BYTES = 200, 15_000
"""A stored end of about this size has probably lost its start."""
_MAX_REPEATED = 100
"""A longer reason has advice, and is printed once."""
_MAX_RUNNING = 10
_SILENT = "(the renderer printed nothing)"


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
    help="Show the last N lines of each log; 0 shows all of its stored end.",
)
@click.option(
    "--follow",
    is_flag=True,
    help="Keep printing updates until the job has ended or FRAME is done. With --json, print one object per line.",
)
@click.option(
    "--full",
    is_flag=True,
    help="Fetch the whole log of each finished attempt at FRAME from the machine that rendered it.",
)
@json_option
def logs(job: str, frame: int | None, lines: int, follow: bool, full: bool, as_json: bool) -> None:
    """Show a job's render attempts and their logs.

    Without FRAME, this lists every failed attempt, and names the running frames. With FRAME, it lists all attempts at that frame,
    including those that are running. JOB is a job's name, its ID or a prefix of its ID.

    A running frame's output is shown from any machine. The end of each log is stored with the job. The whole log stays on the
    machine that rendered the frame, for as long as it has room. If that machine cannot send it, --full shows the stored end.

    \b
    Examples:
      mesh logs still-life
      mesh logs still-life 17 --full
      mesh logs still-life 17 --follow
    """
    if full and (frame is None or follow):
        raise click.UsageError("--full needs a FRAME, and cannot be combined with --follow.")
    with connect() as client:
        status = client.job(job).status
        if follow:
            _follow(client, status, frame, lines, as_json)
            return
        listed = client.attempts(status.job, frame)
        waiting = problem_of(status, Topic.WAITING)
        if (
            waiting
            and waiting.kind == input_failed.name
            and frame is None
            and not (listed.attempts or as_json)
        ):
            source = client.job(waiting.facts["source"]).status
            click.echo(f"{status.name} is made from {source.name} ({source.short}), which has failed.\n")
            status, listed = source, client.attempts(source.job, None)
        tried = listed.attempts
        if as_json:
            _print_json(client, status.job, tried, full=full)
            return
        running = with_output(client, status.job, listed.running) if frame is not None else []
        if not tried and not running:
            what = f"Frame {frame}" if frame is not None else "Nothing"
            verb = "has no finished attempt yet" if frame is not None else "has failed"
            click.echo(f"{what} of {status.name} ({status.short}) {verb}.")
            _point_to_running(status, listed.running)
            if waiting and waiting.needs_person:
                print_notices([notice_of(waiting)], err=True)
            return
        lines = 0 if full else lines
        # Whole logs may differ although their stored ends are the same.
        groups = [[attempt] for attempt in tried] if full else _alike(tried)
        explained: dict[str, int] = {}
        for number, alike in enumerate(groups):
            if number and alike[0].failure is not None:
                click.echo()
            _print_attempts(client, status.job, _without_repetition(alike, explained), lines, full=full)
        for one in running:
            click.echo(running_line(one))
            for line in last_lines(one.words, lines):
                click.echo(f"    {line}")
        failed = sum(one.failure is not None for one in tried)
        if frame is None:
            again = f". Retry the failed frames with: {job_command(status, 'retry')}"
            hint = again if status.frames_failed else ""
            click.echo(f"\n{plural(failed, 'failed attempt')}{hint or '; no frame has failed permanently.'}")
            _point_to_running(status, listed.running)


def _point_to_running(status: JobStatus, running: tuple[RunningEntry, ...]) -> None:
    """A frame that hangs has not failed, but its output usually has the cause."""
    in_order = sorted(
        running, key=lambda attempt: attempt.frame
    )  # a frame that hangs falls behind the others
    for attempt in in_order[:_MAX_RUNNING]:
        command = command_line(("logs", status.short, str(attempt.frame), "--follow"))
        click.echo(f"{running_line(attempt)}. See its output with: {command}")
    if omitted := len(in_order[_MAX_RUNNING:]):
        click.echo(f"... and {plural(omitted, 'more running attempt')}")


def _alike(tried: tuple[AttemptEntry, ...]) -> list[list[AttemptEntry]]:
    """Group the frames that failed on the same node, for the same reason and with the same log."""
    found: dict[object, list[AttemptEntry]] = {}
    for number, one in enumerate(tried):
        whole = one.failure is not None and one.start == 0 and one.stop >= one.of_buckets
        key = (one.node, one.failure, one.log, one.forgiven) if whole else number
        found.setdefault(key, []).append(one)
    return list(found.values())


def _without_repetition(alike: list[AttemptEntry], explained: dict[str, int]) -> list[AttemptEntry]:
    """Replace a long reason that was printed already. `explained` has the first frame of each such reason."""
    first = alike[0]
    if first.failure is None or len(first.failure) <= _MAX_REPEATED:
        return alike
    if first.failure not in explained:
        explained[first.failure] = first.frame
        return alike
    return [
        replace(first, failure=f"the same reason as for frame {explained[first.failure]} above"),
        *alike[1:],
    ]


def _print_attempts(
    client: Client, job: str, alike: list[AttemptEntry], lines: int, *, full: bool = False
) -> None:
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
    text, note = _whole_log(client, job, attempt) if full else (_log(client, job, attempt), "")
    if note:
        click.echo(f"{note} This is its stored end:")
    elif not full and attempt.log_id and _may_be_cut(text):
        command = command_line(("logs", short(bytes.fromhex(job)), str(attempt.frame), "--full"))
        click.echo(f"    ... this is the end of the log. For all of it, run: {command}")
    if shown := last_lines(text, lines):
        click.echo("\n".join(f"    {line}" for line in shown))


def _may_be_cut(tail: str) -> bool:
    return tail.count("\n") >= _TAIL_LINES - 1 or len(tail.encode()) >= _TAIL_BYTES


def last_lines(text: str, lines: int) -> list[str]:
    """The last `lines` lines, after a note of how many are omitted. 0 returns all lines."""
    found = text.splitlines()
    if lines and len(found) > lines:
        found[:-lines] = [f"... {plural(len(found) - lines, 'earlier line')} omitted; --lines 0 shows them"]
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
        return _SILENT
    try:
        log = b"".join(client.get_blob(attempt.log, job, _LOG_SECONDS))
        return harmless(log.decode("utf-8", "replace"))
    except MeshError as error:
        return f"({error})"


def _whole_log(client: Client, job: str, attempt: AttemptEntry) -> tuple[str, str]:
    """Return the log, and a note if it is only the stored end."""
    if not attempt.log_id:
        note = "The whole log is not available: this machine's node runs an older release."
        return _log(client, job, attempt), note if attempt.log else ""
    log = client.whole_log(job, attempt.frame, attempt.log_id)
    if not log.text:
        return _SILENT, ""
    return log.text, log.note


def _follow(client: Client, status: JobStatus, frame: int | None, lines: int, as_json: bool) -> None:
    from mesh.cli.following.log_follow import JsonTeller, LineTeller, follow

    def show(one: AttemptEntry) -> None:
        _print_attempts(client, status.job, [one], lines)

    def log(one: AttemptEntry) -> str | None:
        return None if one.log is None else _log(client, status.job, one)

    with ending_with_reader():
        follow(client, status, frame, JsonTeller(log) if as_json else LineTeller(show, running_line))


def _print_json(client: Client, job: str, tried: tuple[AttemptEntry, ...], *, full: bool) -> None:
    import json

    rows = []
    for attempt in tried:
        row = {**to_json(attempt), "text": None}
        if full and (attempt.log or attempt.log_id):
            row["text"], row["note"] = _whole_log(client, job, attempt)
        elif full:
            row["note"] = ""
        elif attempt.log is not None:
            row["text"] = _log(client, job, attempt)
        rows.append(row)
    click.echo(json.dumps(rows, indent=2))
