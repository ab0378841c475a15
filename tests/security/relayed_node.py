"""`python -m tests.security.relayed_node ...`: the `mesh` command, whose nodes reach each other only through the one called eve.

That one writes what it passes on into `overheard` in its home. It changes one bit in the first stream that carries much, and
writes `hung-up` when that stream has ended.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any
from unittest.mock import patch

import trio

from mesh.cli import main
from mesh.model.ids import NodeId
from mesh.net.relaying import relay
from mesh.node.network.routing import Routing
from mesh.sites.dial_routes import Directions

_MUCH = 100_000
_straight, _join = Routing.to, relay._join_streams
_changed: list[relay.Flow] = []


def through_eve(routing: Routing, node: NodeId) -> Directions | None:
    members = routing._membership
    eve = tuple(one.node for one in members.members() if one.name == "eve")
    return _straight(routing, node) if node in eve or members.me in eve else Directions((), eve)


def note(name: str, data: bytes = b"") -> None:
    with Path(os.environ["MESH_HOME"], name).open("ab") as file:
        file.write(data)


class Tapped:
    def __init__(self, stream: trio.SocketStream, flow: relay.Flow) -> None:
        self._stream, self._flow = stream, flow
        self.send_all = stream.send_all

    async def receive_some(self, most: int) -> bytes:
        data = await self._stream.receive_some(most)
        note("overheard", data)
        if data and self._flow.passed + len(data) > _MUCH and not _changed:
            _changed.append(self._flow)
            return data[:-1] + bytes([data[-1] ^ 1])
        return data


async def join_and_listen(one: trio.SocketStream, other: trio.SocketStream, flow: relay.Flow) -> None:
    ends: list[Any] = [Tapped(one, flow), Tapped(other, flow)]
    await _join(ends[0], ends[1], flow)
    if flow in _changed:
        note("hung-up")


if __name__ == "__main__":
    with patch.object(Routing, "to", through_eve), patch.object(relay, "_join_streams", join_and_listen):
        main()
