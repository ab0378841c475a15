"""Membership scenarios. Each sets up a mesh, injects a fault, and asserts the outcome."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from mesh.gossip.events import DownReason, Leave, MemberDown, MemberQuarantined, MemberSuspected, Moved, Woke
from mesh.model.ids import NodeId
from mesh.model.status import NodeState
from tools.sim.gossip import GossipMesh, gossip_mesh
from tools.sim.host import Host
from tools.sim.log import Log

Figures = dict[str, float]


class Watch:
    """Records which members were reported down or quarantined, by which node and when, and counts
    suspicions."""

    def __init__(self, mesh: GossipMesh) -> None:
        self.downs: list[tuple[float, int, NodeId, DownReason]] = []
        self.quarantines: list[tuple[float, int, NodeId]] = []
        self.suspicions = 0
        mesh.simulation.on_notify.append(self._on_notify)

    def _on_notify(self, host: Host, event: object, now: float) -> None:
        if isinstance(event, MemberDown):
            self.downs.append((now, host.place.index, event.node, event.reason))
        elif isinstance(event, MemberQuarantined):
            self.quarantines.append((now, host.place.index, event.node))
        elif isinstance(event, MemberSuspected):
            self.suspicions += 1

    def deaths(self) -> list[NodeId]:
        """Return the nodes that were declared dead, once for each declaration by any node."""
        return [node for _, _, node, reason in self.downs if reason is DownReason.DEAD]


def until_agreed(mesh: GossipMesh, limit: float, step: float = 0.25) -> float:
    """Run until all views converge, and return the seconds that took. Fail after `limit` seconds."""
    start = mesh.simulation.now
    while not mesh.agreed():
        assert mesh.simulation.now - start < limit, f"no agreement within {limit} s"
        mesh.simulation.run(mesh.simulation.now + step)
    return mesh.simulation.now - start


def _warm(seed: int, nodes: int, log: Log | None, check_every: int) -> tuple[GossipMesh, Watch]:
    mesh = gossip_mesh(seed, nodes, log=log, check_every=check_every)
    watch = Watch(mesh)
    mesh.start_warm()
    mesh.simulation.run(10.0)
    return mesh, watch


def join(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """All nodes start within a second with one seed address, and find each other."""
    mesh = gossip_mesh(seed, nodes, log=log, check_every=check_every)
    watch = Watch(mesh)
    mesh.start_cold()
    mesh.simulation.run(1.0)
    seconds = 1.0 + until_agreed(mesh, 30.0)
    assert not watch.downs, "a member was reported as down while the nodes joined"
    return {"converged": seconds}


def late(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node joins a converged mesh, and all members know it within 3 s."""
    mesh = gossip_mesh(seed, nodes, log=log, check_every=check_every)
    for index in range(nodes - 1):
        mesh.simulation.boot(index)
    mesh.simulation.run(30.0)
    assert mesh.agreed(), "the views had not converged"
    mesh.simulation.boot(nodes - 1)
    return {"known": until_agreed(mesh, 3.0, 0.05)}


def crash(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """One node is killed. All nodes detect it, and no other node is declared dead."""
    mesh, watch = _warm(seed, nodes, log, check_every)
    mesh.simulation.kill(nodes - 1)
    seconds = until_agreed(mesh, 20.0 if mesh.one_site else 60.0, 0.05)
    assert set(watch.deaths()) == {mesh.node(nodes - 1)}, "a living node was declared dead"
    return {"known": seconds}


def loss(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A quarter of all datagrams are lost, and some are duplicated or reordered. No node is declared dead."""
    mesh, watch = _warm(seed, nodes, log, check_every)
    network = mesh.simulation.network
    network.loss, network.duplication, network.reordering = 0.25, 0.05, 0.1
    mesh.simulation.run(70.0)
    assert not watch.deaths(), "a living node was declared dead"
    assert not watch.quarantines, "a healthy node was quarantined"
    return {}


def wan(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Two sites have a satellite link with a round trip of 1.2 s and 5 % loss.

    The latency causes few suspicions, and both sites detect a real death.
    """
    mesh = gossip_mesh(
        seed, nodes, sites=lambda index: ("oslo", "perth")[index % 2], log=log, check_every=check_every
    )
    watch = Watch(mesh)
    mesh.start_warm()
    mesh.simulation.network.site_delay = 0.6
    mesh.simulation.network.loss = 0.05
    mesh.simulation.run(70.0)
    assert not watch.deaths(), "a living node was declared dead"
    assert not watch.quarantines, "a healthy node was quarantined"
    assert watch.suspicions < nodes, "the latency caused too many suspicions"
    mesh.simulation.kill(nodes - 1)
    seconds = until_agreed(mesh, 60.0)
    assert set(watch.deaths()) == {mesh.node(nodes - 1)}, "a living node was declared dead"
    return {"known": seconds}


def partition(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The mesh is partitioned for a minute or more. Each half continues alone, and they merge afterwards."""
    mesh, _ = _warm(seed, nodes, log, check_every)
    half = nodes // 2
    mesh.simulation.network.partition([range(half), range(half, nodes)])
    mesh.simulation.run(70.0 if mesh.one_site else 110.0)
    for index in range(nodes):
        assert mesh.machine(index).live == (half if index < half else nodes - half), (
            "a node does not see exactly its side of the partition as alive"
        )
    mesh.simulation.network.heal()
    return {"healed": until_agreed(mesh, 60.0)}


def swizzle(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Half of all one-way links fail for a while, then all come back: views agree again."""
    mesh, _ = _warm(seed, nodes, log, check_every)
    mesh.simulation.network.swizzle(range(nodes))
    mesh.simulation.run(60.0)
    mesh.simulation.network.heal()
    return {"healed": until_agreed(mesh, 60.0)}


def reborn(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node is killed and restarts at once. Its new boot replaces the old one, and is not declared dead."""
    mesh, watch = _warm(seed, nodes, log, check_every)
    mesh.simulation.kill(1)
    mesh.simulation.run(mesh.simulation.now + 1.0)
    mesh.simulation.boot(1)
    seconds = until_agreed(mesh, 5.0, 0.05)
    mesh.simulation.run(mesh.simulation.now + 30.0)
    assert mesh.agreed(), "the views differ after the restart"
    assert not watch.deaths(), "a node was declared dead after the restart"
    for machine in mesh.running():
        view = machine.view(mesh.node(1))
        assert view is not None, "the restarted node is not known"
        assert view.boot == mesh.hosts[1].process_run, "a node still has the restarted member's old boot"
    return {"known": seconds}


def leave(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node leaves gracefully. All nodes know within 3 s, and none declares it dead."""
    mesh, watch = _warm(seed, nodes, log, check_every)
    mesh.simulation.deliver(mesh.hosts[2], Leave())
    mesh.simulation.run(mesh.simulation.now + 3.0)
    assert mesh.states(2) == [NodeState.LEFT] * (nodes - 1), "not every node saw the member leave"
    mesh.simulation.kill(2)
    mesh.simulation.run(mesh.simulation.now + 30.0)
    assert not watch.deaths(), "a node that had left was declared dead"
    return {}


def pause(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A process is repeatedly paused for 2 s, and handles its timers before its queued messages.

    It declares no node dead, and is not declared dead.
    """
    mesh, watch = _warm(seed, nodes, log, check_every)
    for number in range(6):
        start = 10.0 + 10 * number
        mesh.simulation.at(start, lambda: mesh.simulation.pause(0))
        mesh.simulation.at(start + 2.0, lambda: mesh.simulation.resume(0))
    mesh.simulation.run(80.0)
    assert not watch.deaths(), "a node was declared dead because of a pause"
    assert mesh.agreed(), "views differ after the pauses"
    return {}


def jump(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node's clock jumps by an hour, as after a suspend. No node is declared dead."""
    mesh, watch = _warm(seed, nodes, log, check_every)
    mesh.simulation.jump(0, 3600.0)
    mesh.simulation.deliver(mesh.hosts[0], Woke())
    mesh.simulation.run(40.0)
    assert not watch.deaths(), "a node was declared dead because of a clock jump"
    assert mesh.agreed(), "views differ after the jump"
    return {}


def moving(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Half of the machines change address at once, and each notices within 2 s.

    No node is declared dead, and all learn the new addresses.
    """
    mesh, watch = _warm(seed, nodes, log, check_every)
    simulation, rng = mesh.simulation, mesh.simulation.rng("moving")
    for index in range(0, nodes, 2):
        address = (f"10.99.0.{index}", 7401)
        simulation.move(index, address)
        simulation.at(
            simulation.now + rng.uniform(0, 2), partial(simulation.deliver, mesh.hosts[index], Moved(address))
        )
    moved = simulation.now
    while any(
        machine.view(host.place.node).address != host.place.address  # type: ignore[union-attr] # all members are known
        for machine in mesh.running()
        for host in mesh.hosts
    ):
        assert simulation.now < moved + 30.0, "a member is still known by its old address"
        simulation.run(simulation.now + 0.1)
    seconds = simulation.now - moved
    simulation.run(moved + 60.0)
    assert not watch.deaths(), "a node was declared dead after the addresses changed"
    return {"known": seconds}


def starved(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """For a minute, one node needs 0.15 s for each step. No other node is declared dead."""
    mesh, watch = _warm(seed, nodes, log, check_every)
    mesh.simulation.starve(0, 0.15)
    mesh.simulation.run(70.0)
    others = [node for node in watch.deaths() if node != mesh.node(0)]
    assert not others, "a starved node had a living one declared dead"
    mesh.simulation.starve(0, 0.0)
    return {"recovered": until_agreed(mesh, 30.0)}


def grey(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A grey failure: one node receives nothing for 20 s out of every 40.

    It is quarantined within 60 s, and stops flapping. No healthy node is quarantined or declared dead.
    """
    mesh, watch = _warm(seed, nodes, log, check_every)
    network, faulty = mesh.simulation.network, mesh.node(0)
    for start in range(10, 170, 40):
        mesh.simulation.at(start, lambda: network.ingress_loss.update({0: 1.0}))
        mesh.simulation.at(start + 20, network.ingress_loss.clear)
    mesh.simulation.run(70.0)
    witnesses = {by for _, by, node in watch.quarantines if node == faulty}
    assert {node for _, _, node in watch.quarantines} <= {faulty}, "a healthy node was quarantined"
    assert len(witnesses | {0}) == nodes, "not every node quarantined the faulty one"
    quarantined = max(at for at, _, _ in watch.quarantines)
    mesh.simulation.run(170.0)
    assert set(watch.deaths()) <= {faulty}, "a healthy node was declared dead"
    after = [at for at, _, node, _ in watch.downs if node == faulty and at > quarantined]
    assert not after, "the faulty node kept flapping in quarantine"
    return {"quarantined": quarantined - 10.0}


def _churn_faults(mesh: GossipMesh, nodes: int) -> list[Callable[[int], None]]:
    """Return the faults that `churn` chooses from. Each takes the index of a node."""
    simulation, rng = mesh.simulation, mesh.simulation.rng("churn starvation")

    def kill_or_boot(index: int) -> None:
        if simulation.hosts[index].running:
            simulation.kill(index)
        else:
            simulation.boot(index)

    def stop_a_while(index: int) -> None:
        simulation.pause(index)
        simulation.at(simulation.now + 1.5, partial(simulation.resume, index))

    def cut_off(index: int) -> None:
        simulation.network.partition([[index], [other for other in range(nodes) if other != index]])

    def heal(_index: int) -> None:
        simulation.network.heal()

    return [
        kill_or_boot,
        stop_a_while,
        cut_off,
        heal,
        lambda index: simulation.jump(index, 30.0),
        lambda index: simulation.starve(index, rng.choice([0.0, 0.02, 0.1])),
        lambda index: simulation.network.cut(index, (index + 1) % nodes),
    ]


def churn(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The seed mixes kills, restarts, pauses, clock jumps, loss and partitions.

    Views converge within 90 s after the faults have ended.
    """
    mesh = gossip_mesh(seed, nodes, seeds=2, log=log, check_every=check_every)
    simulation, rng = mesh.simulation, mesh.simulation.rng("churn")
    mesh.start_cold()
    simulation.network.loss, simulation.network.duplication = 0.05, 0.02
    faults = _churn_faults(mesh, nodes)
    for _ in range(40):
        simulation.at(rng.uniform(2, 90), partial(rng.choice(faults), rng.randrange(nodes)))
    simulation.run(92.0)
    simulation.network.heal()
    simulation.network.loss = 0.0
    for index, host in enumerate(simulation.hosts):
        simulation.starve(index, 0.0)
        if not host.running:
            simulation.boot(index)
    return {"settled": until_agreed(mesh, 90.0)}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "join": (30, join),
    "late": (20, late),
    "crash": (20, crash),
    "loss": (20, loss),
    "wan": (16, wan),
    "partition": (20, partition),
    "swizzle": (12, swizzle),
    "reborn": (12, reborn),
    "leave": (20, leave),
    "pause": (8, pause),
    "jump": (8, jump),
    "moving": (20, moving),
    "starved": (12, starved),
    "grey": (20, grey),
    "churn": (12, churn),
}
"""By name: the default number of nodes, and the scenario."""
