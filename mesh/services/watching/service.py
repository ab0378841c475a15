"""Runs the process that watches a folder, and logs what it reports.

The node itself never touches the folder, so a share that hangs stops only that process.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

import trio

from mesh.api.convert import from_json, to_json
from mesh.config.watch import WatchConfig
from mesh.errors import MeshError
from mesh.services.watching.conditions import FolderCondition, WatchedFolders, WatcherState
from mesh.system.child import Child

if TYPE_CHECKING:
    from mesh.node.monitoring.event_log import EventLog

SILENT_SECONDS = 60.0
"""A watcher reports after each folder that it has read. If it is silent for this long, the share hangs."""
_KIND = "watched-folder"
_REASONS = {
    WatcherState.SILENT: f"it has not answered for {SILENT_SECONDS:.0f} s. Check its server. Watching resumes by itself",
    WatcherState.EXITED: "its watcher has exited. It is started again",
}


class NotWatched(MeshError):
    """{folder} is not being watched, because {reason}."""


class FolderWatch:
    def __init__(self, config: WatchConfig, log: EventLog, folders: WatchedFolders) -> None:
        self._config = config
        self._note = partial(folders.note, config.folder)
        self._log = log
        self._child: Child | None = None

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run a watcher until it fails. Raises NotWatched, after which the supervisor starts it again."""
        if self._child is not None:
            # One that waits for a dead server may not even die, and a second would only hang beside it.
            await self._child.exited()
        config = json.dumps(to_json(self._config))
        command = (sys.executable, "-P", "-m", "mesh.services.watching.watcher", config)
        with Child(command, keep_input_open=True, stderr=None) as self._child:
            task_status.started()
            state = await log_reports(self._child, self._log, self._note)
            self._note(FolderCondition(watcher=state))
        error = NotWatched(folder=self._config.folder, reason=_REASONS[state])
        self._log.warn(_KIND, str(error))
        raise error


async def log_reports(child: Child, log: EventLog, note: Callable[[FolderCondition], None]) -> WatcherState:
    """Log the watcher's reports until it ends or falls silent, and return which."""
    try:
        async for line in child.lines(SILENT_SECONDS):
            try:
                report = json.loads(line)
                if "condition" in report:
                    note(from_json(FolderCondition, report["condition"]))
                    continue
                is_warning, text = report["warning"], str(report["text"])
            except (ValueError, TypeError, KeyError):  # a library has printed something
                is_warning, text = False, line.decode(errors="replace")
            (log.warn if is_warning else log.say)(_KIND, text)
    except trio.TooSlowError:
        return WatcherState.SILENT
    return WatcherState.EXITED
