"""Complete simulated nodes: the real node's `NodeCore` on simulated disks and engines.

There is no membership oracle here. Nodes discover each other, detect failures, steal work, fetch blocks
and replicate results with their own protocols, under injected faults.
"""

from __future__ import annotations

import math
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from mesh.blocks import events as blocks
from mesh.blocks.config import FetchConfig
from mesh.blocks.fetcher import Fetcher
from mesh.blocks.recipe import BlockRef
from mesh.gossip import events as gossip
from mesh.gossip.config import GossipConfig
from mesh.gossip.keyring import Keyring, KeyringConfig
from mesh.gossip.membership import Membership
from mesh.model.features import SUPPORTED
from mesh.model.ids import Boot, Digest, JobId
from mesh.model.manifest import Manifest
from mesh.node.machines.core import NodeCore
from mesh.orders.machine import Orders
from mesh.roster.roster import Roster, RosterConfig
from mesh.sched import events as sched
from mesh.sched.config import SchedConfig
from mesh.sched.rights import AllowAll, Rights
from mesh.sched.scheduler import Scheduler
from mesh.sites import events as sites
from mesh.sites.reachability import Reachability, ReachConfig
from mesh.sites.tracker import AddressTracker
from mesh.wire.base import Message
from mesh.wire.blocks import BlockData, BlockForm, BlockMissing, BlockRequest
from mesh.wire.effects import Effect, MessageReceived, Send
from mesh.wire.gossip import MeshKeyNews, Meta
from tools.sim.disks import Disk
from tools.sim.farm import ENGINE, check_pixels, job_id
from tools.sim.farm_world import FarmWorld
from tools.sim.gossip import SimKeys, VerificationCache, answer_greetings
from tools.sim.host import BootedMachine, Host, Place, place
from tools.sim.log import Log
from tools.sim.order_world import unused_orders
from tools.sim.simulation import Simulation

DISK_SECONDS = 0.002
DIAL_SECONDS = 0.1


@dataclass
class WholeWorld(FarmWorld):
    """A `FarmWorld` whose blobs are transferred block by block. A blob is one block unless it has a
    recipe."""

    recipes: dict[Digest, tuple[BlockRef, ...]] = field(default_factory=dict)

    def _lacking(self, disk: Disk, root: Digest) -> tuple[BlockRef, ...]:
        return tuple(part for part in self.recipes.get(root, ()) if part.digest not in disk.blobs)

    def perform(
        self,
        simulation: Simulation,
        host: Host,
        effect: Effect | blocks.CheckStore | blocks.SaveBlock | sites.RunReachabilityCheck,
    ) -> None:
        disk = self.disk(host)
        match effect:
            case blocks.CheckStore(root):
                missing = self._lacking(disk, root) if root in disk.blobs else (BlockRef(root),)
                simulation.deliver(host, blocks.StoreChecked(root, missing), DISK_SECONDS)
            case blocks.SaveBlock(part):
                answer: object = blocks.BlockStored(part.digest, self._lacking(disk, part.digest))
                if disk.full:
                    answer = blocks.BlockUnusable(part.digest, "the disk is full")
                else:
                    disk.blobs[part.digest] = None
                simulation.deliver(host, answer, DISK_SECONDS)
            case sites.RunReachabilityCheck(node):
                simulation.deliver(
                    host, _check_reachability(simulation, host, simulation.host_of(node)), DIAL_SECONDS
                )
            case _:
                super().perform(simulation, host, effect)


def _check_reachability(
    simulation: Simulation, host: Host, witness: Host
) -> sites.ReachabilityResult | sites.ReachabilityCheckFailed:
    """Return the result of a reachability check of `host` by `witness`. No address translation is
    simulated."""
    node, mine = witness.place.node, host.place.address
    dialled = mine if simulation.dial(witness, mine) else sites.NOWHERE
    if simulation.dial(host, witness.place.address):
        return sites.ReachabilityResult(node, mine[0], dialled, DIAL_SECONDS)
    if witness.running and simulation.find_route(host, witness):
        return sites.ReachabilityResult(node, "", dialled, math.inf)
    return sites.ReachabilityCheckFailed(node)


FIRST_KEY = MeshKeyNews(1, bytes(32), bytes(64))
"""Simulated datagrams are not encrypted, but nodes still exchange keys."""


@dataclass(slots=True)
class WholeNode:
    """Wraps a `NodeCore`, and serves peers' block requests as the real node does outside its core."""

    core: NodeCore
    disk: Disk

    def handle(self, event: object, now: float) -> list[Effect]:
        if isinstance(event, MessageReceived) and isinstance(event.message, BlockRequest):
            here, missing = self._find(event.message.digests)
            answers = here if not missing else [*here, BlockMissing(missing)]
            return [Send(event.sender, answer) for answer in answers]
        effects: list[Effect] = []
        for effect in self.core.handle(event, now):
            if isinstance(effect, blocks.ServeBlocks):
                here, missing = self._find(effect.wanted.digests)
                effects += [Send(effect.asker, block) for block in here]
                if missing:
                    lacking = blocks.BlocksNotFound(effect.asker, replace(effect.wanted, digests=missing))
                    effects += self.handle(lacking, now)
            else:
                effects.append(effect)
        return effects

    def _find(self, digests: tuple[Digest, ...]) -> tuple[list[Message], tuple[Digest, ...]]:
        """Return the requested blocks that are on disk, and the digests of the missing ones."""
        here = [BlockData(digest, BlockForm.PLAIN, b"") for digest in digests if digest in self.disk.blobs]
        return list(here), tuple(digest for digest in digests if digest not in self.disk.blobs)

    def check(self) -> None:
        self.core.check()


@dataclass
class WholeMesh:
    simulation: Simulation
    world: WholeWorld
    downs: list[tuple[float, int, object]]
    """Every MemberDown, as (time, observer's index, event)."""
    memory: VerificationCache

    @property
    def hosts(self) -> list[Host]:
        return self.simulation.hosts

    def core(self, index: int) -> NodeCore:
        machine = self.hosts[index].machine
        assert isinstance(machine, WholeNode)
        return machine.core

    def running(self) -> list[int]:
        return [host.place.index for host in self.hosts if host.running]

    def submit(self, index: int, job_manifest: Manifest) -> JobId:
        host = self.hosts[index]
        self.world.disk(host).blobs[job_manifest.scene_root] = None
        job = job_id(job_manifest)
        self.simulation.deliver(host, sched.SubmitJob(job, job_manifest, host.place.node, b""))
        return job

    def done_on(self, job: JobId) -> list[int]:
        """Return the running nodes that have the whole ledger and see every bucket as done."""
        found = []
        for index in self.running():
            view = self.core(index).scheduler.views.job(job)
            if view is not None and view.complete_view and view.buckets_done == view.buckets_total:
                found.append(index)
        return found

    def run_until(self, condition: Callable[[], bool], limit: float, what: str) -> None:
        """Run until `condition` holds. After `limit` seconds, fail with the message `what`."""
        deadline = self.simulation.now + limit
        while not condition():
            assert self.simulation.now < deadline, f"{what}, at {self.simulation.now:.0f} s"
            self.simulation.run(self.simulation.now + 0.5)

    def check_results(self, job: JobId, job_manifest: Manifest) -> None:
        """Assert that a finished job's results are correct, and that those on a holder's disk cover the job.

        Unlike in `Farm.check_results`, the disks of dead nodes count too.
        """
        disks = {host.place.node: self.world.disk(host) for host in self.hosts}
        for index in self.done_on(job):
            _, results = self.core(index).scheduler.views.results(job, 0, 10**9)
            check_pixels(self.hosts[index].place.name, job, job_manifest, results, disks, self.world)


def whole(
    seed: int,
    nodes: int,
    *,
    bucket_seconds: float = 0.05,
    log: Log | None = None,
    check_every: int = 1,
    on_mistake: Callable[[Exception, object], None] | None = None,
    cast: list[Place] | None = None,
    rights: Callable[[Place], Rights] = lambda at: AllowAll(at.node),
    orders: Callable[[Place, Boot, Membership], Orders] = unused_orders,
    node: Callable[[Place, NodeCore, Disk], WholeNode] = lambda _place, core, disk: WholeNode(core, disk),
    size_of: Callable[[Message], int] | None = None,
    renders: Callable[[Place], bool] = lambda _place: True,
    config: Callable[[Place], SchedConfig] = lambda _place: SchedConfig(),
    features: Callable[[Place], int] = lambda _place: SUPPORTED,
    simulation_class: type[Simulation] = Simulation,
    introduce: Callable[[Place], tuple[object, ...]] | None = None,
) -> WholeMesh:
    """Create `nodes` complete nodes, or those of `cast`, without booting them. They know only the first
    three addresses.

    `node` wraps each core, and `introduce` can replace the events that start a node's networking.
    """
    memory = VerificationCache()
    world = WholeWorld(random.Random(f"{seed}/world"), lambda _host, _job, _frame: bucket_seconds)
    places = cast or [place(index) for index in range(nodes)]

    def seek_first_three(at: Place) -> tuple[object, ...]:
        seeds = tuple(other.address for other in places[:3] if other.index != at.index)
        start = sites.Start(at.address, at.site), gossip.Start(), sched.Start(others=bool(seeds))
        return (*start, gossip.AddressesFound(seeds, keep=True))

    def birth(at: Place, boot: Boot, rng: random.Random) -> BootedMachine:
        engines = (ENGINE,) if renders(at) else ()
        pooled = config(at).pool is not None
        meta = Meta(
            engines=engines,
            slots=1,
            site=at.site,
            fitness=int(not pooled),
            features=features(at),
            temporary=pooled,
        )
        addresses = AddressTracker(at.node)
        membership = Membership(
            at.node,
            at.name,
            at.address,
            boot,
            meta,
            GossipConfig(),
            rng,
            SimKeys(at.public_key, pooled),
            size_of=memory.size_of,
            verify_record=memory.verify_record,
            locate=addresses.book.for_datagrams,
        )
        host = simulation.hosts[at.index]
        core = NodeCore(
            membership,
            Scheduler(at.node, boot, config(at), rng, rights=rights(at)),
            Fetcher(at.node, FetchConfig(), rng),
            Keyring(KeyringConfig(), FIRST_KEY, at.node, membership.alive, lambda _news: True, rng),
            Roster(RosterConfig(), b"", (), membership.others, lambda _key, _data, _signature: False, rng),
            addresses,
            Reachability(at.node, ReachConfig(), rng, addresses.book),
            orders(at, boot, membership),
            on_mistake,
        )
        events = (
            sched.Restore(world.records(host)),
            sched.SetCapacity(1, engines, site=at.site),
            *(introduce or seek_first_three)(at),
        )
        return BootedMachine(node(at, core, world.disk(host)), events)

    simulation = simulation_class(seed, birth, world=world, size_of=size_of, log=log, check_every=check_every)
    for host_place in places:
        simulation.add(host_place)
    mesh = WholeMesh(simulation, world, [], memory)

    def watch(host: Host, event: object, now: float) -> None:
        if isinstance(event, gossip.MemberDown):
            mesh.downs.append((now, host.place.index, event))

    simulation.on_notify.append(watch)
    answer_greetings(simulation)
    return mesh
