"""The node's eye on the world around it: this machine's network, where others are, and whether there are any.

All three change at any time: a cable, Wi-Fi, a tunnel, a lease that has run out, a machine that wakes elsewhere.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Callable, Sequence
from pathlib import Path

import trio

from mesh.config.values import write_endpoint
from mesh.gossip import events as gossip
from mesh.gossip.membership import Membership
from mesh.model.ids import NodeId
from mesh.model.status import NodeState
from mesh.net.whereabouts import Whereabouts
from mesh.node.home import MAX_REMEMBERED, remember_peers
from mesh.node.journal import Journal
from mesh.node.revision import Revision
from mesh.node.searching import Searching
from mesh.sites.events import NOWHERE, ReachChanged
from mesh.wire.effects import Address

logger = logging.getLogger(__name__)

LOOK_SECONDS = 2.0
"""Between two looks, which take less than a thousandth of that."""
_MEET_SECONDS = 60.0
"""Between two looks at all members where none comes or goes: they find out later whether other sites can dial them."""


class Surroundings:
    def __init__(
        self,
        identity: Path,
        known: Sequence[Address],
        membership: Membership,
        whereabouts: Whereabouts,
        searching: Searching,
        journal: Journal,
        revision: Revision,
        waiting: Callable[[], bool],
        moved: Callable[[Address], None],
        found_at: Callable[[Address], NodeId | None],
    ) -> None:
        """`identity` is the folder that keeps the addresses of others, `known` are those that were known from before;
        `waiting` tells whether jobs wait for other nodes to answer, and `moved(address)` hears of every other network;
        `found_at` knows who has answered at an address."""
        self._identity = identity
        self._known = known
        self._found_at = found_at
        self._membership = membership
        self._whereabouts = whereabouts
        self._searching = searching
        self._journal = journal
        self._revision = revision
        self._waiting = waiting
        self._moved = moved
        self._others: tuple[tuple[NodeState, Address], ...] = ()
        """All other members, those that live first."""
        self._meet_at = math.inf
        """When they are to be looked at again."""

    @property
    def address(self) -> Address:
        """Where others reach this node."""
        return self._whereabouts.address

    @property
    def alone(self) -> str:
        """What people are to know where nobody else is found; else empty."""
        return self._searching.sentence

    def notice(self, news: object) -> None:
        """Takes note that others come, go and move: to look at all of them takes long where they are thousands."""
        if isinstance(news, gossip.MemberUp | gossip.MemberDown | gossip.MemberMoved | ReachChanged):
            self._meet_at = 0.0

    async def look(self) -> None:
        """Looks around; to be done every `LOOK_SECONDS`."""
        if trio.current_time() >= self._meet_at:
            self._meet_at = trio.current_time() + _MEET_SECONDS
            await self._meet()
        if self._whereabouts.look([address for _, address in self._others] or self._known):
            self._journal.say("network", f"others reach this node at {write_endpoint(self.address)} now")
            self._moved(self.address)
        self._search()

    async def _meet(self) -> None:
        members = [one for one in self._membership.members() if one.node != self._membership.me]
        members.sort(key=lambda one: one.state in (NodeState.DEAD, NodeState.LEFT))
        self._others = tuple((one.state, one.address) for one in members)
        # From behind a router, where members say that they are leads nowhere.
        doors = [*filter(self._found_at, self._known), *(one.meta.outside for one in members)]
        doors = [door for door in dict.fromkeys(doors) if door != NOWHERE][: MAX_REMEMBERED // 2]
        addresses = [*doors, *(one.address for one in members)]
        await trio.to_thread.run_sync(remember_peers, self._identity, addresses)  # disks take their time

    def _search(self) -> None:
        before = self._searching.sentence
        if self._searching.look(self._others, self._waiting(), trio.current_time()):
            self._journal.say("alone", self._searching.sentence)
            logger.warning("%s", self._searching.sentence)
        if self._searching.sentence != before:
            self._revision.bump()
