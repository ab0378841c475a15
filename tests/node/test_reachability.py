"""Reachability checks on a node whose key file is damaged while it runs."""

from __future__ import annotations

import socket
from contextlib import nullcontext, suppress
from pathlib import Path
from typing import NoReturn

import pytest
import trio
import trio.testing

from mesh.identity.folder import found_mesh
from mesh.identity.identity import key_file
from mesh.model.ids import NodeId, short
from mesh.net.services.reachability import ReachabilityEndpoint
from mesh.net.transport.websocket import Broken
from mesh.node.monitoring.event_log import EventLog
from mesh.node.network.reachability import ReachabilityProber
from mesh.sites.candidates import DialOutcome
from mesh.sites.dial_routes import Directions
from mesh.sites.events import NOWHERE, DialFailed, ReachabilityCheckFailed, RunReachabilityCheck
from mesh.wire.effects import Address

PEER = NodeId(b"p" * 32)


def test_a_damaged_key_file_fails_the_checks_and_does_not_stop_the_node(tmp_path: Path) -> None:
    identity = found_mesh(tmp_path / "ada", "studio", "ada")
    key_file(identity.folder).write_bytes(b"damaged")
    events: list[object] = []

    def no_relay(_node: NodeId, _path: str) -> NoReturn:
        raise Broken("there is no relay")

    async def main(address: Address) -> None:
        prober = ReachabilityProber(
            identity=lambda: identity,
            port=address[1],
            advertised=None,
            directions=lambda _node: Directions((address,)),
            talk=no_relay,
            proxies=lambda _address: (None,),
            feed=events.append,
            event_log=EventLog(),
            name=short,
            survived=nullcontext,
        )
        async with trio.open_nursery() as nursery:
            nursery.start_soon(prober.run)
            prober.greet(address)
            prober.ask(RunReachabilityCheck(PEER, ()))
            await trio.testing.wait_all_tasks_blocked()
            nursery.cancel_scope.cancel()
        assert await ReachabilityEndpoint(lambda: identity, print)._dial_back(PEER, [address]) == NOWHERE

    with socket.create_server(("127.0.0.1", 0)) as peer:
        address = peer.getsockname()
        trio.run(main, address)
    assert set(events) == {ReachabilityCheckFailed(PEER), DialFailed(None, address, DialOutcome.REJECTED)}


def test_a_bug_in_one_check_does_not_stop_the_next():
    events, greeted = [], []

    def fail(argument):
        greeted.append(argument)
        raise ZeroDivisionError

    async def main():
        prober = ReachabilityProber(
            identity=pytest.fail,
            port=1,
            advertised=None,
            directions=fail,
            talk=pytest.fail,
            proxies=fail,
            feed=events.append,
            event_log=EventLog(),
            name=short,
            survived=lambda _of: suppress(ZeroDivisionError),
        )
        async with trio.open_nursery() as nursery:
            nursery.start_soon(prober.run)
            for _ in range(2):
                prober.greet(("192.0.2.1", 1))
                prober.ask(RunReachabilityCheck(PEER, ()))
                await trio.testing.wait_all_tasks_blocked()
            nursery.cancel_scope.cancel()

    trio.run(main)
    assert events == [ReachabilityCheckFailed(PEER)] * 2
    assert greeted.count(("192.0.2.1", 1)) == 2
