"""Runs the `[delivery]` command for a job whose frames are all on this machine's disk.

The paths come from this machine's own delivery record, so no other node can choose them. Like the job's name, they reach the
command only through its environment and its standard input.
"""

from __future__ import annotations

import json
import os
import subprocess

import trio

from mesh.config.delivery import DeliveryConfig
from mesh.model.words import harmless
from mesh.services.delivery.record import DeliveryRecord, frames_in
from mesh.system import commands
from mesh.system.child import Child


async def run_hook(config: DeliveryConfig, record: DeliveryRecord, name: str) -> str:
    """Return why the command failed, or an empty string. The text never contains the command, which may hold a secret."""
    if not config.command:
        return ""
    words = commands.in_shell(config.command) if isinstance(config.command, str) else config.command
    facts = {
        "job": record.job.hex(),
        "job_name": " ".join(harmless(name).split()),
        "output": str(record.place.pattern),
        "folder": record.place.folder,
    }
    environment = {**os.environ, **{f"MESH_{key.upper()}": value for key, value in facts.items()}}
    text = await trio.to_thread.run_sync(_input, record, facts)
    try:
        with (
            trio.move_on_after(60 * config.command_minutes),
            Child(
                commands.runnable(words),
                send=text,
                stdout=subprocess.DEVNULL,
                env=environment,
                may_leave_processes=True,
            ) as child,
        ):
            status = await child.exited()
            return f"it ended with exit status {status}" if status else ""
    except OSError as error:
        return f"it could not be started: {error.strerror}"
    return "it did not finish within delivery.command_minutes"


def _input(record: DeliveryRecord, facts: dict[str, str]) -> bytes:
    pattern = record.place.pattern
    files = list({str(file): None for frame in frames_in(record.written) for file in pattern.files(frame)})
    return f"{json.dumps({**facts, 'frames': record.written, 'files': files})}\n".encode()
