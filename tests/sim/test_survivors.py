"""What is left of a farm after several deaths, and the nodes that join it then."""

import pytest

from mesh.model.status import NodeState
from tests.support.soak import few
from tools.sim.farm import manifest
from tools.sim.gossip import gossip_mesh
from tools.sim.whole import whole
from tools.sim.whole_scenarios import start_all


@pytest.mark.parametrize("seed", few(range(20), 3))
@pytest.mark.parametrize("dead", [(1,), (1, 2)])
def test_a_death_is_declared_although_a_node_joins_the_only_accuser(seed, dead):
    newcomer = len(dead) + 1
    mesh = gossip_mesh(seed, newcomer + 1)
    mesh.start_warm(newcomer)
    simulation = mesh.simulation
    for index in dead:
        simulation.kill(index)
    simulation.run(60.0, stop=lambda: all(mesh.states(index) != [NodeState.ALIVE] for index in dead))

    simulation.boot(newcomer)
    simulation.run(simulation.now + 60.0)

    assert [mesh.machine(0).view(mesh.node(index)).state for index in dead] == [NodeState.DEAD] * len(dead)
    assert mesh.agreed()


@pytest.mark.parametrize("seed", few(range(10), 2))
def test_the_only_renderer_gets_the_scene_of_a_dead_submitter_although_it_keeps_no_ledger(seed):
    newcomer = 8
    mesh = whole(seed, newcomer + 1, check_every=20, renders=lambda place: place.index == newcomer)
    simulation, of = mesh.simulation, manifest(frames=2, buckets=1)
    start_all(mesh, newcomer)
    job = mesh.submit(1, of)
    simulation.run(simulation.now + 3.0)
    simulation.kill(1)
    simulation.run(simulation.now + 20.0)  # another node has become the sixth keeper

    simulation.boot(newcomer)

    mesh.run_until(lambda: bool(mesh.done_on(job)), 60.0, "the job is not done")
    mesh.check_results(job, of)
