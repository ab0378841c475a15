"""In which order the ways to a node are tried."""

from __future__ import annotations

import pytest

from mesh.config.values import Proxy
from mesh.gossip.events import UpdateMeta
from mesh.model.ids import NodeId
from mesh.sites.dial_routes import CallBack, Dial, DialRoute, Directions, ViaRelay, routes_to, shortcuts_for
from mesh.sites.events import PeerDialled
from mesh.sites.tracker import AddressTracker
from mesh.wire.gossip import Handle, Meta, handle_of
from tests.support.gossip_lab import lab, node, record_of
from tests.support.net_nodes import routing_of

ME, BOB, RELAY = (NodeId(letter * 32) for letter in (b"m", b"b", b"r"))
THERE, PROXY = ("192.0.2.1", 7400), Proxy("proxy", 3128, "")


@pytest.mark.parametrize(
    ("known", "hops", "has_dialled_us", "ways"),
    [
        (Directions(), 2, False, []),
        (Directions((THERE,), (RELAY,)), 2, True, [Dial(THERE, None), CallBack(), ViaRelay(RELAY, 1)]),
        (Directions((THERE,), (RELAY,)), 0, False, [Dial(THERE, None)]),
        (Directions((), (RELAY,), can_dial_us=False), 2, True, [ViaRelay(RELAY, 1), CallBack()]),
        (Directions((), (ME, BOB, RELAY)), 1, False, [ViaRelay(RELAY, 0)]),
        (
            Directions((THERE,), proxies=lambda _address: (PROXY, None)),
            2,
            False,
            [Dial(THERE, PROXY), Dial(THERE, None)],
        ),
    ],
)
def test_straight_ways_come_first_where_they_are_likely_and_neither_end_is_its_own_relay(
    known: Directions, hops: int, has_dialled_us: bool, ways: list[DialRoute]
) -> None:
    assert routes_to(BOB, ME, known, hops, has_dialled_us=has_dialled_us) == (ways, [])


@pytest.mark.parametrize(("via", "can_dial_us"), [((), True), ((handle_of(RELAY),), False)])
def test_who_needs_relays_expects_only_neighbours_to_dial_it(
    via: tuple[Handle, ...], can_dial_us: bool
) -> None:
    bench = lab(start=True)
    bench.tell(UpdateMeta(Meta(site="home", via=via)))
    bench.until(2.0)
    for number, site in enumerate(("home", "paris"), start=1):
        bench.hear(record_of(number, meta=Meta(site=site)))
    routing = routing_of(bench.machine, AddressTracker(node(0)))
    neighbour, far = routing.to(node(1)), routing.to(node(2))
    assert neighbour is not None
    assert neighbour.can_dial_us
    assert far is not None
    assert far.can_dial_us == can_dial_us


@pytest.mark.parametrize(("site", "relays"), [("paris", (node(1), node(2))), ("home", (node(1),))])
def test_a_node_is_reached_through_its_relays_and_from_another_site_through_ours_too(site, relays):
    bench = lab(start=True)
    bench.tell(UpdateMeta(Meta(site="home", via=(handle_of(node(2)),))))
    bench.until(2.0)
    for relay in (1, 2):
        bench.hear(record_of(relay, meta=Meta(site="cloud")))
    bench.hear(record_of(3, meta=Meta(site=site, via=(handle_of(node(1)),))))

    assert routing_of(bench.machine, AddressTracker(node(0))).to(node(3)).relays == relays


@pytest.mark.parametrize(
    ("others", "is_decisive"),
    [
        ({}, True),
        ({"guessed_relays": (RELAY,)}, True),
        ({"relays": (RELAY,)}, False),
        ({"proxies": lambda _address: (None, PROXY)}, False),
    ],
)
def test_a_refusal_is_decisive_only_if_no_usual_route_goes_round_the_address(others, is_decisive):
    known = Directions((THERE, ("192.0.2.2", 7400)), decisive=THERE, **others)
    assert routes_to(BOB, ME, known, 2, has_dialled_us=False)[1] == (
        [Dial(THERE, None)] if is_decisive else []
    )


@pytest.mark.parametrize(
    ("site", "can_dial_relay", "current", "shortcuts"),
    [
        ("home", True, node(3), [ViaRelay(node(1), 0)]),
        ("home", True, node(1), []),
        ("home", False, node(3), []),
        ("berlin", True, node(3), []),
    ],
)
def test_only_a_detour_to_another_site_is_replaced_and_only_by_a_relay_that_can_be_dialled(
    site, can_dial_relay, current, shortcuts
):
    bench, addresses = lab(start=True), AddressTracker(node(0))
    bench.tell(UpdateMeta(Meta(site="berlin")))
    bench.until(2.0)
    bench.hear(record_of(1, meta=Meta(site="paris")))
    bench.hear(record_of(2, meta=Meta(site=site, via=(handle_of(node(1)),))))
    if can_dial_relay:
        addresses.handle(PeerDialled(node(1), THERE), 0.0)

    known = routing_of(bench.machine, addresses).to(node(2))

    assert shortcuts_for(current, known) == shortcuts
