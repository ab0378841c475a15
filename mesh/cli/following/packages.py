"""Waits for the package of a submitted job, and reports its progress."""

from __future__ import annotations

import json

import click

from mesh.cli.following.stuck import newest, why_stopped
from mesh.control.client import Client
from mesh.errors import ExitCode
from mesh.model.delivery import DeliveryState
from mesh.model.status import JobState, JobStatus
from mesh.model.words import harmless


def report_package_submitted(client: Client, job: str, *, as_json: bool) -> None:
    status = client.job(job).status
    text = f"{status.name} is submitted as {status.short}. While this machine's node runs, it writes the package to {status.destination}."
    _report("submitted", text, status, as_json=as_json)


def wait_for_package(client: Client, job: str, *, as_json: bool) -> ExitCode:
    """Wait until the package is on the disk or cannot be finished. `job` is the ID of the job that encodes it."""
    told = ""
    try:
        while True:
            revision, status = client.status().revision, client.job(job).status
            status = client.job(status.successor).status if status.successor else status
            if status.delivery is DeliveryState.DELIVERED and not status.outdated:
                _report(
                    "written",
                    f"The package is verified and written to {status.destination}.",
                    status,
                    as_json=as_json,
                )
                return ExitCode.DONE
            if reason := _why_not(client, status):
                _report("failed", reason, status, as_json=as_json)
                return ExitCode.FRAMES_FAILED
            stage = (
                "writing" if status.state is JobState.DONE else f"{int(10 * status.fraction) * 10}% encoded"
            )
            waiting = status.delivery_waiting if status.delivery is DeliveryState.HELD else status.waiting
            if (text := f"{status.name}: {stage}{f'; waiting: {waiting}' * bool(waiting)}") != told:
                _report("encoding", told := text, status, as_json=as_json)
            client.wait_status(revision, 1.0)
    except KeyboardInterrupt:
        client.close()  # discard any response that is still in flight
        report_package_submitted(client, job, as_json=as_json)
        return ExitCode.INTERRUPTED


def _why_not(client: Client, package: JobStatus) -> str:
    """Explain why a current package cannot arrive any more. Returns an empty string if it still can."""
    if package.delivery is DeliveryState.REPLACED:
        return f"The package was not written, because another package took over {package.destination}."
    if package.delivery is DeliveryState.DELIVERED:
        return f"The package {package.destination} is outdated: {package.outdated}"
    shot = package.part_of if package.state is not JobState.DONE else ""
    reason = why_stopped(client, newest(client, shot) if shot else None, package)
    return reason and f"The package was not made: {reason}"


def _report(state: str, text: str, job: JobStatus, *, as_json: bool) -> None:
    facts = {"event": "package", "state": state, "output": job.destination, "job": job.job, "text": text}
    click.echo(json.dumps(facts) if as_json else harmless(text))
