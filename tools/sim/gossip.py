"""A simulated mesh whose nodes run only membership, with fake keys and cached verification.

Signatures are keyed hashes that any node could forge, and only tests of forgery do. All nodes share one
cache of verified records and of their sizes.
"""

from __future__ import annotations

import hashlib
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial

from mesh.gossip.config import GossipConfig
from mesh.gossip.events import AddressesFound, DialAddress, MemberAnswered, Start
from mesh.gossip.membership import Membership
from mesh.gossip.signatures import VerifiedRecord, verify_record
from mesh.model.ids import Boot, NodeId
from mesh.model.pools import POOL_WORKER, is_pooled
from mesh.model.status import NodeState
from mesh.wire.base import Message
from mesh.wire.gossip import (
    Accusation,
    Ack,
    Bulletin,
    EngineBuild,
    Meta,
    Nack,
    Ping,
    PingRequest,
    Record,
    SyncRecords,
)
from mesh.wire.messages import encode
from tools.sim.host import BootedMachine, Host, Place, place
from tools.sim.log import Log
from tools.sim.simulation import Simulation

USUAL_META = Meta(engines=(EngineBuild("builtin", "0.1.0+7f3a91c2"),), slots=8)


@dataclass(frozen=True, slots=True)
class SimKeys:
    public_key: bytes
    pooled: bool = False

    def sign(self, data: bytes) -> bytes:
        return hashlib.blake2b(data, key=self.public_key).digest()

    def verify(self, node: NodeId, public_key: bytes, data: bytes, signature: bytes) -> bool:
        expected = hashlib.blake2b(data, key=public_key).digest()
        return expected == signature and hashlib.sha256(public_key).digest() == node

    @property
    def warrant(self) -> bytes:
        """A fake warrant with the length of a real one."""
        role = POOL_WORKER if self.pooled else b"a"
        return role + hashlib.blake2b(self.public_key, key=b"issuer").digest() + bytes(7)

    def is_warranted(self, public_key: bytes, warrant: bytes) -> bool:
        return warrant == SimKeys(public_key, is_pooled(warrant)).warrant


@dataclass(slots=True)
class VerificationCache:
    """Caches the results that all nodes would compute identically."""

    _opened: dict[Record, VerifiedRecord | None] = field(default_factory=dict)
    _sizes: dict[Message, int] = field(default_factory=dict)
    _small: dict[tuple[type[Message], bool], int] = field(default_factory=dict)

    def clear(self) -> None:
        self._opened.clear()
        self._sizes.clear()

    def verify_record(self, record: Record) -> VerifiedRecord | None:
        if record not in self._opened:
            self._opened[record] = verify_record(record, SimKeys(record.public_key))
        return self._opened[record]

    def size_of(self, message: Message) -> int:
        """Return the encoded size of a message. For probes and batches it may be off by a few bytes."""
        if isinstance(message, (Record, Accusation)):
            size = self._sizes.get(message)
            if size is None:
                size = self._sizes[message] = len(encode(message))
            return size
        if isinstance(message, (SyncRecords, Bulletin)):
            return 8 + sum(map(self.size_of, (*message.records, *message.accusations)))
        if isinstance(message, (Ping, Ack, PingRequest, Nack)):
            kind = (type(message), isinstance(message, Ping) and not message.target)
            size = self._small.get(kind)
            if size is None:
                size = self._small[kind] = len(encode(message))
            return size
        return len(encode(message))


def answer_greetings(simulation: Simulation) -> None:
    """Make the simulation dial an address whenever a node emits `DialAddress`, and report which node answered."""

    def on_notify(host: Host, event: object, _now: float) -> None:
        if isinstance(event, DialAddress) and (peer := simulation.dial(host, event.address)) is not None:
            delay = sum(simulation.network.segment(host.place.index, peer.place.index) for _ in range(4))
            simulation.deliver(host, MemberAnswered(peer.place.node, event.address), delay)

    simulation.on_notify.append(on_notify)


@dataclass(slots=True)
class GossipMesh:
    """A simulation whose nodes run only `Membership`."""

    simulation: Simulation
    memory: VerificationCache

    @property
    def hosts(self) -> list[Host]:
        return self.simulation.hosts

    @property
    def one_site(self) -> bool:
        return len({host.place.site for host in self.hosts}) == 1

    def machine(self, index: int) -> Membership:
        machine = self.hosts[index].machine
        assert isinstance(machine, Membership)
        return machine

    def running(self) -> list[Membership]:
        return [machine for host in self.hosts if isinstance(machine := host.machine, Membership)]

    def node(self, index: int) -> NodeId:
        return self.hosts[index].place.node

    def start_cold(self, spread: float = 1.0) -> None:
        """Boot all nodes within `spread` seconds. They know only the seed addresses."""
        rng = self.simulation.rng("cold start")
        for index in range(len(self.hosts)):
            self.simulation.at(rng.uniform(0, spread), partial(self.simulation.boot, index))

    def start_warm(self, count: int | None = None) -> None:
        """Boot all nodes, or the first `count`, with member tables that have already converged."""
        for index in range(len(self.hosts) if count is None else count):
            self.simulation.boot(index)
        opened = [self.memory.verify_record(machine.record) for machine in self.running()]
        everyone = [known for known in opened if known is not None]
        for machine in self.running():
            machine.load(everyone, self.simulation.now)

    def agreed(self) -> bool:
        """Return whether every running node sees exactly the running nodes as alive."""
        running = [host.place.node for host in self.hosts if host.running]
        return all(machine.live == len(running) for machine in self.running()) and all(
            machine.alive() == tuple(sorted(running)) for machine in self.running()
        )

    def states(self, index: int) -> list[NodeState | None]:
        """Return the state of node `index` in the view of each other running node."""
        node = self.node(index)
        views = [machine.view(node) for machine in self.running() if machine.me != node]
        return [None if view is None else view.state for view in views]


def gossip_mesh(
    seed: int,
    nodes: int,
    config: GossipConfig | None = None,
    *,
    seeds: int = 1,
    sites: Callable[[int], str] | None = None,
    fitness: Callable[[int], int] = lambda _index: 0,
    log: Log | None = None,
    check_every: int = 1,
    count_traffic: bool = False,
    machine_class: type[Membership] = Membership,
) -> GossipMesh:
    """Create a mesh of stopped nodes that know the first `seeds` addresses.

    They share one site unless `sites` or `spread_over` assigns others.
    """
    memory = VerificationCache()
    chosen = GossipConfig() if config is None else config
    places = [place(index, sites and sites(index)) for index in range(nodes)]

    def birth(at: Place, boot: Boot, rng: random.Random) -> BootedMachine:
        meta = replace(USUAL_META, site=at.site, fitness=fitness(at.index))
        machine = machine_class(
            at.node,
            at.name,
            at.address,
            boot,
            meta,
            chosen,
            rng,
            SimKeys(at.public_key),
            size_of=memory.size_of,
            verify_record=memory.verify_record,
        )
        seed_addresses = tuple(other.address for other in places[:seeds] if other.index != at.index)
        return BootedMachine(machine, (Start(), AddressesFound(seed_addresses, keep=True)))

    size_of = memory.size_of if count_traffic else None
    simulation = Simulation(seed, birth, size_of=size_of, log=log, check_every=check_every)
    answer_greetings(simulation)
    for host_place in places:
        simulation.add(host_place)
    return GossipMesh(simulation, memory)
