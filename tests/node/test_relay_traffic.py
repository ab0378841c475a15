"""A relay announces its traffic coarsely, so that the announcements cost little gossip."""

from __future__ import annotations

import pytest

from mesh.net.relaying.relay import Flow
from mesh.node.network.relay_traffic import MIN_RATE, RelayTraffic, rate_of


def test_the_rate_counts_own_and_forwarded_bytes_and_follows_only_large_changes():
    own, flows = [0], [Flow(b"a", b"b", since=0.0, passed=10**9)]
    traffic = RelayTraffic(lambda: own[0], lambda: flows)
    assert traffic.level(0) == 0

    own[0] = 1_000_000
    flows[0].passed += 15_000_000
    assert traffic.level(1) == 0
    level = traffic.level(5)
    assert rate_of(level) == pytest.approx(4_000_000, rel=0.06)

    flows[0].passed += 17_000_000
    assert traffic.level(10) == level

    flows.clear()
    assert rate_of(traffic.level(15)) == pytest.approx(1_000_000, rel=0.06)
    own[0] = MIN_RATE - 1
    assert rate_of(traffic.level(20)) == 0
