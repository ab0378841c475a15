"""The collect command."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import click

from mesh.api.bodies.delivery import DeliveryDetail
from mesh.cli.following.delivering import remembered
from mesh.cli.options.spec import OUTPUT_FIELDS, spec_options, typed_spec
from mesh.cli.shared.common import connect
from mesh.cli.shared.completers import complete_jobs
from mesh.cli.shared.misuse import MeshCommand, slips
from mesh.cli.shared.printed import collect_command, note_if_stale
from mesh.config.paths import Paths
from mesh.engines.protocol import Existing
from mesh.errors import ExitCode, MeshError
from mesh.jobs.results.destination import check_spares_originals, delivered_pattern, destination_of
from mesh.jobs.results.outputs import Format, OutputPattern, frames_to_write, parse_output
from mesh.jobs.results.shortfall import ObsoleteFiles, absence_notes
from mesh.jobs.spec.parts import check_look, existing_of, look_of
from mesh.model.delivery import UNDER_WAY, DeliveryState, Destination
from mesh.model.frames import format_frames, frames_in_words, parse_frames
from mesh.model.kinds import Kind
from mesh.model.look import Look
from mesh.model.problems.actions import job_command
from mesh.model.status import JobStatus
from mesh.model.verdict import Verdict
from mesh.node.storage.folder_lock import using
from mesh.ui.job_commands import open_command


class ReplacedAndLost(MeshError):
    """Another job has replaced the files of {name}, and this machine no longer knows their folder. Name it, or another one,
    with: {command}"""

    exit_code = ExitCode.USAGE


def nothing_to_write(job: JobStatus | None, pattern: OutputPattern, as_json: bool) -> None:
    """Report that every frame already exists. `job` is None if that made it unnecessary to submit one."""
    if as_json:
        from mesh.cli.following.json_report import JsonReport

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
@click.option(
    "--overwrite-older",
    is_flag=True,
    help="Like --overwrite, but refuse if an existing file may be newer than the job.",
)
@spec_options(*OUTPUT_FIELDS)
def collect(
    job: str,
    frames: str | None,
    deliver: bool,
    overwrite_older: bool,
    output: str | None,
    formats: tuple[Format, ...],
    as_json: bool,
    **_options: Any,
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
    from mesh.jobs.results.client_delivery import is_destination, own_obsolete, report_present
    from mesh.jobs.results.collection import select_frames
    from mesh.jobs.results.recipes import Records

    mistakes = slips()
    policy, look = Existing.SKIP, Look()
    with mistakes:
        policy = _policy(overwrite_older=overwrite_older)
    with mistakes:
        look = look_of(typed_spec())
    with mistakes, connect() as client:
        status = (client.job(job, changing=True) if deliver else client.whole_job(job)).status
        check_look(look, status.files)
        chosen: Sequence[int] = parse_frames(status.frames)
        if frames is not None:
            chosen = select_frames(status.name, chosen, frames)
            for note in absence_notes(status.name, parse_frames(frames), chosen):
                click.echo(f"Note: {note}", err=True)
        destination = destination_of(
            output, formats, look, policy, "" if frames is None else format_frames(chosen)
        )
        known = remembered(client, status.job)
        if deliver and output is None and known.destination:
            pattern = delivered_pattern(known)
        else:
            pattern = parse_output(output, status.name, formats, len(chosen), status.files)
            pattern = replace(pattern, others=known.destination.beside if known.destination else ())
        # The user has not chosen the default folder, and the job's real one may have other frames.
        is_copy = known.is_lost and output is None
        if is_copy:
            _note_lost_destination(status, pattern, deliver=deliver)
        if overwrite_older:
            from mesh.cli.jobs.older_files import check_files_are_older

            check_files_are_older(status, pattern, chosen)
        if not deliver:
            if output is None:
                _name_destination(status, pattern, destination.frames)
            check_spares_originals(Records(Paths.locate()).recipe(status.job), pattern, chosen)
            missing = frames_to_write(pattern, chosen, policy)
    mistakes.tell()

    def check_kept(pattern: OutputPattern) -> None:
        with connect() as client:
            old = own_obsolete(client, status.job, pattern, chosen)
        if old:
            command = collect_command(status.short, output, formats, look, Existing.OVERWRITE)
            command += f" --frames {format_frames(old)}"
            raise ObsoleteFiles(frames=frames_in_words(old), pattern=pattern, command=command)

    if deliver:
        is_new_place = (output or not status.destination) and not is_destination(status, pattern)
        if policy is Existing.SKIP and is_new_place:  # in the old one, the node replaces its own files
            check_kept(pattern)
        note_if_stale(status)
        _deliver(status, destination, is_new_place=output is not None, as_json=as_json)
        return
    present = set(chosen).difference(missing)
    # Keep a temporary node running for as long as this command needs it.
    with using(Paths.locate().home), connect() as client:
        if present:
            present -= own_obsolete(client, status.job, pattern, present)
        if foreign := report_present(client, status.job, pattern, destination, present, is_copy=is_copy):
            click.echo(
                f"Note: the existing files of {frames_in_words(foreign)} belong to another job, and are kept. "
                "Use --overwrite to replace them.",
                err=True,
            )
        if not missing:
            check_kept(pattern)
            note_if_stale(status)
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
                is_copy=is_copy,
            )
        )
        if code is ExitCode.DONE and policy is Existing.SKIP:
            check_kept(pattern)
    sys.exit(code)


def _policy(*, overwrite_older: bool) -> Existing:
    policy = existing_of(typed_spec())
    if overwrite_older and policy is not Existing.REFUSE:
        raise click.UsageError("--overwrite-older cannot be used with --overwrite or --skip-existing.")
    return Existing.OVERWRITE if overwrite_older else policy


def _note_lost_destination(job: JobStatus, pattern: OutputPattern, *, deliver: bool) -> None:
    """Raises ReplacedAndLost, because a delivery to the default folder would hide that the job's real files are gone."""
    if deliver and job.verdict is Verdict.REPLACED:
        command = job_command("collect", job.short, "--deliver", "-o", "FOLDER")
        raise ReplacedAndLost(name=job.name, command=command)
    result = (
        f"{pattern} becomes its destination" if deliver else f"this command only writes a copy to {pattern}"
    )
    click.echo(
        f"Note: this machine no longer knows the output folder of {job.name}, so {result}. "
        f"To choose the folder, run: {open_command(job, 'collect', '--deliver', '-o', 'FOLDER')}",
        err=True,
    )


def _name_destination(job: JobStatus, pattern: OutputPattern, frames: str) -> None:
    """Without -o the frames go to the default folder, even if the job has a destination. Tell the user about that one."""
    if job.destination and job.destination != str(replace(pattern, folder=pattern.folder.absolute())):
        command = open_command(job, "collect", "--deliver", *(("--frames", frames) if frames else ()))
        click.echo(
            f"Note: the destination of {job.name} is {job.destination}, and this command writes to {pattern}. "
            f"To write missing frames to the destination instead, run: {command}",
            err=True,
        )


def _deliver(job: JobStatus, destination: Destination, *, is_new_place: bool, as_json: bool) -> None:
    """Hand the writing to the node. The remembered place also keeps its formats and look, unless the user gave others."""
    from mesh.cli.following.json_report import JsonReport

    if job.kind is Kind.PACKAGE and job.destination and is_new_place:
        raise click.UsageError(
            f"{job.name} is written only to {job.destination}. Use `mesh package` for another folder."
        )
    with connect() as client:
        before = DeliveryDetail() if is_new_place else remembered(client, job.job)
        old = before.destination
        if old is not None:
            look = old.look if destination.look == Look() else destination.look
            destination = replace(
                destination, output=old.output, formats=destination.formats or old.formats, look=look
            )
        job = client.deliver(job.job, destination)
        after = remembered(client, job.job)
        movies = client.job(job.job).movies
    if as_json:
        JsonReport().delivering(job)
    elif job.delivery in UNDER_WAY:
        click.echo(_what_the_node_does(job, before, after))
    else:
        click.echo(f"No rendered frame of {job.name} that you asked for is missing in {job.destination}.")
    for movie in movies:
        if movie.delivery is DeliveryState.HELD and movie.delivery_waiting:
            click.echo(f"Note: the movie {movie.name} is still held: {movie.delivery_waiting}", err=True)


def _what_the_node_does(job: JobStatus, before: DeliveryDetail, after: DeliveryDetail) -> str:
    """`before` and `after` describe the delivery on either side of the user's request."""
    held = _frame_set(after.held)
    kept = _frame_set(before.held) - held if _skips_existing(after) else set()
    if not (held or kept):
        return _what_it_writes(job, before, after)
    lines = []
    if kept:
        lines.append(_what_it_keeps(job, kept))
    if held:
        lines.append(_what_it_holds(job, held))
    accounted_for = held | kept | _frame_set(after.written) | _frame_set(after.ceded)
    if len(accounted_for) < job.frames_total:
        lines.append("It writes any missing frames that you have asked for.")
    return "\n".join(lines)


def _what_it_keeps(job: JobStatus, frames: set[int]) -> str:
    what = "file" if _is_one_file(job) else f"files of {frames_in_words(frames)}"
    return f"This machine's node keeps the existing {what} at {job.destination}."


def _what_it_holds(job: JobStatus, frames: set[int]) -> str:
    what = job.name if _is_one_file(job) else frames_in_words(frames)
    return (
        f"This machine's node still holds {what}, because {job.destination} may have a newer job's work. "
        f"For the commands that replace or keep it, run: {open_command(job, 'show')}"
    )


def _what_it_writes(job: JobStatus, before: DeliveryDetail, after: DeliveryDetail) -> str:
    # An earlier --overwrite still covers the frames that were due.
    was_overwriting = before.destination is not None and before.destination.overwrite
    if _skips_existing(after) and not was_overwriting:
        what = f"{job.name}, if it is missing," if _is_one_file(job) else f"the missing frames of {job.name}"
        return (
            f"This machine's node writes {what} to {job.destination}. It keeps files that are not this job's."
        )
    what = job.name if _is_one_file(job) else f"the frames of {job.name}"
    return f"This machine's node writes {what} to {job.destination}."


def _skips_existing(delivery: DeliveryDetail) -> bool:
    return delivery.destination is not None and delivery.destination.skip_existing


def _is_one_file(job: JobStatus) -> bool:
    return job.movie is not None or job.kind is Kind.PACKAGE


def _frame_set(text: str) -> set[int]:
    return set(parse_frames(text) if text else ())
