"""The notify command, which lists the farm's alerts and sends a test notification."""

from __future__ import annotations

import sys
import time
from datetime import datetime

import click

from mesh.api.errors import NoNode
from mesh.cli.shared.common import connect, json_option, print_json, print_table, telling
from mesh.cli.shared.misuse import MeshCommand
from mesh.config.paths import Paths
from mesh.errors import ExitCode
from mesh.model.alerts import SendResult
from mesh.model.words import listed
from mesh.services.monitoring.interface import NoDestinations

_SHOWN = 20


@click.group(name="notify", invoke_without_command=True)
@json_option
@click.pass_context
def notify(ctx: click.Context, as_json: bool) -> None:
    """List the farm's latest alerts, or send a test notification.

    The farm reports jobs that are delivered, failed or stalled, machines that are lost, and disks that are nearly full.
    To receive these, set `urls` or `command` under [notify] in mesh.toml on one or more machines. One of them sends each
    alert.

    \b
    Examples:
      mesh notify
      mesh notify test
    """
    if ctx.invoked_subcommand is not None:
        return
    with connect() as client:
        status = client.notifications()
    if as_json:
        print_json(status)
        return
    if status.senders:
        click.echo(f"Online machines with [notify]: {listed(status.senders)}.")
    else:
        click.echo("No online machine has [notify] in its mesh.toml, so no notifications are sent.")
    rows = [
        (
            f"{datetime.fromtimestamp(alert.unix_ms / 1000):%Y-%m-%d %H:%M}",
            alert.event,
            alert.sent_by or "–",
            " ".join(alert.title.split()) + " (resolved)" * alert.resolved,
        )
        for alert in status.alerts[:_SHOWN]
    ]
    print_table(("TIME", "EVENT", "SENT BY", "ALERT"), rows)


@notify.command(name="test", cls=MeshCommand)
@json_option
def send_test(as_json: bool) -> None:
    """Send a test notification to each destination of this machine.

    The node sends it, so that the test has the node's user and environment. If no node is running, or mesh.toml has changed
    since it started, this command sends it. The exit code is 1 if a destination fails.

    \b
    Example:
      mesh notify test
    """
    paths = Paths.locate()
    with telling("Waiting for the destinations to answer."):
        results = _through_node(paths) or _directly(paths)
    if as_json:
        print_json(results)
    else:
        for one in results:
            click.echo(
                f"Sending to {one.destination} failed: {one.error}."
                if one.error
                else f"Sent to {one.destination}."
            )
    if any(one.error for one in results):
        click.echo(f"Correct [notify] in {paths.config_file}, and run this command again.", err=True)
        sys.exit(ExitCode.FRAMES_FAILED)


def _through_node(paths: Paths) -> tuple[SendResult, ...]:
    """Return no results if there is no node with the current settings."""
    try:
        with connect() as client:
            file = paths.config_file
            if not file.exists() or file.stat().st_mtime * 1000 <= client.notifications().started_ms:
                return client.send_test_notification()
    except NoNode:
        return ()
    click.echo(
        "mesh.toml has changed since the node started. Restart the node to make it use these settings.",
        err=True,
    )
    return ()


def _directly(paths: Paths) -> tuple[SendResult, ...]:
    import trio

    from mesh.config.load import load_config
    from mesh.node.journal.sending import send_to_all, targets_of, trial_notification

    config = load_config(paths.config_file)
    targets = targets_of(config.notify)
    if not targets:
        raise NoDestinations(file=paths.config_file)
    return trio.run(send_to_all, targets, trial_notification(config.name, time.time_ns() // 1_000_000))
