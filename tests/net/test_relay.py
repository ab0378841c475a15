"""Nodes that cannot dial each other meet through relays, which pass on what they cannot read."""

from __future__ import annotations

import errno
from contextlib import suppress
from pathlib import Path
from typing import Any, cast

import pytest
import trio

from mesh.identity.identity import Identity
from mesh.model.ids import NodeId
from mesh.net.links.connection import ConnectionKind, Timing
from mesh.net.relaying import relay
from mesh.net.relaying.rendezvous import CALL, GO, PROBE, show
from mesh.net.services.reachability import ReachabilityEndpoint, look
from mesh.net.transport.tls import dial
from mesh.sites.dial_routes import Directions
from mesh.wire.effects import Address
from mesh.wire.relays import CALL_SIZE, Called, CallThrough, Sight
from tests.support.net_nodes import Network, Node, block, control, make_mesh, network, run

IMPATIENT = Timing(keepalive=0.05, idle=0.1, first_backoff=0.01, longest_backoff=0.02)


class Map:
    """How nodes reach each other, one way for each pair."""

    def __init__(self, net: Network) -> None:
        self.net = net
        self.directions: dict[tuple[str, NodeId], Directions] = {}

    async def start(self, name: str, identity: Identity, timing: Timing | None = None) -> Node:
        return await self.net.start(
            identity, directions=lambda node: self.directions.get((name, node), Directions()), timing=timing
        )


def test_two_nodes_behind_routers_talk_through_a_third(tmp_path: Path) -> None:
    ann_identity, bob_identity, cat_identity = make_mesh(tmp_path, "ann", "bob", "cat")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob, cat = [
                await way.start(name, each)
                for name, each in (("ann", ann_identity), ("bob", bob_identity), ("cat", cat_identity))
            ]
            # Given that both can dial cat, and nobody can dial them
            for name, other in (("ann", bob), ("bob", ann)):
                way.directions[name, cat.id] = Directions((cat.address,))
                way.directions[name, other.id] = Directions((), (cat.id,))
            ann.links.keep([cat.id])
            bob.links.keep([cat.id])
            await _connected(cat, ann.id, bob.id)
            # When they send each other messages and blocks
            ann.links.send(bob.id, control(1))
            assert await bob.inbox.receive() == (ann.id, control(1))
            bob.links.send(ann.id, control(2))
            assert await ann.inbox.receive() == (bob.id, control(2))
            ann.links.send(bob.id, block())
            assert await bob.inbox.receive() == (ann.id, block())
            # Then all of it went through cat, who heard nothing
            assert {(flow.caller, flow.callee) for flow in cat.links.relay.flows.values()} == {
                (ann.id, bob.id)
            }
            assert sum(flow.passed for flow in cat.links.relay.flows.values()) > 1 << 20
            assert ann.links.relay_to(bob.id) == cat.id
            with pytest.raises(trio.WouldBlock):
                cat.inbox.receive_nowait()

    run(test)


def test_a_relay_reaches_a_node_although_it_has_opened_their_connection_itself(tmp_path: Path) -> None:
    identities = make_mesh(tmp_path, "ann", "bob", "cat")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob, cat = [
                await way.start(*each) for each in zip(("ann", "bob", "cat"), identities, strict=True)
            ]
            way.directions["ann", cat.id] = way.directions["bob", cat.id] = Directions((cat.address,))
            way.directions["ann", bob.id] = Directions((), (cat.id,))
            # Given that bob keeps a connection which cat opened by a route that is gone
            way.directions["cat", bob.id] = Directions((bob.address,))
            cat.links.send(bob.id, control(1))
            await bob.inbox.receive()
            bob.links.keep([cat.id])
            del way.directions["cat", bob.id]
            # Then cat has it dial back, for itself and for others
            assert await cat.links.reach(bob.id) is None
            ann.links.send(bob.id, block())
            assert await bob.inbox.receive() == (ann.id, block())

    run(test)


def test_a_node_that_gets_no_further_than_its_own_relay_reaches_everybody(tmp_path: Path) -> None:
    ann_identity, bob_identity, cat_identity, dan_identity = make_mesh(tmp_path, "ann", "bob", "cat", "dan")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob = await way.start("ann", ann_identity), await way.start("bob", bob_identity)
            cat, dan = await way.start("cat", cat_identity), await way.start("dan", dan_identity)
            # Given ann - cat - dan - bob, where each can dial toward the middle only
            way.directions["ann", cat.id] = Directions((cat.address,))
            way.directions["bob", dan.id] = Directions((dan.address,))
            way.directions["cat", dan.id] = Directions((dan.address,))
            way.directions["cat", bob.id] = Directions((), (dan.id,))
            way.directions["ann", bob.id] = Directions((), (cat.id,))
            bob.links.keep([dan.id])
            await _connected(dan, bob.id)

            ann.links.send(bob.id, control(1))

            assert await bob.inbox.receive() == (ann.id, control(1))

    run(test)


def test_the_straight_way_is_preferred_and_others_are_taken_where_it_leads_astray(tmp_path: Path) -> None:
    ann_identity, bob_identity, cat_identity, dan_identity = make_mesh(tmp_path, "ann", "bob", "cat", "dan")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob = await way.start("ann", ann_identity), await way.start("bob", bob_identity)
            cat, dan = await way.start("cat", cat_identity), await way.start("dan", dan_identity)
            bob.links.keep([cat.id])
            dan.links.keep([cat.id])
            for name in ("ann", "bob", "dan"):
                way.directions[name, cat.id] = Directions((cat.address,))
            await _connected(cat, bob.id, dan.id)

            way.directions["ann", bob.id] = Directions((bob.address,), (cat.id,))
            ann.links.send(bob.id, control(1))
            assert await bob.inbox.receive() == (ann.id, control(1))
            assert ann.links.relay_to(bob.id) is None

            # dan is said to be where bob is, as where two networks have the same private addresses
            way.directions["ann", dan.id] = Directions((bob.address,), (cat.id,))
            ann.links.send(dan.id, control(2))
            assert await dan.inbox.receive() == (ann.id, control(2))
            assert ann.links.relay_to(dan.id) == cat.id

    run(test)


def test_the_straight_way_is_taken_up_once_it_works(tmp_path: Path) -> None:
    ann_identity, bob_identity, cat_identity = make_mesh(tmp_path, "ann", "bob", "cat")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann = await way.start("ann", ann_identity, Timing(straighten=0.0))
            bob, cat = await net.start(bob_identity), await net.start(cat_identity)
            way.directions["ann", cat.id] = Directions((cat.address,))
            way.directions["ann", bob.id] = Directions((), (cat.id,))
            for message in (control(1), block(1)):
                ann.links.send(bob.id, message)
                await bob.inbox.receive()
            assert len(cat.links.relay.flows) == 2

            way.directions["ann", bob.id] = Directions((bob.address,), (cat.id,))

            while cat.links.relay.flows:
                await trio.lowlevel.checkpoint()
            assert all(ann.links.connected(bob.id, kind) for kind in ConnectionKind)
            assert ann.links.relay_to(bob.id) is None

    run(test)


def test_a_detour_ends_once_the_relay_of_the_other_node_is_known(tmp_path: Path) -> None:
    identities = make_mesh(tmp_path, "ann", "bob", "cat", "dan")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann = await way.start("ann", identities[0], Timing(straighten=0.0))
            bob, cat, dan = [
                await way.start(*each) for each in zip(("bob", "cat", "dan"), identities[1:], strict=True)
            ]
            # Given that ann has guessed dan as a relay, which passes the call on to bob's relay cat
            for name in ("ann", "bob", "dan"):
                way.directions[name, cat.id] = Directions((cat.address,))
            way.directions["ann", dan.id] = Directions((dan.address,))
            way.directions["ann", bob.id] = Directions(guessed_relays=(dan.id,))
            way.directions["dan", bob.id] = Directions((), (cat.id,))
            bob.links.keep([cat.id])
            await _connected(cat, bob.id)
            for message in (control(1), block(1)):
                ann.links.send(bob.id, message)
                await bob.inbox.receive()
            assert len(dan.links.relay.flows) == 2

            way.directions["ann", bob.id] = Directions((), (dan.id, cat.id), shortcuts=(cat.id,))

            while dan.links.relay.flows:
                await trio.lowlevel.checkpoint()
            assert ann.links.relay_to(bob.id) == cat.id
            for message in (control(2), block(2)):
                ann.links.send(bob.id, message)
                assert await bob.inbox.receive() == (ann.id, message)

    run(test)


def test_a_relay_that_is_gone_is_replaced_by_the_next(tmp_path: Path) -> None:
    ann_identity, bob_identity, cat_identity, dan_identity = make_mesh(tmp_path, "ann", "bob", "cat", "dan")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob = await way.start("ann", ann_identity), await way.start("bob", bob_identity)
            dan = await way.start("dan", dan_identity)
            for name in ("ann", "bob"):
                way.directions[name, cat_identity.node_id] = Directions((("127.0.0.1", 1),))
                way.directions[name, dan.id] = Directions((dan.address,))
            way.directions["ann", bob.id] = Directions((), (cat_identity.node_id, dan.id))
            bob.links.keep([dan.id])
            await _connected(dan, bob.id)

            ann.links.send(bob.id, control(1))

            assert await bob.inbox.receive() == (ann.id, control(1))

    run(test)


def test_who_has_the_address_of_a_relay_is_not_taken_for_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As where two networks have the same private addresses."""
    monkeypatch.setattr("mesh.net.transport.racing.ATTEMPT_DELAY", 0.05)
    ann_identity, bob_identity, cat_identity, dan_identity = make_mesh(tmp_path, "ann", "bob", "cat", "dan")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob = await way.start("ann", ann_identity), await way.start("bob", bob_identity)
            cat, dan = await way.start("cat", cat_identity), await way.start("dan", dan_identity)
            for name in ("ann", "bob"):
                way.directions[name, cat.id] = Directions((dan.address, cat.address))
            way.directions["ann", bob.id] = Directions((), (cat.id,))
            bob.links.keep([cat.id])
            await _connected(cat, bob.id)

            ann.links.send(bob.id, control(1))

            assert await bob.inbox.receive() == (ann.id, control(1))

    run(test)


def test_a_connection_that_is_kept_stands_though_idle_and_is_made_anew(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")

    async def test() -> None:
        async with network() as net:
            ann = await net.start(ann_identity, timing=IMPATIENT)
            bob = await net.start(bob_identity, timing=IMPATIENT)
            ann.links.keep([bob.id])
            await _connected(bob, ann.id)
            await trio.sleep(5 * IMPATIENT.idle)
            assert bob.links.connected(ann.id)

            bob.links.drop(ann.id)
            while bob.links.connected(ann.id):
                await trio.lowlevel.checkpoint()
            await _connected(bob, ann.id)

            ann.links.keep([])
            while bob.links.connected(ann.id):
                await trio.lowlevel.checkpoint()

    run(test)


def test_a_call_that_no_member_has_asked_for_is_joined_with_nobody(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("mesh.net.relaying.rendezvous.MEET_SECONDS", 0.05)
    (ann_identity,) = make_mesh(tmp_path, "ann")

    async def test() -> None:
        async with network() as net:
            ann = await net.start(ann_identity)
            for _ in range(2):
                stranger = await dial(ann.address)
                await stranger.send_all(CALL + b"n" * CALL_SIZE)
                assert await stranger.receive_some(1) == b""
                await stranger.aclose()

    run(test)


def test_a_node_that_nobody_can_dial_dials_whom_it_keeps_a_connection_to(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob = await way.start("ann", ann_identity), await way.start("bob", bob_identity)
            # Given bob behind a firewall: he reaches ann, and at his address nobody answers her
            way.directions["bob", ann.id] = Directions((ann.address,))
            way.directions["ann", bob.id] = Directions((("127.0.0.1", 1),))
            bob.links.send(ann.id, control(1))
            await ann.inbox.receive()
            # When she has something for him that wants a connection of its own
            ann.links.send(bob.id, block())
            # Then it arrives, through nobody else
            assert await bob.inbox.receive() == (ann.id, block())
            assert ann.links.relay_to(bob.id) is None

    run(test)


async def _connected(node: Node, *others: NodeId) -> None:
    while not all(node.links.connected(other, ConnectionKind.CONTROL) for other in others):
        await trio.lowlevel.checkpoint()


def test_a_node_of_another_site_says_how_it_sees_us(tmp_path: Path, monkeypatch) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    told: list[tuple[NodeId, Address]] = []

    async def test() -> None:
        async with network() as net:
            ann = await net.start(
                ann_identity,
                reachability_endpoint=ReachabilityEndpoint(
                    lambda: ann_identity, lambda *what: told.append(what)
                ),
            )
            bob = await net.start(bob_identity)
            context = bob_identity.client_context()

            seen, round_trip = await look(ann.id, ann.address, context, bob.endpoint.port, ())
            assert seen == Sight("127.0.0.1", bob.address)
            assert 0 < round_trip < 1
            assert told == [(bob.id, ann.address)]

            # A port where nobody listens, and one where somebody else does
            for port in (1, ann.endpoint.port):
                seen, _ = await look(ann.id, ann.address, context, port, ())
                assert seen == Sight("127.0.0.1", ("", 0))

            # A name that is too long for the message
            monkeypatch.setattr("mesh.net.services.reachability.dial", lambda *_: dial(ann.address))
            seen, _ = await look(ann.id, ("long." * 14 + "example", 7401), context, bob.endpoint.port, ())
            assert seen == Sight("127.0.0.1", bob.address)

    run(test)


class _Tap:
    """A stream whose bytes somebody writes down."""

    def __init__(self, stream: trio.SocketStream, heard: bytearray) -> None:
        self._stream = stream
        self._heard = heard
        self.send_all = stream.send_all

    async def receive_some(self, most: int) -> bytes | bytearray:
        data = await self._stream.receive_some(most)
        self._heard += data
        return data


def test_a_relay_sees_only_what_is_encrypted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ann_identity, bob_identity, cat_identity = make_mesh(tmp_path, "ann", "bob", "cat")
    heard, join = bytearray(), relay._join_streams

    async def listen(one: Any, other: Any, flow: relay.Flow) -> None:
        await join(cast(Any, _Tap(one, heard)), cast(Any, _Tap(other, heard)), flow)

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob = await way.start("ann", ann_identity), await way.start("bob", bob_identity)
            cat = await way.start("cat", cat_identity)
            way.directions["ann", cat.id] = way.directions["bob", cat.id] = Directions((cat.address,))
            way.directions["ann", bob.id] = Directions((), (cat.id,))
            bob.links.keep([cat.id])
            await _connected(cat, bob.id)
            ann.links.send(bob.id, block(50_000))
            assert await bob.inbox.receive() == (ann.id, block(50_000))

    monkeypatch.setattr(relay, "_join_streams", listen)
    run(test)
    assert len(heard) > 50_000
    assert block(50_000).data[:16] not in heard
    assert bytes(bob_identity.public_key) not in heard  # nor who they are, beyond what it was told


def test_who_gets_blocks_is_told_when_their_connection_breaks(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")

    async def test() -> None:
        tell, told = trio.open_memory_channel[NodeId](10)
        async with network() as net:
            ann, bob = (
                await net.start(ann_identity),
                await net.start(bob_identity, on_bulk_lost=tell.send_nowait),
            )
            ann.links.send(bob.id, block())
            await bob.inbox.receive()
            ann.links.drop(bob.id)
            assert await told.receive() == ann.id

    run(test)


def test_a_relay_joins_nobody_with_what_is_no_node(tmp_path: Path) -> None:
    ann_identity, cat_identity = make_mesh(tmp_path, "ann", "cat")
    printer_id, call = NodeId(b"p" * 32), b"c" * CALL_SIZE

    async def test() -> None:
        (printer,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
        async with network() as net, printer:
            way = Map(net)
            ann, cat = await way.start("ann", ann_identity), await way.start("cat", cat_identity)
            # Given a member that has said it listens where a printer of the relay's network does
            way.directions["cat", printer_id] = Directions((printer.socket.getsockname(),))
            way.directions["ann", cat.id] = Directions((cat.address,))
            # When that one is called, and the printer answers as printers do
            ann.links.send(cat.id, CallThrough(call, printer_id, 0))
            async with await dial(cat.address) as caller, await printer.accept() as printed:
                await show(caller, CALL + call)
                await caller.send_all(GO + b"print this")
                await printed.send_all(b"220 a printer")
                # Then it gets no word of the caller's
                assert await printed.receive_some() == PROBE + printer_id
                with suppress(trio.BrokenResourceError):
                    assert await printed.receive_some() == b""

    run(test)


def test_who_is_asked_to_dial_back_says_nothing_of_the_callers_to_what_is_no_node(tmp_path: Path) -> None:
    ann_identity, cat_identity = make_mesh(tmp_path, "ann", "cat")

    async def test() -> None:
        (printer,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
        async with network() as net, printer:
            way = Map(net)
            ann, cat = await way.start("ann", ann_identity), await way.start("cat", cat_identity)
            # Given a member that has said it listens where a printer of another's network does
            way.directions["cat", ann.id] = Directions((printer.socket.getsockname(),))
            way.directions["ann", cat.id] = Directions((cat.address,))
            # When it asks to be dialled, with words for the printer as the number of the call
            ann.links.send(cat.id, Called(b"print this\n".ljust(CALL_SIZE)))
            async with await printer.accept() as printed:
                await printed.send_all(b"220 a printer")
                # Then the printer hears a knock and no more
                assert await printed.receive_some() == PROBE + ann.id
                with suppress(trio.BrokenResourceError):
                    assert await printed.receive_some() == b""

    run(test)


def test_nobody_is_joined_with_itself(tmp_path: Path) -> None:
    ann_identity, cat_identity = make_mesh(tmp_path, "ann", "cat")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, cat = await way.start("ann", ann_identity), await way.start("cat", cat_identity)
            way.directions["cat", ann.id] = Directions((ann.address,))
            with trio.move_on_after(0) as waited:
                await cat.links.relay.hear(ann.id, CallThrough(b"c" * CALL_SIZE, ann.id, 4))
            assert not waited.cancelled_caught

    run(test)


def test_a_relay_survives_a_socket_that_refuses_its_options(tmp_path: Path, monkeypatch) -> None:
    keep_alive = relay.sockets.keep_alive
    identities = make_mesh(tmp_path, "ann", "bob", "cat")

    def refuse(*_stream: object, **_options: int) -> None:
        monkeypatch.setattr(relay.sockets, "keep_alive", keep_alive)
        raise OSError(errno.EINVAL, "as on macOS, after the peer has reset the connection")

    async def test() -> None:
        async with network() as net:
            way = Map(net)
            ann, bob, cat = [await way.start(each.node_name, each) for each in identities]
            way.directions["ann", cat.id] = Directions((cat.address,))
            way.directions["cat", bob.id] = Directions((bob.address,))
            way.directions["ann", bob.id] = Directions((), (cat.id,))
            with pytest.raises(relay.Broken):
                await ann.links.reach(bob.id)
            assert await ann.links.reach(bob.id) == cat.id

    monkeypatch.setattr(relay.sockets, "keep_alive", refuse)
    run(test)
