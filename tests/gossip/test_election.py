"""Who speaks for a group: one rule, applied by every node alone to what members say of themselves."""

from __future__ import annotations

from collections.abc import Iterable

import pytest

from mesh.gossip.election import elect
from mesh.gossip.events import Relays, UpdateMeta
from mesh.gossip.signatures import VerifiedRecord, verify_record
from mesh.model.ids import NodeId
from mesh.sites.fitness import ALWAYS, NEVER
from mesh.wire.gossip import Handle, Meta
from tests.support.gossip_lab import Lab, accusation, handle, keys_of, lab, node, record_of
from tools.sim.host import place


def candidate(number: int, fitness: int) -> VerifiedRecord:
    known = verify_record(record_of(number, meta=Meta(fitness=fitness)), keys_of(place(number)))
    assert known is not None
    return known


def numbers(handles: Iterable[Handle]) -> list[int]:
    return [next(number for number in range(100) if handle(number) == each) for each in handles]


@pytest.mark.parametrize(
    ("fitness", "active", "reserve"),
    [
        ({}, [], []),
        ({1: 40}, [1], []),
        ({1: 40, 2: 50}, [2, 1], []),
        ({1: 40, 2: 50, 3: 60, 4: 10}, [3, 2], [1]),
        ({1: 40, 2: NEVER, 3: 60}, [3, 1], []),
        ({1: 40, 2: ALWAYS}, [2, 1], []),
        ({1: NEVER}, [1], []),  # somebody has to
    ],
)
def test_two_are_active_and_one_in_reserve_or_as_many_as_there_are(
    fitness: dict[int, int], active: list[int], reserve: list[int]
) -> None:
    elected = elect(candidate(number, each) for number, each in fitness.items())
    assert (numbers(elected.active), numbers(elected.reserve)) == (active, reserve)


def test_among_equals_all_nodes_choose_the_same() -> None:
    candidates = [candidate(number, 7) for number in range(1, 6)]
    assert elect(candidates) == elect(reversed(candidates))


SITES = {
    "paris/floor1": {1: 90, 2: 80, 3: 70, 4: 60},
    "paris/floor2": {5: 85, 6: 10},
    "berlin": {7: 50},
}


def three_sites(mine: str = "paris/floor1", fitness: int = 0) -> Lab:
    """A bench whose node knows three sites and is of one of them."""
    bench = lab(start=True)
    bench.tell(UpdateMeta(Meta(site=mine, fitness=fitness)))
    bench.until(2.0)
    for site, members in SITES.items():
        for number, each in members.items():
            bench.hear(record_of(number, meta=Meta(site=site, fitness=each)))
    return bench


def nodes(*of: int) -> tuple[NodeId, ...]:
    return tuple(node(each) for each in of)


def test_the_relays_of_a_higher_group_are_the_fittest_of_those_below() -> None:
    machine = three_sites().machine
    assert machine.relays("paris/floor1/") == Relays(nodes(1, 2), nodes(3))
    assert machine.relays("paris/floor2/") == Relays(nodes(5, 6), ())
    # node 2 is fitter than 5, and 3 fitter than 6, but only the active ones stand for a higher office
    assert machine.relays("paris") == Relays(nodes(1, 5), nodes(2))
    assert machine.relays("berlin") == Relays(nodes(7), ())
    assert machine.relays("") == Relays(nodes(1, 5), nodes(7))
    assert machine.relays("tokyo") == Relays((), ())


def test_a_node_knows_its_offices() -> None:
    assert three_sites("berlin", fitness=60).machine.relayed_groups() == ("berlin/", "berlin")
    assert three_sites("paris/floor1").machine.relayed_groups() == ()
    assert three_sites("paris/floor1", fitness=200).machine.relayed_groups() == (
        "paris/floor1/",
        "paris/floor1",
        "paris",
        "",
    )


def test_where_all_are_of_one_site_nobody_holds_an_office() -> None:
    assert lab(5, start=True).machine.relayed_groups() == ()


def test_the_reserve_replaces_a_relay_that_is_suspected_and_nobody_else_moves() -> None:
    bench = three_sites()
    bench.hear(accusation(3, 1))
    assert bench.machine.relays("paris/floor1/") == Relays(nodes(2, 3), nodes(4))
    # and it has its office back when it objects
    bench.hear(record_of(1, 1, meta=Meta(site="paris/floor1", fitness=90)))
    assert bench.machine.relays("paris/floor1/") == Relays(nodes(1, 2), nodes(3))


def test_a_node_that_changes_its_site_changes_its_neighbours() -> None:
    bench = three_sites("berlin")
    bench.until(5.0)
    bench.tell(UpdateMeta(Meta(site="paris/floor2")))
    bench.until(8.0)
    assert bench.machine.relays("berlin") == Relays(nodes(7), ())
    assert len(bench.machine.alive()) == 8
