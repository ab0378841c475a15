"""Nodes that fetch the same blob at once: the last one has it about as soon as the slowest link allows."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from math import floor, log2

import pytest

from mesh.model.ids import Digest
from tests.support.links_lab import MBIT, Machine, World

BLOCKS = 300
SLOWEST = 25 * MBIT
RATES = [SLOWEST * (1 + number / 7) for number in range(8)]
NEAR_OPTIMUM = 1.25


@dataclass(frozen=True, slots=True)
class Spreading:
    root: Digest
    source: Machine
    others: list[Machine]
    optimum: float
    """When the last one can have it, at the earliest."""


def spread(world: World, sites: list[str], slow: int | None = None) -> Spreading:
    """One machine has a blob that eight want."""
    source = world.machine(sites[-1], SLOWEST)
    rates = [rate / 10 if number == slow else rate for number, rate in enumerate(RATES)]
    others = [world.machine(site, rate) for site, rate in zip(sites, rates, strict=False)]
    root = world.blob(BLOCKS)
    source.blocks |= world.under(root)
    for machine in others:
        world.fetch(machine, root, [source])
    optimum = world.size(root) / SLOWEST * (1 + floor(log2(len(others))) / BLOCKS)
    return Spreading(root, source, others, optimum)


def last(machines: list[Machine]) -> float:
    assert all(machine.ready for machine in machines), [machine.failed for machine in machines]
    return max(machine.ready or 0.0 for machine in machines)


@pytest.fixture(params=["one site", "a site each"])
def sites(request: pytest.FixtureRequest) -> list[str]:
    return [""] * 10 if request.param == "one site" else [f"site{number}" for number in range(10)]


def test_the_last_one_has_it_near_the_optimum(sites: list[str]) -> None:
    world = World()
    run = spread(world, sites)
    world.run()
    assert last(run.others) <= NEAR_OPTIMUM * run.optimum
    again = sum(times for digest, times in run.source.sent.items() if digest not in world.recipes)
    assert again <= 1.1 * BLOCKS, "the source sends each block about once"
    for machine in run.others:
        assert sum(machine.came.values()) <= 1.05 * len(machine.blocks)


def test_one_that_is_killed_holds_up_nobody(sites: list[str]) -> None:
    world = World()
    run = spread(world, sites)
    world.later(run.optimum / 2, partial(world.kill, run.others.pop(3)))
    world.run()
    assert last(run.others) <= NEAR_OPTIMUM * run.optimum


def test_one_that_is_slow_holds_up_nobody(sites: list[str]) -> None:
    world = World()
    run = spread(world, sites, slow=3)
    world.run()
    slow = run.others.pop(3)
    assert last(run.others) <= NEAR_OPTIMUM * run.optimum
    assert last([slow]) <= NEAR_OPTIMUM * run.optimum * 10 * SLOWEST / RATES[3]


def test_who_comes_in_the_middle_holds_up_nobody(sites: list[str]) -> None:
    world = World()
    run = spread(world, sites[1:])
    late = world.machine(sites[0], 2 * SLOWEST)
    world.later(run.optimum / 2, partial(world.fetch, late, run.root, [run.source]))
    world.run()
    assert last([*run.others, late]) <= NEAR_OPTIMUM * run.optimum
