"""Scenarios that inject every kind of fault at once, as drawn from the seed.

For `STORM_SECONDS`, messages are lost, delayed, or delivered although the sender gets an error. Half of
the one-way links fail and recover. Half of the nodes are killed and restarted repeatedly, and may lose
their last records. Other nodes freeze, slow down, fill their disks, fail units, or wrongly see a peer's
process end. Disks lose half of their results.

When the faults have ended, these invariants must hold: no unit is lost, every accepted result is
correct and retrievable, all keepers agree, and no node has pending work or leaked state.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.sched.events import DiskDamaged, PeerVanished, RetryJob
from tools.sim.farm import IMPATIENT, LIMIT, Farm, farm, manifest, settle
from tools.sim.log import Log
from tools.sim.uplinks import MEGABIT, Line

Figures = dict[str, float]
STORM_SECONDS = 20.0


def storm(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Run a job through all the faults that the module's docstring lists."""
    sim_farm = farm(seed, nodes, config=IMPATIENT, log=log, check_every=check_every)
    return _run_storm(sim_farm, manifest(frames=4 * nodes, buckets=8))


def long_buckets(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Run the storm with a few slow buckets."""
    sim_farm = farm(
        seed,
        nodes,
        config=IMPATIENT,
        bucket_seconds=lambda _host, _job, _frame: 2.5,
        log=log,
        check_every=check_every,
    )
    return _run_storm(sim_farm, manifest(frames=nodes, buckets=2))


def last_steps(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Run the storm with frames that need post-processing. There are so few that they are split."""
    sim_farm = farm(
        seed,
        nodes,
        config=IMPATIENT,
        bucket_seconds=lambda _host, _job, _frame: 2.0,
        log=log,
        check_every=check_every,
    )
    sim_farm.world.post_processing_seconds = sim_farm.simulation.rng("step").choice((0.1, 5.0))
    return _run_storm(sim_farm, manifest(frames=max(1, nodes // 2), buckets=24, has_last_step=True))


def slow_links(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Run the storm at three sites whose uplinks may need several seconds for a result."""
    sites = ("studio", "home", "cabin")
    sim_farm = farm(
        seed,
        nodes,
        config=IMPATIENT,
        bucket_seconds=lambda _host, _job, _frame: 2.0,
        sites=lambda host: sites[host % len(sites)],
        log=log,
        check_every=check_every,
    )
    rng = sim_farm.simulation.rng("lines")
    sim_farm.world.uplinks.lines = {
        site: Line(rng.choice((2, 4, 100)) * MEGABIT, 100 * MEGABIT) for site in sites
    }
    sim_farm.world.result_bytes = lambda _job, _unit: 1_000_000
    return _run_storm(sim_farm, manifest(frames=4 * nodes, buckets=1), settle_seconds=120.0)


def _run_storm(sim_farm: Farm, job_manifest: Manifest, settle_seconds: float = 30.0) -> Figures:
    """Submit a job, inject each fault at a random time, end all faults, and check the invariants."""
    simulation, rng = sim_farm.simulation, sim_farm.simulation.rng("story")
    nodes = len(sim_farm.hosts)
    _draw_conditions(sim_farm)
    sim_farm.start_all()
    simulation.run(1.0)
    job = sim_farm.submit(0, job_manifest)
    simulation.run(2.5)  # durable on two more nodes
    churning = rng.sample(range(nodes), nodes // 2)
    others = [index for index in range(nodes) if index not in churning]
    faults: list[Callable[[], None]] = [
        *[partial(_kill_or_boot, sim_farm, index) for index in churning] * 3,
        *[partial(_freeze, sim_farm, index, rng.uniform(0.2, 6.0)) for index in others],
        partial(_slow_down, sim_farm, rng.choice(others), rng.uniform(1.0, 15.0)),
        partial(_fill_disk, sim_farm, rng.choice(others), rng.uniform(1.0, 10.0)),
        partial(_swizzle, sim_farm, rng.uniform(1.0, 8.0)),
        partial(
            _partition, sim_farm, rng.sample(range(nodes), rng.randrange(1, nodes)), rng.uniform(1.0, 8.0)
        ),
        *[partial(_refuse_connection, sim_farm, *rng.sample(range(nodes), 2)) for _ in range(nodes)],
        # A node that lost both a blob and its record of it cannot report the loss, and still counts as a
        # holder. So with torn writes, only nodes that are never killed lose blobs.
        *[
            partial(_damage_results, sim_farm, index, job_manifest)
            for index in (others if sim_farm.world.torn else range(nodes))
        ],
    ]
    for fault in faults:
        simulation.at(simulation.now + rng.uniform(0.0, STORM_SECONDS), fault)
    simulation.run(simulation.now + STORM_SECONDS + 0.5)
    _end_faults(sim_farm)
    simulation.run(simulation.now + 5.0)
    simulation.deliver(sim_farm.hosts[0], RetryJob(job))
    seconds = sim_farm.run_until_done(job, LIMIT)
    simulation.run(simulation.now + 10.0)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job, settle_seconds)
    for host in sim_farm.hosts:
        sim_farm.scheduler(host.place.index).check_quiet()
    return {
        "seconds": seconds,
        "redone": sim_farm.world.rendered / (job_manifest.picture.positions * len(job_manifest.frames)) - 1,
    }


def _draw_conditions(sim_farm: Farm) -> None:
    """Draw the background conditions: packet loss, delay, torn writes, progress reports and failing units."""
    rng, network = sim_farm.simulation.rng("weather"), sim_farm.simulation.network
    network.loss = rng.choice((0.0, rng.uniform(0.0, 0.3)))
    network.delay = rng.choice((0.0005, rng.uniform(0.001, 0.1)))
    network.jitter = network.delay
    network.false_failure_rate = rng.choice((0.0, rng.uniform(0.0, 0.02)))
    sim_farm.world.torn = rng.choice((0.0, 0.5))
    sim_farm.world.steps = rng.choice((0, 4, 8))
    bad_luck, chance = sim_farm.simulation.rng("luck"), rng.choice((0.0, 0.02))
    sim_farm.world.fails = lambda _host, _unit: "bad luck" if bad_luck.random() < chance else None


def _kill_or_boot(sim_farm: Farm, index: int) -> None:
    if sim_farm.hosts[index].running:
        sim_farm.kill(index)
    else:
        sim_farm.boot(index)


def _freeze(sim_farm: Farm, index: int, seconds: float) -> None:
    sim_farm.simulation.pause(index)
    sim_farm.simulation.at(sim_farm.simulation.now + seconds, partial(sim_farm.simulation.resume, index))


def _refuse_connection(sim_farm: Farm, observer: int, peer: int) -> None:
    """Make `observer` see a running peer's process end, as when a firewall refuses the connection."""
    if sim_farm.hosts[observer].running:
        sim_farm.simulation.deliver(sim_farm.hosts[observer], PeerVanished(sim_farm.node(peer)))


def _fill_disk(sim_farm: Farm, index: int, seconds: float) -> None:
    sim_farm.fill_disk(index)
    sim_farm.simulation.at(sim_farm.simulation.now + seconds, partial(sim_farm.fill_disk, index, full=False))


def _damage_results(sim_farm: Farm, index: int, job_manifest: Manifest) -> None:
    """Destroy about half of the results on a node's disk, and notify the node."""
    rng, host = sim_farm.simulation.rng("spoilt"), sim_farm.hosts[index]
    blobs = sim_farm.world.disk(host).blobs
    for root in [root for root in blobs if root != job_manifest.scene_root and rng.random() < 0.5]:
        del blobs[root]
    if host.running:
        sim_farm.simulation.deliver(host, DiskDamaged())


def _slow_down(sim_farm: Farm, index: int, seconds: float) -> None:
    """Make a node's renderer 40 times slower for a while. The node itself stays responsive."""
    usual = sim_farm.world.bucket_seconds
    until = sim_farm.simulation.now + seconds

    def slower(host: int, job: JobId, frame: int) -> float:
        slow = host == index and sim_farm.simulation.now < until
        return usual(host, job, frame) * (40 if slow else 1)

    sim_farm.world.bucket_seconds = slower


def _swizzle(sim_farm: Farm, seconds: float) -> None:
    sim_farm.simulation.network.swizzle(range(len(sim_farm.hosts)))
    sim_farm.partition([range(len(sim_farm.hosts))])
    sim_farm.simulation.at(sim_farm.simulation.now + seconds, sim_farm.heal)


def _partition(sim_farm: Farm, side: list[int], seconds: float) -> None:
    rest = [index for index in range(len(sim_farm.hosts)) if index not in side]
    sim_farm.partition([rest, side])
    sim_farm.simulation.at(sim_farm.simulation.now + seconds, sim_farm.heal)


def _end_faults(sim_farm: Farm) -> None:
    """End the faults, and start every node that is not running."""
    network = sim_farm.simulation.network
    network.loss = network.false_failure_rate = sim_farm.world.torn = 0.0
    sim_farm.world.fails = lambda _host, _unit: None
    sim_farm.heal()
    for host in sim_farm.hosts:
        sim_farm.fill_disk(host.place.index, full=False)
        sim_farm.simulation.resume(host.place.index)
        if not host.running:
            sim_farm.boot(host.place.index)
