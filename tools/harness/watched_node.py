"""The `mesh` command with a node that records how long its steals take (`python -m tools.harness.watched_node ...`).

Each line of `steals.txt` in its data folder has the milliseconds from the decision to send a request until the grant
is about to be handled. That includes the queues, TLS and event loops of both nodes.
"""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import Any

from mesh.node.machines.core import NodeCore
from mesh.wire.effects import EventBatch, MessageReceived, Send
from mesh.wire.stealing import StealGrant, StealRequest
from tools.harness.own_core import run_with

FILE = "steals.txt"


class WatchedCore(NodeCore):
    def __init__(self, *machines: Any) -> None:
        super().__init__(*machines)
        self._asked: dict[int, float] = {}

    def handle(self, event: object, now: float) -> list[Any]:
        for one in event.events if isinstance(event, EventBatch) else (event,):
            if isinstance(one, MessageReceived) and isinstance(one.message, StealGrant):
                self._granted(one.message.request)
        effects = super().handle(event, now)
        requests = [
            effect.message
            for effect in effects
            if isinstance(effect, Send) and isinstance(effect.message, StealRequest)
        ]
        self._asked.update((one.request, time.perf_counter()) for one in requests if not one.wait)
        return effects

    def _granted(self, request: int) -> None:
        asked = self._asked.pop(request, None)
        if asked is not None:
            took = (time.perf_counter() - asked) * 1000
            with Path(os.environ["MESH_HOME"], FILE).open("a") as file:
                file.write(f"{took}\n")


if __name__ == "__main__":
    run_with(WatchedCore)
