"""The node's eye on the world around it: this machine's network, where others are, and whether there are any.

All three change at any time: a cable, Wi-Fi, a tunnel, a lease that has run out, a machine that wakes elsewhere.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from pathlib import Path

import trio

from mesh.config.values import write_endpoint
from mesh.gossip import events as gossip
from mesh.gossip.membership import Membership
from mesh.model.status import NodeState
from mesh.net.whereabouts import Whereabouts
from mesh.node.home import remember_peers
from mesh.node.journal import Journal
from mesh.node.revision import Revision
from mesh.node.searching import Searching
from mesh.wire.effects import Address

logger = logging.getLogger(__name__)

LOOK_SECONDS = 2.0
"""Between two looks, which take less than a thousandth of that."""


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
    ) -> None:
        """`identity` is the folder that keeps the addresses of others, `known` are those that were known from before;
        `waiting` tells whether jobs wait for other nodes to answer, and `moved(address)` hears of every other network."""
        self._identity = identity
        self._known = known
        self._membership = membership
        self._whereabouts = whereabouts
        self._searching = searching
        self._journal = journal
        self._revision = revision
        self._waiting = waiting
        self._moved = moved
        self._others: tuple[tuple[NodeState, Address], ...] = ()
        """All other members, those that live first."""
        self._stale = False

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
        self._stale = self._stale or isinstance(
            news, gossip.MemberUp | gossip.MemberDown | gossip.MemberMoved
        )

    async def look(self) -> None:
        """Looks around; to be done every `LOOK_SECONDS`."""
        if self._stale:
            self._stale = False
            await self._meet()
        if self._whereabouts.look([address for _, address in self._others] or self._known):
            self._journal.say("network", f"others reach this node at {write_endpoint(self.address)} now")
            self._moved(self.address)
        self._search()

    async def _meet(self) -> None:
        members = (one for one in self._membership.members() if one.node != self._membership.me)
        gone = (NodeState.DEAD, NodeState.LEFT)
        others = sorted(((one.state, one.address) for one in members), key=lambda other: other[0] in gone)
        self._others = tuple(others)
        addresses = [address for _, address in others]
        await trio.to_thread.run_sync(remember_peers, self._identity, addresses)  # disks take their time

    def _search(self) -> None:
        before = self._searching.sentence
        if self._searching.look(self._others, self._waiting(), trio.current_time()):
            self._journal.say("alone", self._searching.sentence)
            logger.warning("%s", self._searching.sentence)
        if self._searching.sentence != before:
            self._revision.bump()
