"""`python -m mesh.cli.handover` replaces the node of an older Blender extension with this installation's.

It is a process of its own, so that closing Blender halfway cannot leave the machine without a node. The old node leaves as
it does for `mesh leave`, and the new one continues its jobs from the data folder.
"""

from __future__ import annotations

import json
import subprocess
import sys
import time
from contextlib import suppress

from mesh.api.errors import NodeGone, NoNode
from mesh.config.extension import runtime_name
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.errors import MeshError
from mesh.node.storage.folder_lock import occupant
from mesh.system import processes

_MESH = (sys.executable, "-P", "-m", "mesh.cli")
_POLL_SECONDS = 0.2
_WAIT_SECONDS = 120.0


class HandoverFailed(MeshError):
    """The new version of the farm could not take over on this machine: {reason}. Its jobs are kept. If the farm has
    stopped, press “Start Again”."""


def hand_over(paths: Paths) -> None:
    """Leaves alone a node that does not run from an extension, and starts none if none was running. Raises HandoverFailed."""
    running = _running(paths)
    if running in ("", runtime_name()):
        return
    if json.loads(_service("status", "--json").stdout or "{}").get("installed"):
        # The service names the old runtime. Installing it again also replaces the running node.
        done = _service("install", *(() if running else ("--no-start",)))
        if done.returncode:
            raise HandoverFailed(reason=done.stderr.strip().rpartition("mesh: ")[2].rstrip("."))
    elif running:
        _restart(paths)


def _running(paths: Paths) -> str | None:
    """Return the runtime of the node, or None if no node answers."""
    with suppress(NoNode, NodeGone), Client.connect(paths) as client:
        return client.program().runtime
    return None


def _service(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run((*_MESH, "service", *words), capture_output=True, encoding="utf-8", check=False)


def _restart(paths: Paths) -> None:
    deadline = time.monotonic() + _WAIT_SECONDS
    old = occupant(paths.home)
    with suppress(NoNode, NodeGone), Client.connect(paths) as client:
        client.leave()
    while old is not None and occupant(paths.home) == old:
        _pause(deadline, f"the old version (process {old.pid}) has not stopped")
    nowhere = subprocess.DEVNULL
    node = processes.start((*_MESH, "join"), stdin=nowhere, stdout=nowhere, stderr=nowhere, detached=True)
    while _running(paths) is None:
        # If it has exited but the folder is locked, another Blender has started a node first.
        has_failed = node.poll() is not None and occupant(paths.home) is None
        _pause(0 if has_failed else deadline, "it did not start")


def _pause(deadline: float, reason: str) -> None:
    if time.monotonic() > deadline:
        raise HandoverFailed(reason=reason)
    time.sleep(_POLL_SECONDS)


if __name__ == "__main__":
    try:
        hand_over(Paths.locate())
    except MeshError as error:
        sys.exit(f"mesh: {error}")
