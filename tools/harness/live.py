"""Opens a live session on a real node and views it, for benchmarks and end-to-end tests."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from mesh.control.client import Client
from mesh.control.live.bodies import LiveChange, LivePictureInfo
from mesh.model.live_status import LiveState, LiveStatus
from tools.harness.processes import NodeProcess


def open_session(node: NodeProcess, scene: Path, *flags: str) -> str:
    """Run `mesh live` on a node's machine, and return the session's ID."""
    command = (sys.executable, "-m", "mesh.cli", "live", str(scene), *flags, "--json")
    done = subprocess.run(command, env=node.environment, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"mesh live failed: {done.stdout}{done.stderr}")
    return str(json.loads(done.stdout)["session"])


class LiveWatcher:
    """Polls a session as a viewport does, and keeps its newest status and picture."""

    def __init__(self, client: Client, session: str, patience: float) -> None:
        self._client, self.session, self._patience = client, session, patience
        self.status = client.live_status(session)
        self.epoch = self.status.epoch
        """The epoch of the last change."""
        self.picture = LivePictureInfo(0, 0, 0, 0, 0, denoised=False)
        self.pixels = b""

    def change(self, change: LiveChange) -> int:
        self.epoch = self._client.change_live(self.session, change)
        return self.epoch

    def until(self, condition: Callable[[], object]) -> LiveStatus:
        """Poll until the condition holds. Raises RuntimeError if the session fails or takes too long."""
        deadline = time.monotonic() + self._patience
        while not condition():
            if self.status.state is LiveState.FAILED or time.monotonic() > deadline:
                raise RuntimeError(f"the live view did not get there: {self.status}")
            header, pixels = self._client.live_picture(self.session, self.picture.serial, 1.0)
            self.status = header.status
            if header.picture is not None:
                self.picture, self.pixels = header.picture, pixels
        return self.status

    def until_done(self) -> LiveStatus:
        return self.until(lambda: self.status.state is LiveState.DONE and self.picture.epoch == self.epoch)
