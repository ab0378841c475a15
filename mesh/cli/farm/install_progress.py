"""Follows the machines that have accepted an order to install Blender."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import replace

import click

from mesh.api.bodies.machines import OrderOutcome, OrderResult
from mesh.control.client import Client
from mesh.model.installs import InstallState

_POLL_SECONDS = 0.5


def follow_installs(client: Client, accepted: Sequence[OrderResult], version: str) -> list[OrderResult]:
    """Print each machine's progress until it has finished or gone offline, and return the final results."""
    results = {one.node: one for one in accepted}
    shown: dict[str, object] = {one.node: None for one in accepted if one.outcome is OrderOutcome.ACCEPTED}
    while shown:
        machines = {one.node: one for one in client.machines()}
        for node in tuple(shown):
            machine, name = machines.get(node), results[node].name
            status = machine and next((one for one in machine.installs if one.version == version), None)
            if status and status.state in (InstallState.DONE, InstallState.FAILED):
                is_done = status.state == InstallState.DONE
                outcome, text = OrderOutcome.ACCEPTED if is_done else OrderOutcome.IMPOSSIBLE, status.message
            elif not (machine and status):
                outcome, text = (
                    OrderOutcome.REFUSED,
                    "it no longer reports this installation. Run the command again",
                )
            elif not machine.online:
                outcome, text = OrderOutcome.PENDING, "it is offline, and continues when it returns"
            else:
                if shown[node] != (step := (status.state, status.percent // 20)):
                    shown[node] = step
                    click.echo(f"{name}: {status.message}", err=True)
                continue
            results[node] = replace(results[node], outcome=outcome, message=f"{name}: {text}.")
            del shown[node]
        if shown:
            time.sleep(_POLL_SECONDS)
    return list(results.values())
