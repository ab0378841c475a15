"""The collect command, and the output options it shares with submit."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, TypeVar

import click

from mesh.cli.following.delivering import remembered
from mesh.cli.options.look import check_look, look_options, read_look
from mesh.cli.shared.common import connect
from mesh.cli.shared.completers import complete_files, complete_jobs, list_of, one_of
from mesh.cli.shared.misuse import MeshCommand, slips
from mesh.cli.shared.volume_paths import translate_paths
from mesh.config.paths import Paths
from mesh.engines.protocol import Existing
from mesh.jobs.results.destination import destination_of
from mesh.jobs.results.outputs import Format, OutputPattern, frames_to_write, parse_output
from mesh.model.delivery import UNDER_WAY, Destination
from mesh.model.frames import format_frames, frames_in_words, parse_frames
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
            callback=translate_paths,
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
        from mesh.cli.following.reports import JsonReport

        JsonReport().nothing_to_write(job, str(pattern))
    else:
        click.echo(f"Every frame{f' of {job.name}' if job else ''} is already in {pattern}.")


@click.command(cls=MeshCommand, checks=True)
@click.argument("job", shell_complete=complete_jobs)
@click.option("--frames", metavar="SET", help="Fetch only these frames, such as 5-7 or 1,12. Default: all.")
@click.option(
    "--deliver",
    is_flag=True,
    help="Have this machine's node write the missing frames, and exit. Without -o, they go to the job's destination.",
)
@output_options
def collect(
    job: str,
    frames: str | None,
    deliver: bool,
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

    The machine that submitted a job remembers its destination, and this command names it. On that machine, --deliver
    restores frames that were deleted there, or sets a new destination with -o.

    \b
    Examples:
      mesh collect 7f3a-91c2
      mesh collect still-life -o final/shot.####.exr
      mesh collect still-life --frames 5-7 -o check
      mesh collect still-life --skip-existing    # resume an interrupted download
      mesh collect still-life --deliver          # restore missing frames in its destination
    """
    from mesh.cli.following.follow import follow
    from mesh.cli.following.following import Following
    from mesh.cli.following.reports import choose_report
    from mesh.jobs.results.client_delivery import report_present
    from mesh.jobs.results.collection import select_frames

    mistakes = slips()
    policy, look = Existing.SKIP, Look()
    with mistakes:
        policy = existing_policy(overwrite, skip_existing)
    with mistakes:
        look = read_look(options)
    with mistakes, connect() as client:
        status = client.job(job, changing=deliver).status
        check_look(look, status.files)
        chosen: Sequence[int] = parse_frames(status.frames)
        if frames is not None:
            chosen = select_frames(status.name, chosen, frames)
        destination = destination_of(
            output, formats, look, policy, "" if frames is None else format_frames(chosen)
        )
        if not deliver:
            pattern = parse_output(output, status.name, formats, len(chosen), status.files)
            if output is None:
                _name_destination(status, pattern, destination.frames)
            missing = frames_to_write(pattern, chosen, policy)
    mistakes.tell()
    if deliver:
        _deliver(status, destination, is_new_place=output is not None, as_json=as_json)
        return
    present = set(chosen).difference(missing)
    # Keep a temporary node running for as long as this command needs it.
    with using(Paths.locate().home), connect() as client:
        if foreign := report_present(client, status.job, pattern, destination, present):
            click.echo(
                f"Note: the existing files of {frames_in_words(foreign)} belong to another job, and are kept. "
                "Use --overwrite to replace them.",
                err=True,
            )
        if not missing:
            nothing_to_write(status, pattern, as_json)
            return
        report = choose_report(as_json, str(pattern), len(missing))
        following = Following(
            client, status.job, missing, pattern, report, output, formats, look, existing=policy
        )
        code = follow(
            replace(
                following,
                present=tuple(present - foreign),
                selection=destination.frames,
                encodes=not status.files,
            )
        )
    sys.exit(code)


def _name_destination(job: JobStatus, pattern: OutputPattern, frames: str) -> None:
    """Without -o the frames go to the default folder, even if the job has a destination. Tell the user about that one."""
    if job.destination and job.destination != str(replace(pattern, folder=pattern.folder.absolute())):
        command = f"mesh collect {job.short} --deliver{f' --frames {frames}' if frames else ''}"
        click.echo(
            f"Note: the destination of {job.name} is {job.destination}, and this command writes to {pattern}. "
            f"To write missing frames to the destination instead, run: {command}",
            err=True,
        )


def _deliver(job: JobStatus, destination: Destination, *, is_new_place: bool, as_json: bool) -> None:
    """Hand the writing to the node. The remembered place also keeps its formats and look, unless the user gave others."""
    from mesh.cli.following.reports import JsonReport

    with connect() as client:
        old = None if is_new_place else remembered(client, job.job).destination
        if old is not None:
            look = old.look if destination.look == Look() else destination.look
            destination = replace(
                destination, output=old.output, formats=destination.formats or old.formats, look=look
            )
        job = client.deliver(job.job, destination)
    if as_json:
        JsonReport().delivering(job)
    elif job.delivery in UNDER_WAY:
        click.echo(f"This machine's node writes the frames of {job.name} to {job.destination}.")
    else:
        click.echo(f"No rendered frame of {job.name} that you asked for is missing in {job.destination}.")
