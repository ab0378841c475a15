"""Runs the `[delivery]` command for a job whose frames are all on this machine's disk.

The paths come from this machine's own delivery record, so no other node can choose them. Like the job's name, they reach the
command only through its environment and its standard input.
"""

from __future__ import annotations

import json
import logging
import os
import tempfile
from typing import IO

import trio

from mesh.config.delivery import DeliveryConfig
from mesh.model.words import harmless
from mesh.services.delivery.record import DeliveryRecord, frames_in
from mesh.system import commands
from mesh.system.child import Child

logger = logging.getLogger(__name__)

_LOGGED_BYTES = 2000


async def run_hook(config: DeliveryConfig, record: DeliveryRecord, name: str) -> str:
    """Return why the command failed, or an empty string. The command and its output may hold a secret, so the text has
    neither. The end of the output goes to the node's log, which only this machine's user reads."""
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
    failure = "it did not finish within delivery.command_minutes"
    try:
        # A file, because a pipe would stay open if the command leaves a process in the background.
        with tempfile.TemporaryFile() as output:
            with (
                trio.move_on_after(60 * config.command_minutes),
                Child(
                    commands.runnable(words),
                    send=text,
                    stdout=output,
                    stderr=output,
                    env=environment,
                    may_leave_processes=True,
                ) as child,
            ):
                status = await child.exited()
                failure = f"it ended with exit status {status}" if status else ""
            if failure:
                _log_end(output, facts["job_name"])
    except OSError as error:
        return f"it could not be started: {error.strerror}"
    return failure


def _log_end(output: IO[bytes], name: str) -> None:
    output.seek(max(0, output.seek(0, os.SEEK_END) - _LOGGED_BYTES))
    for line in output.read(_LOGGED_BYTES).decode(errors="replace").splitlines():
        logger.warning("The [delivery] command for %s printed: %s", name, harmless(line))


def _input(record: DeliveryRecord, facts: dict[str, str]) -> bytes:
    pattern = record.place.pattern
    files = list({str(file): None for frame in frames_in(record.written) for file in pattern.files(frame)})
    return f"{json.dumps({**facts, 'frames': record.written, 'files': files})}\n".encode()
