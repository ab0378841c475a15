"""The collect command."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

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
from mesh.model.problems.kinds.deliveries import command_failed
from mesh.model.status import JobStatus
from mesh.model.verdict import Verdict
from mesh.model.words import harmless
from mesh.node.storage.folder_lock import using
from mesh.ui.job_commands import open_command

if TYPE_CHECKING:
    from mesh.control.client import Client
    from mesh.jobs.results.collection import FrameWritten
    from mesh.jobs.shots.whole import WholeShot


class ReplacedAndLost(MeshError):
    """This machine no longer knows the folder of the files of {name}, and another job may have replaced them. Name it, or another one,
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
    """Download the frames of a shot or a job to this machine.

    This works on any machine in the mesh, even if the one that submitted the job is offline. The command waits for frames
    that are still rendering. JOB is a job's name, its ID or a prefix of its ID.

    On the machine that has submitted a shot, its name means all frames of its newest version. Frames whose job has left the
    farm are copied from the shot's folder. If any are missing, the command writes the others and exits with 1.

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
    from mesh.jobs.shots.whole import named_frames

    mistakes = slips()
    policy, look = Existing.SKIP, Look()
    with mistakes:
        policy = _policy(overwrite_older=overwrite_older)
    with mistakes:
        look = look_of(typed_spec())
    wish = _Collecting(output, formats, look, policy, deliver, overwrite_older, as_json)
    with mistakes, connect() as client:
        if shot := named_frames(client, job, frames or ""):
            if deliver and shot.jobs:
                client.newest_version(job)  # a change is refused if the name is also the start of an ID
            write = _plan_shot(client, shot, frames, wish)
        else:
            status = (client.job(job, changing=True) if deliver else client.whole_job(job)).status
            write = partial(_write_parts, [_plan_part(client, status, frames, wish)], wish)
    mistakes.tell()
    if (code := write()) is not ExitCode.DONE:
        sys.exit(code)


class _Collecting(NamedTuple):
    """The options of the command."""

    output: str | None
    formats: tuple[Format, ...]
    look: Look
    policy: Existing
    deliver: bool
    overwrite_older: bool
    as_json: bool


class _Part(NamedTuple):
    """The frames that one job supplies, checked against the output folder."""

    job: JobStatus
    frames: Sequence[int]
    missing: Sequence[int]
    pattern: OutputPattern
    destination: Destination
    is_copy: bool


def _plan_shot(
    client: Client, shot: WholeShot, frames: str | None, wish: _Collecting
) -> Callable[[], ExitCode]:
    """Check all frames before any is written, and return the function that writes them."""
    from mesh.jobs.shots.copying import check_targets_are_older, copy_frames, plan_copies

    if frames is not None:
        _note_absent(shot.name, frames, shot.frames)
    parts = []
    by_job = {shot.only_job: shot.frames} if shot.only_job else shot.frames_by_job(shot.frames)
    for take, own in by_job.items():
        selection = format_frames(own) if frames is not None else shot.selection(take, own) or None
        parts.append(_plan_part(client, client.job(take.id).status, selection, wish, len(shot.frames)))
    if shot.only_job:
        return partial(_write_parts, parts, wish)

    check_look(wish.look, shot.renderer_files)
    pattern = parse_output(wish.output, shot.name, wish.formats, len(shot.frames), shot.renderer_files)
    is_in_place = wish.deliver and wish.output is None
    copies = {} if is_in_place else plan_copies(shot, pattern, wish.look, wish.policy)
    if wish.overwrite_older:
        check_targets_are_older(copies)

    def write() -> ExitCode:
        with using(Paths.locate().home), connect() as writing:
            copied = list(copy_frames(writing, shot, copies, pattern, wish.policy))
        _report_copies(shot.name, copied, pattern, as_json=wish.as_json)
        code = _write_parts(parts, wish)
        shot.check_complete()
        if not (parts or copied):
            own = OutputPattern(
                Path(shot.newest.folder), shot.newest.stem, shot.newest.endings or pattern.endings
            )
            nothing_to_write(None, own if is_in_place else pattern, wish.as_json)
        return code

    return write


def _report_copies(
    name: str, copied: Sequence[FrameWritten], pattern: OutputPattern, *, as_json: bool
) -> None:
    from mesh.cli.following.json_report import JsonReport

    if not copied:
        return
    if as_json:
        JsonReport().copied(copied, str(pattern))
    else:
        frames = frames_in_words([frame.frame for frame in copied])
        click.echo(harmless(f"Copied {frames} of {name} from the shot's folder to {pattern}."))


def _note_absent(name: str, asked: str, chosen: Sequence[int]) -> None:
    for note in absence_notes(name, parse_frames(asked), chosen):
        click.echo(f"Note: {note}", err=True)


def _plan_part(
    client: Client, job: JobStatus, frames: str | None, wish: _Collecting, total: int = 0
) -> _Part:
    """`total` is the number of frames that all parts of a shot write together."""
    from mesh.jobs.results.collection import select_frames
    from mesh.jobs.results.recipes import Records

    output = wish.output
    check_look(wish.look, job.files)
    chosen: Sequence[int] = parse_frames(job.frames)
    if frames is not None:
        chosen = select_frames(job.name, chosen, frames)
        _note_absent(job.name, frames, chosen)
    selection = "" if frames is None else format_frames(chosen)
    destination = destination_of(output, wish.formats, wish.look, wish.policy, selection)
    known = remembered(client, job.job)
    if wish.deliver and output is None and known.destination:
        pattern = delivered_pattern(known)
    else:
        pattern = parse_output(output, job.name, wish.formats, total or len(chosen), job.files)
        pattern = replace(pattern, others=known.destination.beside if known.destination else ())
    # The user has not chosen the default folder, and the job's real one may have other frames.
    is_copy = known.is_lost and output is None
    if is_copy:
        _note_lost_destination(job, pattern, deliver=wish.deliver)
    if wish.overwrite_older:
        from mesh.cli.jobs.older_files import check_files_are_older

        check_files_are_older(job, pattern, chosen)
    missing: Sequence[int] = ()
    if not wish.deliver:
        if output is None:
            _name_destination(job, pattern, destination.frames)
        check_spares_originals(Records(Paths.locate()).recipe(job.job), pattern, chosen)
        missing = frames_to_write(pattern, chosen, wish.policy)
    return _Part(job, chosen, missing, pattern, destination, is_copy)


def _write_parts(parts: Sequence[_Part], wish: _Collecting) -> ExitCode:
    code = ExitCode.DONE
    for part in parts:
        if wish.deliver:
            _hand_to_node(part, wish)
        elif (result := _fetch(part, wish)) is ExitCode.INTERRUPTED:
            return result
        elif result is not ExitCode.DONE:
            code = result
    return code


def _hand_to_node(part: _Part, wish: _Collecting) -> None:
    from mesh.jobs.results.client_delivery import is_destination

    job = part.job
    is_new_place = (wish.output or not job.destination) and not is_destination(job, part.pattern)
    if wish.policy is Existing.SKIP and is_new_place:  # in the old one, the node replaces its own files
        _check_kept(part, wish)
    note_if_stale(job)
    _deliver(job, part.destination, is_new_place=wish.output is not None, as_json=wish.as_json)


def _fetch(part: _Part, wish: _Collecting) -> ExitCode:
    from mesh.cli.following.follow import follow
    from mesh.cli.following.following import Following
    from mesh.cli.following.reports import choose_report
    from mesh.jobs.results.client_delivery import own_obsolete, report_present

    job, missing, pattern = part.job, part.missing, part.pattern
    present = set(part.frames).difference(missing)
    # Keep a temporary node running for as long as this command needs it.
    with using(Paths.locate().home), connect() as client:
        if present:
            present -= own_obsolete(client, job.job, pattern, present)
        if foreign := report_present(
            client, job.job, pattern, part.destination, present, is_copy=part.is_copy
        ):
            click.echo(
                f"Note: the existing files of {frames_in_words(foreign)} belong to another job, and are kept. "
                "Use --overwrite to replace them.",
                err=True,
            )
        if not missing:
            _check_kept(part, wish)
            note_if_stale(job)
            nothing_to_write(job, pattern, wish.as_json)
            return ExitCode.DONE
        report = choose_report(wish.as_json, str(pattern), len(missing))
        following = Following(
            client,
            job.job,
            missing,
            pattern,
            report,
            wish.output,
            wish.formats,
            wish.look,
            existing=wish.policy,
        )
        code = follow(
            replace(
                following,
                present=tuple(present - foreign),
                selection=part.destination.frames,
                encodes=not job.files,
                is_copy=part.is_copy,
            )
        )
        if code is ExitCode.DONE and wish.policy is Existing.SKIP:
            _check_kept(part, wish)
    return code


def _check_kept(part: _Part, wish: _Collecting) -> None:
    """Raises ObsoleteFiles if --skip-existing keeps files whose frames were rendered again."""
    from mesh.jobs.results.client_delivery import own_obsolete

    with connect() as client:
        old = own_obsolete(client, part.job.job, part.pattern, part.frames)
    if old:
        command = collect_command(part.job.short, wish.output, wish.formats, wish.look, Existing.OVERWRITE)
        command += f" --frames {format_frames(old)}"
        raise ObsoleteFiles(frames=frames_in_words(old), pattern=part.pattern, command=command)


def _policy(*, overwrite_older: bool) -> Existing:
    policy = existing_of(typed_spec())
    if overwrite_older and policy is not Existing.REFUSE:
        raise click.UsageError("--overwrite-older cannot be used with --overwrite or --skip-existing.")
    return Existing.OVERWRITE if overwrite_older else policy


def _note_lost_destination(job: JobStatus, pattern: OutputPattern, *, deliver: bool) -> None:
    """Raises ReplacedAndLost, because a delivery to the default folder would hide that the job's real files may be gone."""
    if deliver and (job.verdict is Verdict.REPLACED or job.delivery is DeliveryState.DELIVERED):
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
    repeats_command = any(problem.kind == command_failed.name for problem in job.problems)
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
    elif repeats_command:
        click.echo(f"This machine's node runs the [delivery] command for {job.name} again.")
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
