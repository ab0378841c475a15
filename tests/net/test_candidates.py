"""Dialling tries a peer's addresses in turn and reports each attempt. Neighbours can measure their link."""

import socket
from contextlib import closing

import pytest
import trio

from mesh.identity.identity import joiner_context
from mesh.model.ids import NodeId
from mesh.net.links.speed_test import SPEED_PROTOCOL, measure_speed
from mesh.net.transport.tls import connected
from mesh.sites.candidates import DialOutcome
from mesh.sites.dial_routes import Directions
from mesh.sites.events import DialFailed, PeerDialled, RelayTried
from tests.support.net_nodes import control, make_mesh, network, run
from tools.harness.ports import free_port


def test_each_attempt_is_reported_with_how_far_it_came(tmp_path):
    ann_identity, bob_identity, cat_identity = make_mesh(tmp_path, "ann", "bob", "cat")
    reports, closed = [], ("127.0.0.1", free_port())

    async def test():
        async with network() as net:
            bob, cat = await net.start(bob_identity), await net.start(cat_identity)
            routes = Directions((closed, cat.address), fallbacks=(bob.address,))
            ann = await net.start(ann_identity, directions=lambda _node: routes, report=reports.append)
            ann.links.send(bob.id, control(1))
            assert await bob.inbox.receive() == (ann.id, control(1))
            assert reports == [
                DialFailed(bob.id, closed, DialOutcome.REFUSED),
                DialFailed(bob.id, cat.address, DialOutcome.WRONG_NODE),
                PeerDialled(bob.id, bob.address),
            ]
            assert ann.links.dialled_addresses(bob.id) == [bob.address]
            ann.links.leave(bob.id, bob.address)
            assert ann.links.dialled_addresses(bob.id) == []

    run(test)


def test_a_node_that_refuses_has_stopped_and_its_other_addresses_are_not_dialled(tmp_path):
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    refused_in, refused = trio.open_memory_channel[NodeId](8)

    async def test(stranger):
        closed = ("127.0.0.1", free_port())
        routes = Directions((closed, stranger.getsockname()), decisive=closed)
        async with network() as net:
            ann = await net.start(
                ann_identity, directions=lambda _node: routes, on_refused=refused_in.send_nowait
            )
            ann.links.send(bob_identity.node_id, control(1))
            assert await refused.receive() == bob_identity.node_id

    with closing(socket.create_server(("127.0.0.1", 0))) as stranger:
        run(test, stranger)
        stranger.setblocking(False)
        with pytest.raises(BlockingIOError):
            stranger.accept()


def test_a_guessed_relay_carries_the_call_and_is_reported(tmp_path):
    ann_identity, bob_identity, cat_identity = make_mesh(tmp_path, "ann", "bob", "cat")
    reports = []

    async def test():
        async with network() as net:
            bob, cat = await net.start(bob_identity), await net.start(cat_identity)
            routes = {bob.id: Directions(guessed_relays=(cat.id,)), cat.id: Directions((cat.address,))}
            ann = await net.start(ann_identity, directions=routes.get, report=reports.append)
            ann.links.send(bob.id, control(1))
            assert await bob.inbox.receive() == (ann.id, control(1))
            assert RelayTried(bob.id, cat.id, has_worked=True) in reports

    run(test)


def test_only_members_get_a_speed_test(tmp_path):
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")

    async def speed(address, context):
        context.set_alpn_protocols([SPEED_PROTOCOL])
        async with connected(address, context) as (stream, _):
            assert stream.protocol == SPEED_PROTOCOL
            return await measure_speed(stream)

    async def test():
        async with network() as net:
            bob = await net.start(bob_identity)
            assert await speed(bob.address, ann_identity.client_context()) > 0
            assert await speed(bob.address, joiner_context()) == 0

    run(test)
