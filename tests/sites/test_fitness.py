"""What makes a good relay, in one number that wavers for nothing."""

from __future__ import annotations

import pytest

from mesh.config.settings import RelayDuty
from mesh.model.sites import ALWAYS, NEVER
from mesh.sites.fitness import STEP, describe_merits, fitness, fitness_to_publish, merits

ORDINARY = {
    "is_open": False,
    "uptime": 3600.0,
    "rate": 1e6,
    "round_trip": 0.05,
    "load": 0.5,
    "in_office": False,
}
BETTER = {
    "is_open": True,
    "uptime": 86_400.0,
    "rate": 1e7,
    "round_trip": 0.01,
    "load": 0.1,
    "in_office": True,
}


def of(**changes: float | bool | None) -> int:
    return fitness(RelayDuty.AUTO, **(ORDINARY | changes))  # type: ignore[arg-type]  # a mixed dict


@pytest.mark.parametrize("name", BETTER)
def test_whatever_is_better_makes_a_fitter_relay(name: str) -> None:
    assert of(**{name: BETTER[name]}) > of()


def test_a_node_that_can_be_dialled_comes_before_all_that_cannot() -> None:
    worst = of(is_open=True, uptime=0.0, rate=0.0, round_trip=1.0, load=1.0)
    assert worst > of(uptime=0.0, rate=1e6, round_trip=0.05, load=1.0)


def test_a_node_that_gets_out_however_far_comes_before_one_that_does_not() -> None:
    assert of(round_trip=0.2) > of(round_trip=None)


def test_owners_have_the_last_word() -> None:
    most = fitness(RelayDuty.AUTO, **(ORDINARY | BETTER | {"uptime": 1e9, "rate": 1e12}))  # type: ignore[arg-type]
    assert NEVER < of(uptime=0.0, rate=0.0, round_trip=9.0, load=1.0) <= most < ALWAYS
    assert fitness(RelayDuty.NEVER, **BETTER) == NEVER  # type: ignore[arg-type]
    assert fitness(RelayDuty.ALWAYS, **ORDINARY) == ALWAYS  # type: ignore[arg-type]


def test_small_changes_are_not_told() -> None:
    assert fitness_to_publish(100, 100 + STEP - 1) == 100
    assert fitness_to_publish(100, 100 + STEP) == 100 + STEP
    assert fitness_to_publish(5, NEVER) == NEVER


@pytest.mark.parametrize(
    ("told", "good", "words"),
    [
        (
            merits(uptime=1e5, rate=1e7, round_trip=0.02, load=0.1),
            True,
            "accepts outside connections, up for over a day, fast network, near other sites, not busy, already a relay; ",
        ),
        (
            merits(uptime=4000, rate=1e6, round_trip=0.2, load=0.9),
            False,
            "up for over an hour; no connection from outside yet, little traffic seen, far from other sites, busy",
        ),
        (
            merits(uptime=5, rate=0, round_trip=None, load=0),
            False,
            "not busy; no connection from outside yet, up for less than an hour, little traffic seen",
        ),
    ],
)
def test_what_it_is_made_of_is_said_in_words(told: int, good: bool, words: str) -> None:
    assert "; ".join(map(", ".join, describe_merits(told, is_open=good, in_office=good))) == words
