"""What a steal is taken to cost, near and across a link."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.ids import Boot
from mesh.sched.config import SchedConfig
from mesh.sched.events import PeerInfo, PeerUp
from mesh.sched.state.costs import StealCosts
from mesh.wire.stealing import StealGrant
from tests.support.sched_bench import A, Bench, request, sent
from tests.support.soak import few
from tools.sim.farm import ENGINE, manifest
from tools.sim.scenarios import play

CONFIG = SchedConfig()
BERLINER = PeerInfo(A, Boot(1), "ada", (ENGINE,), site="berlin")


def test_another_site_is_supposed_to_be_far_until_its_round_trip_is_known() -> None:
    costs = StealCosts(CONFIG)
    assert costs.of(BERLINER, "berlin") < costs.of(BERLINER, "paris") == CONFIG.far_steal_seconds
    assert costs.of(replace(BERLINER, rtt=0.7), "paris") == 0.7


def test_a_steal_that_took_long_counts_for_its_site_and_no_other() -> None:
    costs = StealCosts(CONFIG)
    costs.add_sample(BERLINER, 4.0)
    assert costs.of(BERLINER, "paris") == 4.0
    assert costs.of(replace(BERLINER, site="rome"), "paris") == CONFIG.far_steal_seconds


@pytest.mark.parametrize(("round_trip", "granted"), [(0.001, True), (0.04, True), (0.3, False)])
def test_half_a_second_of_work_goes_across_a_link_unless_that_is_very_long(
    round_trip: float, granted: bool
) -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=2, buckets=64))
    bench.finish(bench.render())
    bench.tell(PeerUp(replace(BERLINER, rtt=round_trip)))
    assert bool(sent(bench.hear(A, request(job)), StealGrant)) == granted


@pytest.mark.parametrize("seed", few(range(1, 5)))
def test_what_its_holder_may_not_render_is_fetched_whatever_that_costs(seed: int) -> None:
    play("farm-link-crumbs", seed)
