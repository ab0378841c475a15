"""A link to another site carries no more than its owner lets it, and only at the hours that he names."""

from __future__ import annotations

from datetime import time
from pathlib import Path

import pytest
import trio
import trio.testing

from mesh.config.settings import LinkConfig, SiteConfig
from mesh.config.values import read_hours
from mesh.net.links.rate_limit import RateLimiter
from mesh.sites.events import PeerDialled
from mesh.sites.tracker import AddressTracker
from mesh.wire.blocks import BlockRequest
from mesh.wire.gossip import Meta
from tests.support.gossip_lab import lab, node, record_of
from tests.support.net_nodes import block, control, make_mesh, network, routing_of, run


def test_the_rate_is_shared_with_the_other_nodes_of_a_site() -> None:
    async def main() -> float:
        pace, started = RateLimiter(1000, None, lambda: 2), trio.current_time()
        for _ in range(11):
            await pace.take(100)
        return trio.current_time() - started

    assert round(trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0)), 6) == 2.0


def test_outside_of_its_hours_nothing_goes() -> None:
    async def main() -> float:
        def clock() -> time:
            minutes = 18 * 60 + 30 + int(trio.current_time() - started) // 60
            return time(minutes // 60, minutes % 60)

        started = trio.current_time()
        await RateLimiter(0, read_hours("19:00-07:00"), lambda: 1, clock).opened()
        return trio.current_time() - started

    assert trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0)) == 30 * 60


@pytest.mark.parametrize("sends", [True, False])
def test_a_node_sends_and_takes_blocks_at_the_pace_that_is_set(tmp_path: Path, sends: bool) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")

    async def test() -> None:
        async with network() as net:
            ann = await net.start(ann_identity, pace=lambda _node: RateLimiter(1_000_000, None, lambda: 1))
            bob = await net.start(bob_identity)
            sender, taker = (ann, bob) if sends else (bob, ann)
            started = trio.current_time()
            for _ in range(4):
                sender.links.send(taker.id, block(100_000))
            for _ in range(4):
                await taker.inbox.receive()
            assert trio.current_time() - started >= 0.3

    run(test)


@pytest.mark.parametrize(("hour", "asks"), [(12, False), (23, True)])
def test_blocks_are_asked_for_within_the_hours_only(tmp_path: Path, hour: int, asks: bool) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    pace = RateLimiter(0, read_hours("19:00-07:00"), lambda: 1, lambda: time(hour))
    request = BlockRequest((block(1).digest,))

    async def test() -> None:
        async with network() as net:
            ann = await net.start(ann_identity, pace=lambda _node: pace, bulk=(), asking=(BlockRequest,))
            bob = await net.start(bob_identity)
            # Given that a connection for blocks stands
            bob.links.send(ann.id, block(1))
            await ann.inbox.receive()

            ann.links.send(bob.id, request)
            ann.links.send(bob.id, control(1))

            assert await bob.inbox.receive() == (ann.id, request if asks else control(1))
            assert asks or await ann.failed.receive() == (bob.id, request)

    run(test)


def test_the_limits_of_one_link_are_not_those_of_another() -> None:
    links = (LinkConfig(("paris", 443), max_rate=1000), LinkConfig(("berlin", 443)))
    bench, addresses = lab(), AddressTracker(node(0))
    for number, link in enumerate(links, start=1):
        bench.hear(record_of(number, meta=Meta(site=link.url[0])))
        addresses.handle(PeerDialled(node(number), link.url), 0.0)
    routing = routing_of(bench.machine, addresses, SiteConfig(links=links))
    assert routing.pace(node(1)) is not None
    assert routing.pace(node(2)) is None
