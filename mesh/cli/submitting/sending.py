"""Uploads and submits planned jobs, then detaches from them or follows them until their frames are written."""

from __future__ import annotations

import click

from mesh.cli.collect import nothing_to_write
from mesh.cli.common import connect, telling
from mesh.cli.orders import JobOrder
from mesh.cli.printed import collect_command
from mesh.cli.solo import any_node, for_commands
from mesh.cli.submitting.command import note_submitting
from mesh.cli.submitting.flags import SubmitFlags
from mesh.cli.submitting.planning import NoNodeToDetach, PlannedJob
from mesh.config.paths import Paths
from mesh.control.bodies import SubmitReceipt
from mesh.control.client import Client
from mesh.control.errors import NoNode
from mesh.errors import ExitCode
from mesh.model.ids import short


def submit_detached(planned: PlannedJob, flags: SubmitFlags) -> None:
    """Submit the job, print the command that collects its frames, and return without waiting."""
    from mesh.cli.reports import JsonReport

    order = planned.order
    try:
        client = connect()
    except NoNode as error:
        raise NoNodeToDetach() from error
    with client:
        receipt = _send(order, client)
        waiting = client.job(receipt.job.hex()).status.waiting
    name = short(receipt.job)
    if flags.as_json:
        JsonReport().submitted(receipt.job, receipt.durable_on, name=order.name, waiting=waiting)
        return
    if waiting:
        click.echo(f"Note: {waiting}.", err=True)
    safe = f", also stored on {' and '.join(receipt.durable_on)}" if receipt.durable_on else ""
    ends = (
        "The temporary node stops with the last command that uses it; resume the job then with `mesh join`. "
        if for_commands()
        else ""
    )
    command = collect_command(name, flags.output, flags.formats, flags.look, flags.existing)
    click.echo(f"{order.name} is submitted as {name}{safe}. {ends}Fetch its frames with: {command}")


def submit_and_follow(planned: PlannedJob, flags: SubmitFlags) -> ExitCode:
    """Submit the frames that are needed, and wait until they are written."""
    if not planned.frames:
        nothing_to_write(None, planned.pattern, flags.as_json)
        return ExitCode.DONE
    with any_node(Paths.locate()) as (client, temporary):
        receipt = _send(planned.order.only(planned.frames), client)
        return _follow(client, temporary, planned, receipt, flags)


def _send(order: JobOrder, client: Client) -> SubmitReceipt:
    warnings: list[str] = []
    with telling("Storing the scene on this machine's node."):
        receipt = order.send(client, note_submitting, warnings.append)
    for warning in warnings:
        click.echo(f"Note: {warning}", err=True)
    return receipt


def _follow(
    client: Client, temporary: bool, planned: PlannedJob, receipt: SubmitReceipt, flags: SubmitFlags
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
            flags.output,
            flags.formats,
            flags.look,
            receipt,
            own_node=temporary,
            existing=flags.existing,
        )
    )
