"""How much goes between two nodes at present."""

from __future__ import annotations

from mesh.model.ids import NodeId
from mesh.net.links.throughput import SECONDS, ThroughputMeter

ANN, BOB = NodeId(b"a" * 32), NodeId(b"b" * 32)


def test_the_last_whole_seconds_count() -> None:
    meter = ThroughputMeter()
    for second in range(20):
        meter.add(ANN, 600, second + 0.1)
        meter.add(ANN, 400, second + 0.9)
    meter.add(BOB, 100 * SECONDS, 19.5)
    assert meter.rates(19.99) == {ANN: 1000}
    assert meter.rates(20.0) == {ANN: 1000, BOB: 100}
    assert meter.rates(19.0 + 2 * SECONDS) == {}
