"""Starts the worker process, and reads its reports."""

from __future__ import annotations

import json
import sys
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

from mesh.api.bodies.core import Refusal
from mesh.api.convert import from_json, to_json
from mesh.engines.sandbox.launch import node_environment
from mesh.engines.support.exit_status import describe_exit
from mesh.errors import Mistakes
from mesh.node.runtime import Node
from mesh.services.exports.errors import ExportFailed
from mesh.services.exports.messages import ExportReport, ExportTask
from mesh.services.projects.tasks import rebuilt
from mesh.system.child import Child

_WORKER = (sys.executable, "-P", "-m", "mesh.services.exports.worker")


async def run_worker(
    node: Node,
    task: ExportTask,
    folder: Path,
    take: Callable[[ExportReport], Awaitable[None]],
    reword: Callable[[str], str] = str,
) -> None:
    """Run a task in `folder`, and pass its reports to `take`. Raises the worker's errors, after `reword`, and ExportFailed."""
    paths = [str(one.absolute()) for one in (node.paths.config, node.paths.home)]
    given = {
        "task": to_json(task),
        "paths": paths,
        "environment": node_environment(node.paths, node.config.engines),
    }
    refusals: Sequence[Refusal] = ()
    try:
        send = json.dumps(given).encode() + b"\n"
        with Child(_WORKER, send=send, keep_input_open=True, stderr=None, cwd=folder) as child:
            async for line in child.lines():
                report = from_json(ExportReport, json.loads(line))
                if not (refusals := report.refusals):
                    await take(report)
            status = await child.exited()
    except OSError as error:
        raise ExportFailed(name=task.name, reason=error.strerror or error) from error
    mistakes = Mistakes()
    for refusal in refusals:
        mistakes.add(rebuilt(refusal.marked_text.cleaned(reword), refusal.kind, refusal.exit_code))
    mistakes.tell()
    if status != 0:
        reason = f"the process that makes it {describe_exit(status)}. The node's output may have details"
        raise ExportFailed(name=task.name, reason=reason)
