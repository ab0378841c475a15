"""A scenario that injects internal errors into the state machines, and checks that nodes recover."""

from __future__ import annotations

from collections.abc import Callable

from tools.sim.error_injector import ErrorInjector, InjectedError
from tools.sim.farm import manifest
from tools.sim.log import Log
from tools.sim.whole import whole
from tools.sim.whole_scenarios import LIMIT, start_all

Figures = dict[str, float]
MACHINES = ("mesh.sched", "mesh.gossip", "mesh.blocks.fetcher", "mesh.blocks.swarm")
ONE_IN = 2500
"""One in this many method calls raises. A node makes a few hundred calls for each message."""


def mistakes(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Random methods of the state machines raise while a job renders. No frame is lost, and all nodes
    recover."""

    def survive(error: Exception, _event: object) -> None:
        if not isinstance(error, InjectedError):
            raise error

    mesh = whole(seed, nodes, bucket_seconds=0.2, log=log, check_every=check_every, on_mistake=survive)
    injector = ErrorInjector(mesh.simulation.rng("mistakes"), ONE_IN)
    with injector.at_work(*MACHINES):
        start_all(mesh, nodes)
        job_manifest = manifest(frames=2 * nodes, buckets=8)
        injector.armed = True
        job = mesh.submit(0, job_manifest)
        mesh.simulation.run(mesh.simulation.now + 4.0)
        injector.armed = False
        mesh.run_until(lambda: bool(mesh.done_on(job)), LIMIT, "a frame is lost")
        seconds = mesh.simulation.now
        mesh.check_results(job, job_manifest)
        mesh.simulation.run(seconds + 40.0)
    for index in mesh.running():
        mesh.core(index).scheduler.check_quiet()
        assert len(mesh.core(index).membership.alive()) == nodes, "a node does not see all members as alive"
    return {"seconds": seconds, "mistakes": sum(injector.raised.values())}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "mesh-mistakes": (5, mistakes),
}
