"""A farm of whole nodes whose pool workers come and go, and a measure of the state that they leave behind."""

from __future__ import annotations

import gc
from collections.abc import Collection, Iterator
from enum import Enum
from types import FunctionType, ModuleType

from mesh.gossip import events as gossip
from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import NodeId
from mesh.sched import events as sched
from mesh.sched.config import SchedConfig
from mesh.sched.rights import AllowAll
from tools.sim.gossip import VerificationCache
from tools.sim.host import Place, place
from tools.sim.whole import whole
from tools.sim.whole_scenarios import start_all

POOL = NodeId(b"pool" * 8)


class PoolFarm:
    """The permanent nodes come first, and only those in `rendering` render. Those in `older` lack the feature for pools."""

    def __init__(
        self,
        seed: int,
        permanent: int = 3,
        *,
        older: Collection[int] = (),
        rendering: Collection[int] = (),
        keep_seconds: float = 3600.0,
        check_every: int = 5,
    ) -> None:
        def pool_of(at: Place) -> NodeId | None:
            return POOL if at.index >= permanent else None

        self.mesh = whole(
            seed,
            permanent,
            bucket_seconds=0.5,
            check_every=check_every,
            rights=lambda at: AllowAll(pool_of(at) or at.node),
            renders=lambda at: pool_of(at) is not None or at.index in rendering,
            config=lambda at: SchedConfig(pool=pool_of(at), name=at.name, retain_seconds=keep_seconds),
            features=lambda at: SUPPORTED & ~Feature.WORKER_POOLS if at.index in older else SUPPORTED,
        )
        self.simulation = self.mesh.simulation
        start_all(self.mesh, permanent)

    def wait(self, seconds: float) -> None:
        self.simulation.run(self.simulation.now + seconds)

    def start(self, count: int, site: str = "") -> range:
        """Start workers, each with a new key and address."""
        workers = range(len(self.mesh.hosts), len(self.mesh.hosts) + count)
        for index in workers:
            self.simulation.add(place(index, site))
            self.simulation.boot(index)
        return workers

    def stop(self, workers: Collection[int], *, killed: Collection[int] = ()) -> None:
        """End workers and erase their disks. Those in `killed` do not say goodbye."""
        for index in workers:
            if index not in killed:
                self.simulation.deliver(self.mesh.hosts[index], sched.Leave())
                self.simulation.deliver(self.mesh.hosts[index], gossip.Leave(), 0.1)
        self.wait(0.5)
        for index in workers:
            self.simulation.retire(index)
            disk = self.mesh.world.disk(self.mesh.hosts[index])
            disk.blobs.clear()
            disk.records.clear()
        if len(self.mesh.downs) > 1000:
            self.mesh.memory.clear()
            self.mesh.downs.clear()

    def state(self, index: int) -> Iterator[tuple[type, object]]:
        """Yield every reference in a node's state machines, timers and stored records, with the class that holds it."""
        host = self.mesh.hosts[index]
        roots = self.mesh.core(index), host.timers, self.mesh.world.disk(host).records
        pending: list[tuple[type, object]] = [(object, roots)]
        seen: set[int] = set()
        while pending:
            holder, value = pending.pop()
            yield holder, value
            if id(value) not in seen and not isinstance(
                value, type | ModuleType | FunctionType | Enum | VerificationCache
            ):
                seen.add(id(value))
                holder = type(value) if type(value).__module__.startswith("mesh.") else holder
                targets = [*value, *value.values()] if isinstance(value, dict) else gc.get_referents(value)
                pending += [(holder, target) for target in targets]
