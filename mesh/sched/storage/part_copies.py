"""Spreads the safety copies of a split scene's parts over the nodes.

A part that a node has fetched for rendering counts as a copy. Each other part goes to the node that has claimed its frames,
which would fetch it anyway, unless that node already has its share. The submitter sends the requests, and while it is away
the job's first keeper does. The ledger shows which copies exist.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from mesh.model.features import Feature
from mesh.model.ids import NodeId
from mesh.model.scene_parts import numbers_in, pack_parts
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.timer import SchedTimer
from mesh.sched.storage.parts import PartFetcher
from mesh.wire.copies import CopyParts

_FIRST_DELAY_SECONDS = 2.0
"""How long the first requests wait, so that nodes have claimed their frames by then."""
_REMINDER_SECONDS = 10.0
"""Open requests are repeated, because a message may be lost and a node forgets them when it restarts."""
_NODES_PER_COPY = 3
"""A part gets a further copy only if no node then holds more than a third of the parts."""


def uncopied_parts(core: Core, job: Job) -> int:
    """Return the parts that no online, permanent node has, apart from the submitter."""
    if not job.stored.parts.scene.ranges:
        return 0
    others = (node for node in job.facts.scene_holders if node != job.submitter and core.alive(node))
    others = (node for node in others if node not in job.logs.workers)
    return with_fewer_than(1, map(job.facts.parts_of, others)) & job.stored.parts.scene.every


def lost_parts(core: Core, job: Job) -> int:
    """Return the parts that no online node has."""
    rest = filter(core.alive, (job.submitter, *job.logs.workers))
    return uncopied_parts(core, job) & with_fewer_than(1, map(job.facts.parts_of, rest))


class PartCopies:
    def __init__(self, core: Core, parts: PartFetcher, watch: Callable[[Job], None]) -> None:
        """`watch(job)` has the job's ledger sent to this node."""
        self._core = core
        self._parts = parts
        self._watch = watch

    def spread(self, job: Job) -> None:
        """Periodically request the missing copies of the scene's parts. This is the submitter's task, or the
        first keeper's while the submitter is offline."""
        core, state = self._core, job.stored.parts
        is_mine = job.submitter == core.me or (not core.alive(job.submitter) and core.is_first_keeper(job))
        if not (state.scene.ranges and is_mine):
            return
        if state.next_check is None:
            state.next_check = core.now + _FIRST_DELAY_SECONDS
        if core.now >= state.next_check:
            state.next_check = core.now + core.config.settle_seconds
            self._watch(job)
            self._request(job)
            if not state.requests:
                return
        core.set_timer((SchedTimer.DURABLE, job.id), state.next_check)

    def _request(self, job: Job) -> None:
        """Plan which nodes should hold each part, and ask them for the parts that they lack.

        All sets of parts are bit masks. The plan starts from what nodes hold or were already asked for, and
        ignores parts that no online node has. A request is sent when it changes, and repeated periodically.
        """
        core, state, every = self._core, job.stored.parts, job.stored.parts.scene.every
        nodes = self._candidates(job)
        held = {node: job.facts.parts_of(node) & every for node in (core.me, *core.peers.nodes())}
        obtainable = ~with_fewer_than(1, held.values())
        before = {node: state.requests.get(node, 0) & obtainable & ~held[node] for node in nodes}
        planned = {node: parts | before.get(node, 0) for node, parts in held.items() if node != job.submitter}
        planned = {node: parts for node, parts in planned.items() if not core.peers.is_pooled(node)}
        copies = min(core.config.scene_copies, max(1, len(nodes) // _NODES_PER_COPY))
        # Without the submitter, one more copy is needed to survive the next failure.
        copies = min(len(nodes), max(copies, 1 if core.alive(job.submitter) else 2))
        share = -(-copies * len(state.scene.ranges) // max(1, len(nodes)))
        for copy in range(1, copies + 1):
            lacking = with_fewer_than(copy, planned.values()) & every & obtainable
            self._assign(job, lacking, nodes, planned, share)
        state.requests = {node: parts for node in nodes if (parts := planned[node] & ~held[node])}
        reminds = core.now >= state.next_reminder
        if reminds:
            state.next_reminder = core.now + _REMINDER_SECONDS
        for node, parts in state.requests.items():
            if node == core.me:
                self._parts.keep(job, parts)
            elif reminds or parts != before[node]:
                core.send(node, CopyParts(job.id, pack_parts(parts)))

    def _assign(
        self, job: Job, parts: int, nodes: list[NodeId], planned: dict[NodeId, int], share: int
    ) -> None:
        """Add one more holder for each of `parts` to `planned`.

        A node that claims a part's frames is preferred while it has fewer than `share` parts, because it
        would fetch the part anyway.
        """
        unclaimed = []
        for number in numbers_in(parts):
            frames = job.layout.positions(job.stored.parts.scene.frames_of(1 << number))
            claimants = (
                node for node, claim in job.replica.claims.items() if frames.intersection(claim.spans)
            )
            for node in claimants:
                if node in nodes and not planned[node] >> number & 1 and planned[node].bit_count() < share:
                    planned[node] |= 1 << number
                    break
            else:
                unclaimed.append(number)
        for number in unclaimed:
            free = [node for node in nodes if not planned[node] >> number & 1]
            if free:
                # Filling one node after the other keeps neighbouring frames together.
                node = min(free, key=lambda node: max(0, planned[node].bit_count() + 1 - share))
                planned[node] |= 1 << number

    def _candidates(self, job: Job) -> list[NodeId]:
        """Return the nodes that could hold copies. Nodes with free space are preferred, then those at this
        site, then those that may render the job."""
        core = self._core
        infos = (core.peers.get(node) for node in core.possible_holders(job))
        able = [peer for peer in infos if peer and peer.features & Feature.SCENE_PARTS and not peer.full]
        able = [peer for peer in able if peer.node not in job.stored.crowded] or able
        near = [peer for peer in able if peer.site == core.capacity.site] or able
        nodes = [peer.node for peer in near if core.can_render(job, peer)] or [peer.node for peer in near]
        return nodes if job.submitter == core.me else [core.me, *nodes]


def with_fewer_than(copies: int, holdings: Iterable[int]) -> int:
    """Return the mask of the parts that are in fewer than `copies` of these masks."""
    at_least = [-1] + [0] * copies
    for parts in holdings:
        for count in range(copies, 0, -1):
            at_least[count] |= at_least[count - 1] & parts
    return ~at_least[copies]
