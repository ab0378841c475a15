"""Submits planned jobs from a command, and then detaches from them or waits until their frames are written."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path

import click

from mesh.api.convert import to_json
from mesh.cli.following.delivering import where_frames_go
from mesh.cli.following.report import also_stored
from mesh.cli.following.waiting import Awaited, CommandWait, report_left, wait_for_jobs, wait_for_parts
from mesh.cli.jobs.collect import nothing_to_write
from mesh.cli.shared.common import telling
from mesh.cli.shared.misuse import print_error
from mesh.cli.shared.printed import collect_command
from mesh.cli.shared.solo import any_node, for_commands, is_farm_member
from mesh.cli.submitting.farm import NO_ANSWER, find_farm, hand_over
from mesh.cli.submitting.planning import detach_flag, print_notes
from mesh.cli.submitting.sent_request import SentRequest
from mesh.cli.submitting.storing import storing_progress
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.errors import ExitCode, MeshError
from mesh.jobs.planning.plan import PlannedJob, shot_plan
from mesh.jobs.planning.planner import Planner
from mesh.jobs.planning.submitting import PlanSubmission, SubmittedJob, record_scenes, with_late_parts
from mesh.jobs.spec.job_spec import SHARED
from mesh.jobs.spec.parts import given_options, look_words
from mesh.model.ids import short
from mesh.model.words import harmless
from mesh.system import commands, processes

_MANY = 10


class NothingSubmitted(MeshError):
    """Interrupted: nothing was submitted. If you run the command again, files that were already stored are not read again."""

    exit_code = ExitCode.INTERRUPTED


class PerhapsSubmitted(MeshError):
    """Interrupted while submitting. Run `mesh jobs` to see whether the job was created."""

    exit_code = ExitCode.INTERRUPTED


class FarmUnreachable(MeshError):
    """{flag} leaves the job to the mesh, but no node is running on this machine and no other machine answers. Start this
    machine's node with `mesh join`, which keeps the job until they are back."""

    exit_code = ExitCode.NO_MESH


class NodeCannotDeliver(MeshError):
    """{name} is submitted, but the node on this machine still runs an older release, which does not write frames. Restart the
    node, then run: {command} --deliver"""


class MovieNotSubmitted(MeshError):
    """The frames are written, but the node could not submit their movie. {action} with: {command}"""

    exit_code = ExitCode.FRAMES_FAILED


class PackageNotSubmitted(MeshError):
    """The frames are written, but the node could not submit their package. {action} with: {command}"""

    exit_code = ExitCode.FRAMES_FAILED


def end_line_of_ctrl_c() -> None:
    if sys.stderr.isatty():
        click.echo(err=True)


def submit_jobs(planner: Planner, planned: Sequence[PlannedJob], typed: Sequence[str]) -> ExitCode:
    """Submit the frames that are needed. Once the jobs are being followed, `wait_for_jobs` handles Ctrl-C.

    `typed` are the words after `mesh submit`.
    """
    for job in planned:
        if not (job.frames or job.update):
            nothing_to_write(None, job.pattern, job.spec.as_json)
    jobs = [job for job in planned if job.frames or job.update]
    request = SentRequest(planned, typed)
    if not any(job.has_work or (job.update and job.update.replaces_others) for job in jobs):
        record_scenes(jobs, planner.records)
        request.shots = {job: shot_plan(job, job.update) for job in jobs if job.update}
        code = _report_shots(request)
        request.summarize(None, code, needs_node=False)
    else:
        try:
            code = _send(planner, request, jobs)
        except MeshError as error:
            if not request.summary:
                raise
            print_error(error)
            code = error.exit_code
    # Like any other error, the summary of a request that has not succeeded goes to standard error.
    for line in request.summary:
        click.echo(harmless(line), err=code is not ExitCode.DONE)
    return code


def _send(planner: Planner, request: SentRequest, jobs: Sequence[PlannedJob]) -> ExitCode:
    """Once the jobs exist, the request gets its summary, even if this raises a MeshError."""
    with any_node(Paths.locate()) as (client, temporary):
        farm = temporary and is_farm_member(Paths.locate())
        if farm:
            _join_farm(client, jobs)
        submission = PlanSubmission(client, storing=storing_progress, keep_folders=planner.keep_folders)
        waiting = CommandWait(
            client, request.as_json, temporary, farm, request.has_summary, request.written, request.replaced
        )
        try:
            _submit(planner, submission, jobs)
            request.shots = submission.shots
            request.jobs = {one.planned: _awaited(one) for one in submission.jobs}
            return _finish_and_summarize(request, submission.jobs, waiting)
        except KeyboardInterrupt:
            end_line_of_ctrl_c()
            raise (PerhapsSubmitted if submission.may_exist else NothingSubmitted)() from None


def _finish_and_summarize(
    request: SentRequest, jobs: Sequence[SubmittedJob], waiting: CommandWait
) -> ExitCode:
    try:
        code = _finish(request, jobs, waiting)
    except KeyboardInterrupt:
        if not request.has_summary:
            raise
        waiting.client.close()  # discard any response that is still in flight
        code = ExitCode.INTERRUPTED
    except MeshError as error:
        needs_node = waiting.own_node or error.exit_code is ExitCode.NO_MESH
        request.summarize(waiting.client, error.exit_code, needs_node=needs_node)
        raise
    request.summarize(waiting.client, code, needs_node=waiting.own_node)
    return code


def _report_shots(request: SentRequest) -> ExitCode:
    if not request.shots:  # most requests update nothing, and need not load this
        return ExitCode.DONE
    from mesh.cli.submitting.updating import report_shots

    return report_shots(request.shots.values(), as_json=request.as_json, has_summary=not request.as_json)


def _submit(planner: Planner, submission: PlanSubmission, jobs: Sequence[PlannedJob]) -> None:
    try:
        with (
            telling(f"Submitting {len(jobs)} jobs.") if len(jobs) > _MANY else nullcontext(),
            processes.interrupt_on_terminate(),
        ):
            submission.submit(jobs)
    except BaseException:
        report_left([_awaited(one) for one in submission.jobs if not one.planned.update])
        raise
    finally:
        planner.close()  # other commands may be waiting for the working copies
    print_notes(note for one in submission.jobs for note in one.notes)


def _finish(request: SentRequest, jobs: Sequence[SubmittedJob], waiting: CommandWait) -> ExitCode:
    client, shots = waiting.client, request.shots
    updated = _report_shots(request)
    for one in jobs:
        if one.planned.spec.detaches:
            stranded = waiting.own_node and not (waiting.in_farm and hand_over(client, one.receipt.job.hex()))
            _report_detached(client, one, stranded=stranded, has_summary=request.has_summary)
    if (
        waiting.own_node
        and not request.has_summary
        and any(job.spec.detaches and job.has_work for job in shots)
    ):
        click.echo("Note: no node is running here. Run `mesh join` to finish the update.", err=True)
    followed = [one for one in jobs if not (one.planned.spec.detaches or one.planned.update)]
    code = wait_for_jobs(waiting, [_awaited(one) for one in followed])
    if code is not ExitCode.INTERRUPTED:
        written = (one for one in followed if one.receipt.job.hex() in waiting.written)
        late = [with_late_parts(client, one) for one in written if one.planned.scene.is_late]
        request.jobs |= {one.planned: _awaited(one) for one in late}
        code = wait_for_parts(waiting, [_awaited(one) for one in late], code)
        for one in late:
            _check_parts_exist(one)
    awaited = {job: shot for job, shot in shots.items() if not job.spec.detaches}
    if awaited and code is not ExitCode.INTERRUPTED:
        from mesh.cli.submitting.updating import AwaitedFilm

        request.film = AwaitedFilm(client, awaited, as_json=request.as_json)
        code = max(code, request.film.wait())
    attached = (one for one in jobs if not one.planned.spec.detaches)
    if waiting.in_farm and not all([hand_over(client, one.receipt.job.hex()) for one in attached]):  # noqa: C419 - each must run
        click.echo("Note: no other machine has the scene yet. Run `mesh join` to continue.", err=True)
    return max(code, updated)


def _check_parts_exist(job: SubmittedJob) -> None:
    """Raises MovieNotSubmitted and PackageNotSubmitted."""
    planned, spec, name = job.planned, job.planned.spec, short(job.receipt.job)
    if planned.movies and not job.movies:
        words = [f"--{flag}={text}" for flag, text in given_options(spec, ("preset", *SHARED))]
        words += ["--burn-in"] * spec.burn_in
        words += look_words(planned.scene.look)
        output = planned.movies[0].output
        command = ("mesh", "encode", name, "-o", str(output), *words)
        raise MovieNotSubmitted(**_remedy(command, output, overwrite=spec.overwrite))
    if job.package is None and planned.package is not None:
        from mesh.jobs.spec.package_values import command_words

        words = command_words(planned.package.request)
        command = ("mesh", "package", name, *(word for word in words if word != "--overwrite"))
        raise PackageNotSubmitted(
            **_remedy(command, planned.package.output, overwrite="--overwrite" in words)
        )


def _remedy(command: Sequence[str], output: Path, *, overwrite: bool) -> dict[str, str]:
    """The user may run the command much later, so it has --overwrite only if the message says what that replaces."""
    if overwrite and output.exists():
        return {"action": f"Replace {output}", "command": commands.join((*command, "--overwrite"))}
    return {"action": "Make it", "command": commands.join(command)}


def _join_farm(client: Client, jobs: Sequence[PlannedJob]) -> None:
    """Have a member's temporary node find the other machines. Raises FarmUnreachable if a job is to be left with them."""
    if find_farm(client, [name for job in jobs for name in job.spec.after]):
        return
    for job in jobs:
        if job.spec.detaches:
            raise FarmUnreachable(flag=detach_flag(job.spec))
    click.echo(NO_ANSWER, err=True)


def _awaited(job: SubmittedJob) -> Awaited:
    planned, scene = job.planned, job.planned.scene
    return Awaited(
        planned.name,
        job.receipt,
        planned.frames,
        planned.pattern,
        planned.output,
        planned.spec.formats,
        scene.look,
        scene.existing,
        encodes=not scene.files,
        movies=job.movies,
        package=job.package,
        shown_pattern=planned.shown_pattern,
    )


def _report_detached(client: Client, job: SubmittedJob, *, stranded: bool, has_summary: bool) -> None:
    """`stranded` means that only a temporary node has the job. A summary has the advice and the reasons for waiting."""
    from mesh.cli.following.json_report import JsonReport

    planned, spec, receipt, name = job.planned, job.planned.spec, job.receipt, short(job.receipt.job)
    status = client.job(receipt.job.hex()).status
    command = collect_command(name, planned.output, spec.formats, planned.scene.look, planned.scene.existing)
    if spec.deliver and not status.destination:
        raise NodeCannotDeliver(name=planned.name, command=command)
    if spec.as_json:
        JsonReport().submitted(
            receipt.job,
            receipt.durable_on,
            name=planned.name,
            waiting=status.waiting,
            machines=to_json(status.machines),
            output=status.destination,
            notes=to_json((*planned.notes, *job.notes)),
        )
    elif has_summary:
        where = f" {where_frames_go(status, command)}" if spec.deliver else ""
        click.echo(
            harmless(f"{planned.name} is submitted as {name}{also_stored(receipt.durable_on)}.{where}")
        )
    else:
        safe, ends = also_stored(receipt.durable_on), ""
        if stranded:
            ends = "No node is running on this machine, so the job waits until you run `mesh join`. "
        elif for_commands():
            ends = (
                "The other machines render it. This machine needs `mesh join` before it can fetch anything. "
            )
        click.echo(f"{planned.name} is submitted as {name}{safe}. {ends}{where_frames_go(status, command)}")
        if status.waiting:
            click.echo(f"Note: {status.waiting}.", err=True)
    movies = [movie.movie for movie, wish in zip(job.movies, planned.movies, strict=False) if wish.deliver]
    for part in filter(None, (*movies, job.package)):
        from mesh.cli.following.node_writing import NodeWriting

        NodeWriting(client, as_json=spec.as_json).report_submitted(part.hex())
