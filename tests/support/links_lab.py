"""Fetchers on machines with links of their own, in virtual time: what arrives when, and what crosses which link.

A site may have one link to the outside that all its machines share. Blocks pass every link on their way one after the other, and
a link serves whoever has something to send in turns, as TCP connections share one. Blocks have a size and no bytes.
"""

from __future__ import annotations

import heapq
import random
from collections import Counter, deque
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import count

from mesh.blocks import events as blocks
from mesh.blocks.config import FetchConfig
from mesh.blocks.errors import BlockAbsent
from mesh.blocks.fetcher import Fetcher
from mesh.blocks.recipe import BlockRef, RecipeEntry, build_recipes, decode_recipe, digest_of
from mesh.blocks.walk import missing_parts, missing_under
from mesh.model.ids import Digest, NodeId
from mesh.model.sites import groups_of
from mesh.wire.base import Message
from mesh.wire.blocks import BlockData, BlockForm, BlockMissing, BlockRequest, PullThrough
from mesh.wire.effects import (
    BlobFailed,
    BlobReady,
    Fetch,
    MessageReceived,
    Notify,
    Send,
    SendFailed,
    SetTimer,
    TimerFired,
)

MBIT = 1e6 / 8
LAN = 1000 * MBIT
BLOCK = 64 << 10
DISK = 0.001
NEAR, FAR = 0.0005, 0.02
"""Seconds that a message takes within a site, and between two."""
DEATH_NOTICE = 5.0
"""Until gossip tells of a death."""


class Pipe:
    """One direction of a link."""

    def __init__(self, world: World, rate: float) -> None:
        self._world = world
        self._rate = rate
        self._flows: dict[object, deque[tuple[int, Callable[[], None]]]] = {}
        self._busy = False

    def put(self, flow: object, size: int, then: Callable[[], None]) -> None:
        self._flows.setdefault(flow, deque()).append((size, then))
        if not self._busy:
            self._next()

    def _next(self) -> None:
        self._busy = bool(self._flows)
        if not self._busy:
            return
        flow = next(iter(self._flows))
        queue = self._flows.pop(flow)
        size, then = queue.popleft()
        if queue:
            self._flows[flow] = queue

        def passed() -> None:
            then()
            self._next()

        self._world.later(size / self._rate, passed)


@dataclass
class Machine:
    node: NodeId
    site: str
    up: Pipe
    down: Pipe
    fetcher: Fetcher
    hidden: bool
    blocks: set[Digest] = field(default_factory=set)
    alive: bool = True
    came: Counter[Digest] = field(default_factory=Counter)
    """How often each block has come."""
    sent: Counter[Digest] = field(default_factory=Counter)
    ready: float | None = None
    """When it had the whole blob."""
    failed: str = ""


class Shelf:
    """What one machine has, as `mesh/blocks/walk.py` looks at it."""

    def __init__(self, world: World, machine: Machine) -> None:
        self._world = world
        self._here = machine.blocks

    def get(self, digest: Digest) -> bytes:
        if digest not in self._here:
            raise BlockAbsent(digest=digest.hex())
        return self._world.recipes[digest]

    def absent(self, digests: Collection[Digest]) -> set[Digest]:
        return set(digests) - self._here


class World:
    def __init__(self, seed: int = 0, config: FetchConfig | None = None) -> None:
        self.now = 0.0
        self.machines: dict[NodeId, Machine] = {}
        self.recipes: dict[Digest, bytes] = {}
        self.sizes: dict[Digest, int] = {}
        self.entered: Counter[str] = Counter()
        """Bytes of blocks that came into each group of sites from outside."""
        self.crossed: Counter[tuple[str, str]] = Counter()
        """Bytes of blocks that went from one site to another."""
        self._gates: dict[str, tuple[Pipe, Pipe]] = {}
        self._seed = seed
        self._config = config or FetchConfig()
        self._heap: list[tuple[float, int, Callable[[], None]]] = []
        self._serial = count()
        self._events = 0

    # --- making it ----------------------------------------------------------------------------------

    def blob(self, number: int, size: int = BLOCK) -> Digest:
        """One of so many blocks, which is nowhere yet."""
        leaves = []
        for index in range(number):
            digest = digest_of(f"{self._seed}/{len(self.sizes)}/{index}".encode())
            self.sizes[digest] = size
            leaves.append(RecipeEntry(digest, size))
        for recipe in build_recipes(leaves):
            root = digest_of(recipe)
            self.recipes[root] = recipe
            self.sizes[root] = len(recipe)
        return root

    def under(self, root: Digest) -> set[Digest]:
        """All blocks of a blob."""
        found, stack = set(), [BlockRef(root)]
        while stack:
            part = stack.pop()
            found.add(part.digest)
            if part.is_recipe:
                stack += decode_recipe(self.recipes[part.digest], part).parts
        return found

    def size(self, root: Digest) -> int:
        return sum(self.sizes[digest] for digest in self.under(root))

    def share_entered(self, group: str, root: Digest) -> float:
        """What has come into a site, or into all that lies under a part of a path, in sizes of the blob."""
        return self.entered[group] / self.size(root)

    def gate(self, site: str, rate: float) -> None:
        """The link of a site to the outside."""
        self._gates[site] = Pipe(self, rate), Pipe(self, rate)

    def machine(self, site: str = "", rate: float = LAN, *, hidden: bool = False) -> Machine:
        """`hidden`: nodes of other sites cannot dial it."""
        number = len(self.machines)
        node = NodeId(digest_of(f"{self._seed}/node {number}".encode()))
        fetcher = Fetcher(node, self._config, random.Random(f"{self._seed}/{number}"))
        made = Machine(node, site, Pipe(self, rate), Pipe(self, rate), fetcher, hidden)
        self.machines[node] = made
        self.feed(made, blocks.PeerLocated(node, site, not hidden))
        for other in self.machines.values():
            if other is not made and other.alive:
                self.feed(other, blocks.PeerLocated(node, site, not hidden))
                self.feed(made, blocks.PeerLocated(other.node, other.site, not other.hidden))
        return made

    # --- what happens -------------------------------------------------------------------------------

    def later(self, seconds: float, action: Callable[[], None]) -> None:
        heapq.heappush(self._heap, (self.now + seconds, next(self._serial), action))

    def run(self, until: float = 10_000.0) -> None:
        while self._heap and self._heap[0][0] <= until:
            self.now, _, action = heapq.heappop(self._heap)
            action()

    def run_until(self, reached: Callable[[], bool]) -> None:
        while self._heap and not reached():
            self.run(self._heap[0][0])
        assert reached()

    def fetch(
        self, machine: Machine, root: Digest, holders: Sequence[Machine], *, alone: bool = False
    ) -> None:
        """As the scheduler does for a scene, which all others want as well; `alone`: nobody else does."""
        others = [other.node for other in self.machines.values() if other is not machine]
        self.feed(machine, Fetch(root, tuple(each.node for each in holders), () if alone else tuple(others)))

    def kill(self, machine: Machine) -> None:
        machine.alive = False
        for other in self.machines.values():
            self.later(DEATH_NOTICE, partial(self.feed, other, blocks.PeerDown(machine.node)))

    def feed(self, machine: Machine, event: blocks.FetcherEvent) -> None:
        if not machine.alive:
            return
        for effect in machine.fetcher.handle(event, self.now):
            self._carry_out(machine, effect)
        self._events += 1
        if self._events % 500 == 0:
            machine.fetcher.check()

    def _carry_out(self, machine: Machine, effect: blocks.FetcherEffect) -> None:
        match effect:
            case blocks.CheckStore(root):
                missing = missing_parts(Shelf(self, machine), root)
                self.later(DISK, partial(self.feed, machine, blocks.StoreChecked(root, missing)))
            case blocks.SaveBlock(part):
                self.later(DISK, partial(self._save, machine, part))
            case blocks.ServeBlocks(asker, wanted):
                self.later(DISK, partial(self._serve, machine, asker, wanted))
            case SetTimer(token, at):
                self.later(max(0.0, at - self.now), partial(self.feed, machine, TimerFired(token)))
            case Notify(BlobReady()):
                machine.ready = self.now
            case Notify(BlobFailed(reason=reason)):
                machine.failed = reason
            case Send(to, message):
                self._send(machine, self.machines[to], message)

    def _save(self, machine: Machine, part: BlockRef) -> None:
        machine.blocks.add(part.digest)
        missing: tuple[BlockRef, ...] = ()
        if part.is_recipe:
            recipe = decode_recipe(self.recipes[part.digest], part)
            missing = missing_under(Shelf(self, machine), recipe.parts)
        self.feed(machine, blocks.BlockStored(part.digest, missing))

    def _serve(self, machine: Machine, asker: NodeId, wanted: PullThrough) -> None:
        here = [digest for digest in wanted.digests if digest in machine.blocks]
        others = tuple(digest for digest in wanted.digests if digest not in machine.blocks)
        for digest in here:
            self._send(machine, self.machines[asker], BlockData(digest, BlockForm.PLAIN, b""))
        if others:
            lacking = PullThrough(wanted.blob, others, wanted.sources)
            self.feed(machine, blocks.BlocksNotFound(asker, lacking))

    def _send(self, source: Machine, target: Machine, message: Message) -> None:
        if not source.alive:
            return
        if isinstance(message, BlockData):
            self._transfer(source, target, message)
        else:
            latency = NEAR if source.site == target.site else FAR
            self.later(latency, partial(self._deliver, source, target, message))

    def _deliver(self, source: Machine, target: Machine, message: Message) -> None:
        if not target.alive:
            self.later(0.1, partial(self.feed, source, SendFailed(target.node, message)))
        elif isinstance(message, BlockRequest):
            missing = tuple(digest for digest in message.digests if digest not in target.blocks)
            for digest in message.digests:
                if digest not in missing:
                    self._send(target, source, BlockData(digest, BlockForm.PLAIN, b""))
            if missing:
                self._send(target, source, BlockMissing(missing))
        else:
            self.feed(target, MessageReceived(source.node, message))

    def _transfer(self, source: Machine, target: Machine, block: BlockData) -> None:
        """Through the links on the way, one after the other."""
        size = self.sizes[block.digest]
        source.sent[block.digest] += 1
        pipes = [source.up]
        if source.site != target.site:
            gates = self._gates.get(source.site), self._gates.get(target.site)
            pipes += [gate[side] for side, gate in enumerate(gates) if gate is not None]
        pipes.append(target.down)
        latency = NEAR if source.site == target.site else FAR

        def arrive() -> None:
            target.came[block.digest] += 1
            self.feed(target, MessageReceived(source.node, block))

        def go(left: Sequence[Pipe]) -> None:
            if not target.alive or (not source.alive and left[0] is source.up):
                return
            if len(left) == 1:
                self.crossed[source.site, target.site] += size
                for group in set(groups_of(target.site)) - set(groups_of(source.site)):
                    self.entered[group] += size
            if len(left) > 1:
                left[0].put((source.node, target.node), size, partial(go, left[1:]))
            else:
                left[0].put((source.node, target.node), size, partial(self.later, latency, arrive))

        go(pipes)
