"""Runs one process for each watched folder (`mesh/cli/watching`), and logs what it reports.

The node itself never touches the folder, so a share that hangs stops only that process.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from contextlib import suppress
from typing import TYPE_CHECKING

import trio

from mesh.api.convert import to_json
from mesh.config.watch import WatchConfig
from mesh.system import pipes, processes

if TYPE_CHECKING:
    from mesh.node.monitoring.event_log import EventLog

SILENT_SECONDS = 60.0
"""A watcher reports after each folder that it has read. If it is silent for this long, the share hangs."""
_RESTART_SECONDS = 10.0
_KIND = "watched-folder"


async def watch_folder(config: WatchConfig, log: EventLog) -> None:
    """Keep a watcher running until cancelled."""
    command = (sys.executable, "-P", "-m", "mesh.cli.watching", json.dumps(to_json(config)))
    while True:
        try:
            process = processes.start(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, detached=True)
        except OSError as error:
            log.warn(_KIND, f"{config.folder} cannot be watched: {error.strerror}")
        else:
            log.warn(_KIND, f"{config.folder} is not being watched, because {await _follow(process, log)}")
            # A process that waits for a dead server may not even die. A second one would only hang beside it.
            while process.poll() is None:  # noqa: ASYNC110 - a thread could not be cancelled either
                await trio.sleep(_RESTART_SECONDS)
        await trio.sleep(_RESTART_SECONDS)


async def _follow(process: subprocess.Popen[bytes], log: EventLog) -> str:
    """Log the watcher's reports until it ends or falls silent, and return which. It is killed without waiting for it."""
    assert process.stdin is not None
    assert process.stdout is not None
    with process.stdin, process.stdout:
        stream, rest = pipes.stream(os.dup(process.stdout.fileno())), b""
        try:
            while True:
                with trio.fail_after(SILENT_SECONDS):
                    data = await stream.receive_some()
                if not data:
                    return "its watcher has exited. It is started again"
                *lines, rest = (rest + data).split(b"\n")
                for report in map(json.loads, filter(None, lines)):
                    (log.warn if report["warning"] else log.say)(_KIND, report["text"])
        except trio.TooSlowError:
            return f"it has not answered for {SILENT_SECONDS:.0f} s. Check its server. Watching resumes by itself"
        finally:
            pipes.close(stream)
            with suppress(ProcessLookupError):
                processes.kill_group(process.pid)
