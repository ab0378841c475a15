"""Uploads and submits planned jobs, then detaches from them or follows them until their frames are written."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import click

from mesh.api.bodies.core import SubmitReceipt
from mesh.cli.following.delivering import where_frames_go
from mesh.cli.following.movies import report_submitted
from mesh.cli.following.waiting import Awaited, report_left, wait_for_jobs
from mesh.cli.jobs.collect import nothing_to_write
from mesh.cli.shared.printed import collect_command
from mesh.cli.shared.solo import any_node, for_commands, is_farm_member
from mesh.cli.submitting.command import note_submitting
from mesh.cli.submitting.farm import find_farm, hand_over
from mesh.cli.submitting.movie import attach_movie
from mesh.cli.submitting.planning import PlannedJob
from mesh.cli.submitting.repository import release_checkouts
from mesh.cli.submitting.storing import storing_progress
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.errors import ExitCode, MeshError
from mesh.jobs.results.destination import destination_of
from mesh.model.ids import JobId, short


class FarmUnreachable(MeshError):
    """{flag} leaves the job to the mesh, but no node is running on this machine and no other machine answers. Start this
    machine's node with `mesh join`, which keeps the job until they are back."""

    exit_code = ExitCode.NO_MESH


class NodeCannotDeliver(MeshError):
    """{name} is submitted, but the node on this machine still runs an older release, which does not write frames. Restart the
    node, then run: {command} --deliver"""


def submit_jobs(jobs: Sequence[PlannedJob]) -> ExitCode:
    """Submit the frames that are needed. All jobs render at once, and those that do not detach are followed in turn."""
    jobs = _with_frames(jobs)
    if not jobs:
        return ExitCode.DONE
    with any_node(Paths.locate()) as (client, temporary):
        farm = temporary and is_farm_member(Paths.locate())
        if farm:
            _join_farm(client, jobs)
        ids: dict[PlannedJob, JobId] = {}
        waiting: dict[PlannedJob, Awaited] = {}
        try:
            for planned in jobs:
                receipt = send_job(client, planned, ids)
                ids[planned] = receipt.job
                if planned.flags.detach:
                    _detach(client, planned, receipt, temporary=temporary, farm=farm)
                else:
                    waiting[planned] = _awaited(planned, receipt)
            release_checkouts()
            awaited = [
                replace(one, movie=attach_movie(client, one.receipt.job, planned.movie))
                for planned, one in waiting.items()
            ]
        except BaseException:
            report_left(list(waiting.values()))
            raise
        as_json = any(planned.flags.as_json for planned in jobs)
        code = wait_for_jobs(client, awaited, as_json=as_json, own_node=temporary, in_farm=farm)
        followed = [one.receipt.job.hex() for one in awaited]
        if farm and not all([hand_over(client, job) for job in followed]):  # noqa: C419 - each must run
            click.echo("Note: no other machine has the scene yet. Run `mesh join` to continue.", err=True)
        return code


def send_job(
    client: Client, planned: PlannedJob, ids: Mapping[PlannedJob, JobId], ticket: str = ""
) -> SubmitReceipt:
    """Upload and submit one job. `ids` has those of its dependencies that had anything to render."""
    flags = planned.flags
    after = (*flags.terms.after, *(ids[other].hex() for other in planned.after if other in ids))
    order = planned.order.only(planned.frames).with_terms(after=after, ticket=ticket)
    # With --detach, the node only remembers the place, and only if the user chose one.
    if flags.deliver or (flags.detach and planned.output is not None):
        destination = destination_of(planned.output, flags.formats, flags.look, flags.existing)
        order = order.with_terms(
            destination=replace(destination, deliver=flags.deliver, within=str(flags.confined_to or ""))
        )
    warnings: list[str] = []
    with storing_progress() as progress:
        receipt = order.send(client, note_submitting, warnings.append, progress)
    for warning in warnings:
        click.echo(f"Note: {warning}", err=True)
    return receipt


def _with_frames(jobs: Sequence[PlannedJob]) -> list[PlannedJob]:
    """The jobs that have anything to render. The others are reported."""
    for planned in jobs:
        if not planned.frames:
            nothing_to_write(None, planned.pattern, planned.flags.as_json)
    return [planned for planned in jobs if planned.frames]


def _join_farm(client: Client, jobs: Sequence[PlannedJob]) -> None:
    """Have a member's temporary node find the other machines. Raises FarmUnreachable if a job is to be left with them."""
    if find_farm(client, [name for planned in jobs for name in planned.flags.terms.after]):
        return
    for planned in jobs:
        if planned.flags.detach:
            raise FarmUnreachable(flag=planned.flags.detach_flag)
    click.echo("Note: no other machine of the mesh answers. They join in when they are back.", err=True)


def _detach(
    client: Client, planned: PlannedJob, receipt: SubmitReceipt, *, temporary: bool, farm: bool
) -> None:
    movie = attach_movie(client, receipt.job, planned.movie)
    stranded = temporary and not (farm and hand_over(client, receipt.job.hex()))
    _report_detached(client, planned, receipt, stranded=stranded)
    if movie is not None:
        report_submitted(client, movie, as_json=planned.flags.as_json)


def _report_detached(client: Client, planned: PlannedJob, receipt: SubmitReceipt, *, stranded: bool) -> None:
    """`stranded` means that only a temporary node has the job."""
    from mesh.cli.following.reports import JsonReport

    order, flags, name = planned.order, planned.flags, short(receipt.job)
    status = client.job(receipt.job.hex()).status
    waiting = status.waiting
    command = collect_command(name, planned.output, flags.formats, flags.look, flags.existing)
    if flags.deliver and not status.destination:
        raise NodeCannotDeliver(name=order.name, command=command)
    if flags.as_json:
        JsonReport().submitted(
            receipt.job, receipt.durable_on, name=order.name, waiting=waiting, output=status.destination
        )
        return
    if waiting:
        click.echo(f"Note: {waiting}.", err=True)
    safe = f", also stored on {' and '.join(receipt.durable_on)}" if receipt.durable_on else ""
    ends = ""
    if stranded:
        ends = "The temporary node stops with the last command that uses it; resume the job then with `mesh join`. "
    elif for_commands():
        ends = "The other machines render it. This machine needs `mesh join` before it can fetch anything. "
    click.echo(f"{order.name} is submitted as {name}{safe}. {ends}{where_frames_go(status, command)}")


def _awaited(planned: PlannedJob, receipt: SubmitReceipt) -> Awaited:
    flags = planned.flags
    return Awaited(
        planned.order.name,
        receipt,
        planned.frames,
        planned.pattern,
        planned.output,
        flags.formats,
        flags.look,
        flags.existing,
        encodes=not planned.order.files,
    )
