"""The collect command, and the output options it shares with submit."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any, TypeVar

import click

from mesh.cli.common import connect
from mesh.cli.completers import complete_files, complete_jobs, list_of, one_of
from mesh.cli.look import check_look, look_options, read_look
from mesh.cli.misuse import MeshCommand, slips
from mesh.config.paths import Paths
from mesh.control.outputs import Format, OutputPattern, frames_to_write, parse_output
from mesh.engines.protocol import Existing
from mesh.model.frames import parse_frames
from mesh.model.look import Look
from mesh.model.status import JobStatus
from mesh.node.storage.folder_lock import using

Command = TypeVar("Command", bound=Callable[..., Any])


class FormatList(click.ParamType[tuple[Format, ...]]):
    """`exr`, `png` or `exr,png`."""

    name = "exr,png"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> tuple[Format, ...]:
        if isinstance(value, tuple):
            return value
        try:
            return tuple(dict.fromkeys(Format(part.strip().lower()) for part in value.split(",")))
        except ValueError:
            self.fail(f"{value!r} is not exr, png or exr,png", param, ctx)


def output_options(command: Command) -> Command:
    """-o, --format, the look of PNGs, --overwrite, --skip-existing and --json, in this order."""
    for decorate in (
        click.option(
            "--json", "as_json", is_flag=True, help="Print progress as one JSON object per line, for scripts."
        ),
        click.option("--skip-existing", is_flag=True, help="Skip frames whose files already exist."),
        click.option("--overwrite", is_flag=True, help="Replace files that already exist."),
        look_options,
        click.option(
            "--format",
            "formats",
            type=FormatList(),
            metavar="exr,png",
            shell_complete=list_of(one_of(*Format)),
            default=(),
            help="The file formats to write: exr, png or both. Default: both.",
        ),
        click.option(
            "-o",
            "--output",
            metavar="PATH",
            shell_complete=complete_files,
            help="Where to write the frames: a folder, or a pattern such as out/shot.####.exr, in which #### stands for the "
            "padded frame number. Default: renders.",
        ),
    ):
        command = decorate(command)
    return command


def existing_policy(overwrite: bool, skip_existing: bool) -> Existing:
    if overwrite and skip_existing:
        raise click.UsageError("--overwrite and --skip-existing cannot be used together.")
    if overwrite:
        return Existing.OVERWRITE
    return Existing.SKIP if skip_existing else Existing.REFUSE


def nothing_to_write(job: JobStatus | None, pattern: OutputPattern, as_json: bool) -> None:
    """Report that every frame already exists. `job` is None if that made it unnecessary to submit one."""
    if as_json:
        from mesh.cli.reports import JsonReport

        JsonReport().nothing_to_write(job, str(pattern))
    else:
        click.echo(f"Every frame{f' of {job.name}' if job else ''} is already in {pattern}.")


@click.command(cls=MeshCommand, checks=True)
@click.argument("job", shell_complete=complete_jobs)
@output_options
def collect(
    job: str,
    output: str | None,
    formats: tuple[Format, ...],
    overwrite: bool,
    skip_existing: bool,
    as_json: bool,
    **options: Any,
) -> None:
    """Download a job's frames to this machine.

    This works on any machine in the mesh, even if the one that submitted the job is offline. The command waits for frames
    that are still rendering. JOB is a job's name, its ID or a prefix of its ID.

    \b
    Examples:
      mesh collect 7f3a-91c2
      mesh collect still-life -o final/shot.####.exr
      mesh collect still-life --skip-existing    # resume an interrupted download
    """
    from mesh.cli.follow import Following, follow
    from mesh.cli.reports import choose_report

    mistakes = slips()
    policy, look = Existing.SKIP, Look()
    with mistakes:
        policy = existing_policy(overwrite, skip_existing)
    with mistakes:
        look = read_look(options)
    with mistakes, connect() as client:
        status = client.job(job).status
        check_look(look, status.files)
        pattern = parse_output(output, status.name, formats, status.frames_total, status.files)
        frames = frames_to_write(pattern, parse_frames(status.frames), policy)
    mistakes.tell()
    if not frames:
        nothing_to_write(status, pattern, as_json)
        return
    report = choose_report(as_json, str(pattern), len(frames))
    # Keep a temporary node running for as long as this command needs it.
    with using(Paths.locate().home), connect() as client:
        code = follow(
            Following(client, status.job, frames, pattern, report, output, formats, look, existing=policy)
        )
    sys.exit(code)
