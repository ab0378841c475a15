"""Blocks between sites: each crosses the slow link once, however many nodes behind it want it, now or later."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

import pytest

from mesh.model.ids import Digest
from tests.support.links_lab import MBIT, Machine, World
from tests.support.soak import few

ONCE = 1.05
"""What may come into a site, in sizes of the blob."""


def farm(
    world: World, sites: dict[str, int], rate: float = 100 * MBIT, hidden: Collection[str] = ()
) -> dict[str, list[Machine]]:
    """So many machines in each site, behind one link; some sites are `hidden` behind routers that let nobody in."""
    for site in sites:
        world.gate(site, rate)
    return {
        site: [world.machine(site, hidden=site in hidden) for _ in range(number)]
        for site, number in sites.items()
    }


def submit(world: World, source: Machine, blocks: int = 200, size: int = 64 << 10) -> Digest:
    """A scene that `source` has, and all others want at once."""
    root = world.blob(blocks, size)
    source.blocks |= world.under(root)
    for machine in world.machines.values():
        if machine is not source:
            world.fetch(machine, root, [source])
    return root


def test_a_block_comes_into_each_site_once() -> None:
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4, "rome": 8})
    root = submit(world, machines["paris"][0])
    world.run()
    assert all(machine.ready for machine in [*machines["berlin"], *machines["rome"]])
    assert world.share_entered("berlin", root) <= ONCE
    assert world.share_entered("rome", root) <= ONCE


def test_several_nodes_share_the_fetching() -> None:
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4})
    submit(world, machines["paris"][0], blocks=400)
    world.run()
    for machine in machines["berlin"]:
        others = sum(machine.sent.values())
        assert 0.5 * 300 < others < 2 * 300, "each hands a quarter of the blocks on to three others"


def test_a_part_of_a_site_tree_is_entered_once_as_well() -> None:
    world = World()
    machines = farm(world, {"berlin": 1, "paris/floor1": 3, "paris/floor2": 3})
    root = submit(world, machines["berlin"][0])
    world.run()
    assert all(machine.ready for site in ("paris/floor1", "paris/floor2") for machine in machines[site])
    for group in ("paris", "paris/floor1", "paris/floor2"):
        assert world.share_entered(group, root) <= ONCE


def test_who_wants_it_later_gets_it_in_the_site() -> None:
    """Though nobody has told that it is there."""
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4})
    root = world.blob(200)
    (source,) = machines["paris"]
    source.blocks |= world.under(root)
    world.fetch(machines["berlin"][0], root, [source])
    world.run()
    for machine in machines["berlin"][1:]:
        world.fetch(machine, root, [source])
    world.run()
    assert all(machine.ready for machine in machines["berlin"])
    assert world.share_entered("berlin", root) <= ONCE


def test_a_site_hands_on_what_it_has_before_it_has_all() -> None:
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4})
    root = submit(world, machines["paris"][0])
    world.run_until(lambda: min(len(machine.blocks) for machine in machines["berlin"]) > 100)
    came = set[Digest]().union(*(machine.blocks for machine in machines["berlin"]))
    assert len(came) < 0.8 * len(world.under(root))


def test_the_death_of_an_agent_restarts_nothing() -> None:
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4})
    root = submit(world, machines["paris"][0], blocks=400)
    world.later(1.0, partial(world.kill, machines["berlin"][0]))
    world.run()
    assert all(machine.ready for machine in machines["berlin"][1:])
    assert world.share_entered("berlin", root) <= ONCE


def test_the_death_of_the_submitter_cuts_no_site_off() -> None:
    """Once every block has left its site, the others have all between them."""
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4, "rome": 4})
    (source,) = machines["paris"]
    root = submit(world, source)
    others = [*machines["berlin"], *machines["rome"]]
    blocks = world.under(root)
    world.run_until(lambda: set[Digest]().union(*(machine.blocks for machine in others)) >= blocks)
    assert not any(machine.ready for machine in others)
    world.kill(source)
    world.run()
    assert all(machine.ready for machine in others), [machine.failed for machine in others]


def test_the_neighbours_of_a_silent_holder_are_asked_before_it_is_known_to_be_dead() -> None:
    world = World()
    machines = farm(world, {"paris": 2, "berlin": 1})
    (source, neighbour), (far,) = machines["paris"], machines["berlin"]
    root = world.blob(20)
    neighbour.blocks |= world.under(root)
    source.alive = False
    world.fetch(far, root, [source])
    world.run(until=15.0)
    assert far.ready


def test_what_only_a_relay_could_bring_is_asked_of_the_holder() -> None:
    """Between two sites behind routers it would cross the relay's link twice; but rather that than nothing."""
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 2, "home": 2}, hidden=("berlin", "home"))
    (source,) = machines["paris"]
    others = [*machines["berlin"], *machines["home"]]
    root = submit(world, source)
    blocks = world.under(root)
    world.run_until(lambda: set[Digest]().union(*(machine.blocks for machine in others)) >= blocks)
    assert not world.crossed["berlin", "home"] + world.crossed["home", "berlin"]
    world.kill(source)
    world.run()
    assert all(machine.ready for machine in others), [machine.failed for machine in others]


def test_what_another_site_got_for_one_of_its_nodes_is_found_there() -> None:
    """Nobody there says so, for nobody fetches it any more; but who has which block follows from its name."""
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4, "rome": 2})
    root = world.blob(100)
    (source,) = machines["paris"]
    source.blocks |= world.under(root)
    world.fetch(machines["berlin"][0], root, [source])
    world.run()
    world.kill(source)
    for machine in machines["rome"]:
        world.fetch(machine, root, [source])
    world.run()
    assert all(machine.ready for machine in machines["rome"]), [one.failed for one in machines["rome"]]


def test_what_one_node_alone_wants_goes_straight_to_it() -> None:
    """Such as a result: it is nothing that others should store."""
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4})
    root = world.blob(50)
    (source,), (machine, *others) = machines["paris"], machines["berlin"]
    source.blocks |= world.under(root)
    world.fetch(machine, root, [source], alone=True)
    world.run()
    assert machine.ready
    assert not any(other.blocks for other in others)


def test_what_a_near_node_has_is_asked_of_no_far_one() -> None:
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 2})
    root = world.blob(100)
    (far,), (near, machine) = machines["paris"], machines["berlin"]
    for holder in (far, near):
        holder.blocks |= world.under(root)
    world.fetch(machine, root, [far, near])
    world.run()
    assert machine.ready
    assert not far.sent


def test_what_waits_for_a_link_is_asked_of_nobody_else_behind_it() -> None:
    """It would come no sooner, and twice."""
    world = World()
    machines = farm(world, {"paris": 4, "berlin": 4}, rate=10 * MBIT)
    root = world.blob(100)
    for holder in machines["paris"]:
        holder.blocks |= world.under(root)
    for machine in machines["berlin"]:
        world.fetch(machine, root, machines["paris"])
    world.run()
    assert all(machine.ready for machine in machines["berlin"])
    assert world.share_entered("berlin", root) == 1


def test_a_very_slow_link_is_given_its_time() -> None:
    """Blocks of a megabyte at a megabit a second, for three nodes at once: each takes eight seconds on the link alone."""
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 3}, rate=1 * MBIT)
    root = submit(world, machines["paris"][0], blocks=20, size=1 << 20)
    world.run()
    assert all(machine.ready for machine in machines["berlin"])
    assert world.share_entered("berlin", root) <= ONCE


@pytest.mark.parametrize(("nodes", "megabits"), [(8, 1), (4, 0.5), (3, 0.25)])
def test_agents_give_a_very_slow_link_its_time_though_they_know_no_lengths(
    nodes: int, megabits: float
) -> None:
    world = World()
    machines = farm(world, {"paris": 1, "berlin": nodes}, rate=megabits * MBIT)
    (source,), asker = machines["paris"], machines["berlin"][0]
    root = world.blob(64, 256 << 10)
    source.blocks |= world.under(root)
    world.fetch(asker, root, [source])
    world.run()
    assert asker.ready
    assert world.share_entered("berlin", root) <= ONCE


def test_an_agent_that_does_not_answer_is_passed_over() -> None:
    """It is alive, as far as gossip can tell, and says nothing."""
    world = World()
    machines = farm(world, {"paris": 1, "berlin": 4})
    mute = machines["berlin"][0]
    mute.alive = False
    root = submit(world, machines["paris"][0])
    world.run()
    assert all(machine.ready for machine in machines["berlin"][1:])
    assert world.share_entered("berlin", root) <= ONCE


@pytest.mark.parametrize("seed", few(range(5), 2))
def test_whatever_dies_in_a_site_the_others_get_all(seed: int) -> None:
    world = World(seed)
    machines = farm(world, {"paris": 2, "berlin": 5})
    root = submit(world, machines["paris"][0])
    for number, machine in enumerate(machines["berlin"][:3]):
        world.later(0.2 + 0.3 * number, partial(world.kill, machine))
    world.run()
    assert all(machine.ready for machine in machines["berlin"][3:])
    assert world.share_entered("berlin", root) <= 1.3
