"""In which order the ways to a node are tried."""

from __future__ import annotations

import pytest

from mesh.config.values import Proxy
from mesh.model.ids import NodeId
from mesh.sites.ways import CallBack, Dial, Directions, Through, Way, ways_to

ME, BOB, RELAY = (NodeId(letter * 32) for letter in (b"m", b"b", b"r"))
THERE, PROXY = ("192.0.2.1", 7400), Proxy("proxy", 3128, "")


@pytest.mark.parametrize(
    ("known", "hops", "has_dialled_us", "ways"),
    [
        (Directions(), 2, False, []),
        (Directions((THERE,), (RELAY,)), 2, True, [Dial(THERE, None), CallBack(), Through(RELAY, 1)]),
        (Directions((THERE,), (RELAY,)), 0, False, [Dial(THERE, None)]),
        (Directions((), (RELAY,), can_dial_us=False), 2, True, [Through(RELAY, 1), CallBack()]),
        (Directions((), (ME, BOB, RELAY)), 1, False, [Through(RELAY, 0)]),
        (Directions((THERE,), proxies=(PROXY, None)), 2, False, [Dial(THERE, PROXY), Dial(THERE, None)]),
    ],
)
def test_straight_ways_come_first_where_they_are_likely_and_neither_end_is_its_own_relay(
    known: Directions, hops: int, has_dialled_us: bool, ways: list[Way]
) -> None:
    assert ways_to(BOB, ME, known, hops, has_dialled_us=has_dialled_us) == ways
