"""Uploads and submits planned jobs, then detaches from them or follows them until their frames are written."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import click

from mesh.cli.collect import nothing_to_write
from mesh.cli.delivering import destination_of, where_frames_go
from mesh.cli.movies import report_submitted, wait_for_movie
from mesh.cli.orders import JobOrder
from mesh.cli.printed import collect_command
from mesh.cli.solo import any_node, for_commands, is_farm_member
from mesh.cli.submitting.command import note_submitting
from mesh.cli.submitting.farm import find_farm, hand_over
from mesh.cli.submitting.flags import SubmitFlags
from mesh.cli.submitting.movie import attach_movie
from mesh.cli.submitting.planning import PlannedJob
from mesh.cli.submitting.storing import storing_progress
from mesh.config.paths import Paths
from mesh.control.bodies import SubmitReceipt
from mesh.control.client import Client
from mesh.errors import ExitCode, MeshError
from mesh.model.ids import short


class FarmUnreachable(MeshError):
    """{flag} leaves the job to the mesh, but no node is running on this machine and no other machine answers. Start this
    machine's node with `mesh join`, which keeps the job until they are back."""

    exit_code = ExitCode.NO_MESH


class NodeCannotDeliver(MeshError):
    """{name} is submitted, but the node on this machine still runs an older release, which does not write frames. Restart the
    node, then run: {command} --deliver"""


def submit_detached(jobs: Sequence[PlannedJob], flags: SubmitFlags) -> None:
    """Submit the jobs, print the commands that collect their frames, and return without waiting for them."""
    jobs = _with_frames(jobs, flags)
    if not jobs:
        return
    with any_node(Paths.locate()) as (client, temporary):
        started_for_farm = temporary and is_farm_member(Paths.locate())
        if started_for_farm and not find_farm(client, flags.terms.after):
            raise FarmUnreachable(flag=flags.detach_flag)
        for planned in jobs:
            receipt = _send(_detached_order(planned, flags), client)
            movie = attach_movie(client, receipt.job, planned.movie)
            stranded = temporary and not (started_for_farm and hand_over(client, receipt.job.hex()))
            _report_detached(client, planned, receipt, flags, stranded=stranded)
            if movie is not None:
                report_submitted(client, movie, as_json=flags.as_json)


def _with_frames(jobs: Sequence[PlannedJob], flags: SubmitFlags) -> list[PlannedJob]:
    """The jobs that have anything to render. The others are reported."""
    for planned in jobs:
        if not planned.frames:
            nothing_to_write(None, planned.pattern, flags.as_json)
    return [planned for planned in jobs if planned.frames]


def _detached_order(planned: PlannedJob, flags: SubmitFlags) -> JobOrder:
    """With --detach, the node only remembers the place, and only if the user chose one."""
    if not flags.deliver and planned.output is None:
        return planned.order
    destination = destination_of(planned.output, flags.formats, flags.look, flags.existing)
    return planned.order.only(planned.frames).to(replace(destination, deliver=flags.deliver))


def _report_detached(
    client: Client, planned: PlannedJob, receipt: SubmitReceipt, flags: SubmitFlags, *, stranded: bool
) -> None:
    """`stranded` means that only a temporary node has the job."""
    from mesh.cli.reports import JsonReport

    order, name = planned.order, short(receipt.job)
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


def submit_and_follow(jobs: Sequence[PlannedJob], flags: SubmitFlags) -> ExitCode:
    """Submit the frames that are needed, and wait until they are written. All jobs render at once, and are followed in turn."""
    jobs = _with_frames(jobs, flags)
    if not jobs:
        return ExitCode.DONE
    with any_node(Paths.locate()) as (client, temporary):
        farm = temporary and is_farm_member(Paths.locate())
        if farm and not find_farm(client, flags.terms.after):
            click.echo(
                "Note: no other machine of the mesh answers. They join in when they are back.", err=True
            )
        receipts: list[SubmitReceipt] = []
        code, followed = ExitCode.DONE, 0
        try:
            receipts.extend(_send(planned.order.only(planned.frames), client) for planned in jobs)
            movies = [
                attach_movie(client, one.job, job.movie) for job, one in zip(jobs, receipts, strict=True)
            ]
            while followed < len(jobs) and code is not ExitCode.INTERRUPTED:
                followed += 1
                planned, receipt = jobs[followed - 1], receipts[followed - 1]
                ended = _follow(client, planned, receipt, flags, temporary=temporary, farm=farm)
                if (movie := movies[followed - 1]) is not None and ended is not ExitCode.INTERRUPTED:
                    ended = max(
                        ended, wait_for_movie(client, movie, receipt.job.hex(), as_json=flags.as_json)
                    )
                code = max(code, ended)
        finally:
            for planned, receipt in list(zip(jobs, receipts, strict=False))[followed:]:
                _report_left(planned, receipt, flags)
        if farm and not all([hand_over(client, receipt.job.hex()) for receipt in receipts]):  # noqa: C419 - each must run
            click.echo("Note: no other machine has the scene yet. Run `mesh join` to continue.", err=True)
        return code


def _report_left(planned: PlannedJob, receipt: SubmitReceipt, flags: SubmitFlags) -> None:
    """Name a job that was submitted, but that the command ended before following."""
    name = short(receipt.job)
    command = collect_command(name, planned.output, flags.formats, flags.look, flags.existing)
    click.echo(
        f"{planned.order.name} stays submitted. Stop it with `mesh cancel {name}`, or fetch its frames with: {command}",
        err=True,
    )


def _send(order: JobOrder, client: Client) -> SubmitReceipt:
    warnings: list[str] = []
    with storing_progress() as progress:
        receipt = order.send(client, note_submitting, warnings.append, progress)
    for warning in warnings:
        click.echo(f"Note: {warning}", err=True)
    return receipt


def _follow(
    client: Client,
    planned: PlannedJob,
    receipt: SubmitReceipt,
    flags: SubmitFlags,
    *,
    temporary: bool,
    farm: bool,
) -> ExitCode:
    from mesh.cli.follow import Following, follow
    from mesh.cli.reports import choose_report

    return follow(
        Following(
            client,
            receipt.job.hex(),
            planned.frames,
            planned.pattern,
            choose_report(flags.as_json, str(planned.pattern), len(planned.frames)),
            planned.output,
            flags.formats,
            flags.look,
            receipt,
            own_node=temporary,
            existing=flags.existing,
            in_farm=farm,
            encodes=not planned.order.files,
        )
    )
