"""A peer whose connection breaks without a goodbye is looked for at once."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from itertools import pairwise
from pathlib import Path

import pytest
import trio

from mesh.config.values import Proxy
from mesh.identity.identity import Identity
from mesh.model.ids import NodeId
from mesh.net.links.acceptor import MemberCheck
from mesh.net.links.connection import Timing
from mesh.net.transport.endpoint import open_endpoint
from mesh.net.transport.tls_stream import TlsStream
from mesh.sites.dial_routes import Directions
from mesh.wire import codec
from mesh.wire.messages import encode
from tests.support.net_nodes import Node, control, make_mesh, network, raw_connection, run
from tools.harness.ports import free_port


@asynccontextmanager
async def dialled_by(peer: Identity, node: Node) -> AsyncIterator[TlsStream]:
    """A connection that `peer` has made to `node`, used by both; the stream below it."""
    async with raw_connection(node, peer) as (frames, stream):
        frames.put((codec.bundle([encode(control(1))]), b""))
        await node.inbox.receive()
        yield stream


def test_a_peer_that_is_suddenly_gone_is_dialled_at_once(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    refused_in, refused = trio.open_memory_channel[NodeId](8)

    async def test() -> None:
        async with network() as net:
            ann = await net.start(ann_identity, on_refused=refused_in.send_nowait)
            endpoint = await open_endpoint("127.0.0.1", free_port())
            net.addresses[bob_identity.node_id] = ("127.0.0.1", endpoint.port)
            # given a connection on which nothing waits to be sent
            async with dialled_by(bob_identity, ann) as stream:
                # when bob's process ends: nobody listens any more, and the connection breaks
                await endpoint.aclose()
                await trio.aclose_forcefully(stream)
                # then ann looks for bob by herself, and finds nobody
                assert await refused.receive() == bob_identity.node_id

    run(test)


def test_a_peer_that_hangs_up_and_still_listens_is_reached_again(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    refused_in, refused = trio.open_memory_channel[NodeId](8)

    async def test() -> None:
        looked_up = trio.Event()
        async with network() as net:
            bob = await net.start(bob_identity)

            def directions(_node: NodeId) -> Directions:
                looked_up.set()
                return Directions((bob.address,))

            ann = await net.start(ann_identity, on_refused=refused_in.send_nowait, directions=directions)
            async with dialled_by(bob_identity, ann) as stream:
                await trio.aclose_forcefully(stream)
                await looked_up.wait()
            ann.links.send(bob.id, control(2))
            assert await bob.inbox.receive() == (ann.id, control(2))
            with pytest.raises(trio.WouldBlock):
                refused.receive_nowait()

    run(test)


def test_a_goodbye_is_no_reason_to_look_for_a_peer(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")

    async def test() -> None:
        looked_up: list[NodeId] = []
        async with network() as net:
            ann = await net.start(ann_identity, directions=looked_up.append)
            async with dialled_by(bob_identity, ann):
                pass
            # ann has seen the end of it when her side of a second connection is the only one
            async with dialled_by(bob_identity, ann):
                assert looked_up == []

    run(test)


def test_who_is_behind_a_dead_relay_or_proxy_has_not_vanished(tmp_path: Path) -> None:
    ann_identity, bob_identity, cat_identity = make_mesh(tmp_path, "ann", "bob", "cat")
    refused: list[NodeId] = []

    async def test() -> None:
        nobody = ("127.0.0.1", free_port())
        ways = {
            cat_identity.node_id: Directions((nobody,)),
            bob_identity.node_id: Directions((), (cat_identity.node_id,)),
        }
        async with network() as net:
            ann = await net.start(ann_identity, directions=ways.get, on_refused=refused.append)
            ann.links.send(bob_identity.node_id, control(1))
            await ann.failed.receive()
            proxy = Proxy(*nobody, "")
            ways[bob_identity.node_id] = Directions((("127.0.0.2", 7401),), proxies=lambda _address: (proxy,))
            ann.links.redial()
            ann.links.send(bob_identity.node_id, control(2))
            await ann.failed.receive()
            assert bob_identity.node_id not in refused

    run(test)


def test_who_turns_us_away_is_not_dialled_at_once_again(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    dials: list[float] = []

    def belongs(_certificate: bytes) -> bool:
        dials.append(trio.current_time())
        return False

    async def test() -> None:
        async with network() as net:
            bob = await net.start(bob_identity, gate=MemberCheck(belongs=belongs))
            ann = await net.start(ann_identity, timing=Timing(first_backoff=0.05, longest_backoff=10.0))
            ann.links.keep([bob.id])
            while len(dials) < 4:
                await trio.sleep(0.01)
                ann.links.keep([bob.id])
            waits = [later - earlier for earlier, later in pairwise(dials)]
            assert waits[0] >= 0.05
            assert waits[2] >= 0.2

    run(test)
