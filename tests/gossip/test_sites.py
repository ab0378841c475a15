"""Several sites as a whole, by seed: who speaks for them, what links carry, and what becomes of a site that is cut off."""

from __future__ import annotations

import pytest

from tests.support.soak import few, scaled
from tools.sim.scenarios import play


@pytest.mark.parametrize(
    "story",
    [
        "links",
        "elections",
        "cut-for-a-minute",
        "cut-for-good",
        "home-alone",
        "wardens-off",
        "relieved-while-cut",
    ],
)
def test_the_story_of_sites_ends_well(story: str) -> None:
    play(story, seed=1, check_every=scaled(20, 1))


def test_a_site_comes_back_after_an_hour() -> None:
    play("cut-for-an-hour", seed=1, nodes=6, check_every=100)


@pytest.mark.parametrize("seed", few([30, 110, 115]))
def test_all_levels_settle_on_their_relays_after_storms_of_deaths_and_returns(seed: int) -> None:
    assert play("elections-in-churn", seed=seed, check_every=100)["settled"] <= 5.0


@pytest.mark.parametrize("seed", few([2, 6]))
def test_a_starved_node_that_suspects_all_of_its_small_site_declares_nobody_dead(seed: int) -> None:
    assert play("starved-in-sites", seed=seed, check_every=100)["recovered"] <= 30.0


@pytest.mark.parametrize("story", ["join", "crash", "loss", "partition", "churn", "grey"])
def test_what_holds_in_one_site_holds_across_three(story: str) -> None:
    play(f"{story}-in-sites", seed=1, check_every=scaled(20, 1))
