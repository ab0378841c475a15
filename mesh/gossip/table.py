"""The member table: each known member's newest record and state, and the ring from which targets are picked.

A member is *live* if it is alive or suspect. The *ring* lists the other live members of our own site, in
the shuffled order in which they are probed. Members of other sites are known and counted, but are reached
through relays.

Most members are alive, so only the other states are stored. The records are immutable and shared. That
keeps a table of ten thousand members at a few hundred kilobytes.
"""

from __future__ import annotations

import random
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator
from enum import Flag, auto

from mesh.gossip.signatures import VerifiedRecord
from mesh.gossip.states import MemberFact, next_state
from mesh.model.status import NodeState
from mesh.wire.gossip import HANDLE_SIZE, Handle

NEIGHBOURS_PER_SIDE = 2
"""How many neighbours a node has on each side, in the circular order of handles."""

_HANDLE_SPACE = 1 << (8 * HANDLE_SIZE)
"""The number of possible handles."""


class UpdateKind(Flag):
    """The kind of a member's update that is still to be forwarded to other sites."""

    RECORD = auto()
    """It has a new record."""
    URGENT = auto()
    """It is more than a progress update: an accusation, our own record, or a record that changes the member's
    state or its relay fields."""


class MemberTable:
    def __init__(self, me: VerifiedRecord, rng: random.Random) -> None:
        self.me = me.handle
        self._rng = rng
        self._known: dict[Handle, VerifiedRecord] = {me.handle: me}
        self._states: dict[Handle, NodeState] = {}
        self._ring: list[Handle] = []
        """The other live members of our site."""
        self._probe_index = 0
        """The position in the ring of the next member to probe."""
        self._remote_sites: dict[str, dict[Handle, None]] = {}
        """The live members of every other site."""
        self._remote_count = 0
        """The total number of live members of other sites."""
        self._revisions: dict[str, int] = {}
        self.revision = 0
        """A counter that rises whenever `revision_of` does for any site."""
        self._updates: dict[Handle, UpdateKind] = {}
        self.unreachable_sites: dict[str, float] = {}
        """The unreachable sites, and since when they have been. Their members are not considered dead."""
        self._cached_neighbours: list[Handle] | None = None
        """The result of `_neighbours`, or None if it must be recomputed."""
        self.down_since: dict[Handle, float] = {}
        """When each dead or departed member went down, oldest first."""
        self.workers: dict[Handle, None] = {}
        """The other members that belong to pools."""

    def __len__(self) -> int:
        return len(self._known)

    def __iter__(self) -> Iterator[VerifiedRecord]:
        return iter(self._known.values())

    @property
    def own(self) -> VerifiedRecord:
        """Our own record."""
        return self._known[self.me]

    @property
    def live(self) -> int:
        """The number of members that are alive or suspect, including this node."""
        return self.live_in_own_site + self._remote_count

    @property
    def live_in_own_site(self) -> int:
        """The number of live members of our own site, including this node."""
        return len(self._ring) + 1

    @property
    def sites(self) -> tuple[str, ...]:
        """The sites that have live members, our own first."""
        return (self.own.site, *self._remote_sites)

    def live_in(self, site: str) -> int:
        """The number of live members of a site. Our own site includes this node."""
        return self.live_in_own_site if site == self.own.site else len(self._remote_sites.get(site, ()))

    def live_members(self, site: str) -> Iterable[Handle]:
        """The live members of a site. Our own site includes this node."""
        return (self.me, *self._ring) if site == self.own.site else self._remote_sites.get(site, ())

    def revision_of(self, site: str) -> int:
        """A revision number that rises whenever the site's relays, or their reports, may have changed."""
        return self._revisions.get(site, 0)

    def bump_revision(self, site: str) -> None:
        """Raises the site's revision number, so that its relays are elected again."""
        self._revisions[site] = self.revision = self.revision + 1

    def forget_empty_sites(self) -> None:
        """Drops the revision numbers of sites without live members. A member could name a new site in each
        record."""
        self._revisions = {site: self.revision_of(site) for site in self.sites}

    def is_reachable(self, handle: Handle) -> bool:
        """Whether a member is live, and its site is reachable."""
        return self.is_live(handle) and self._known[handle].site not in self.unreachable_sites

    def take_updates(self) -> dict[Handle, UpdateKind]:
        """Returns and clears the updates that have accumulated since the last call."""
        news, self._updates = self._updates, {}
        return news

    def _add_update(self, handle: Handle, news: UpdateKind) -> None:
        self._updates[handle] = self._updates.get(handle, UpdateKind(0)) | news

    def is_in_own_site(self, handle: Handle) -> bool:
        """Whether a member belongs to our own site."""
        return self._known[handle].site == self.own.site

    def get(self, handle: Handle) -> VerifiedRecord | None:
        return self._known.get(handle)

    def __getitem__(self, handle: Handle) -> VerifiedRecord:
        return self._known[handle]

    def state(self, handle: Handle) -> NodeState | None:
        """The member's state, or None if it is unknown."""
        return self._states.get(handle, NodeState.ALIVE) if handle in self._known else None

    def is_live(self, handle: Handle) -> bool:
        """Whether a member is alive or suspect."""
        return handle not in self.down_since and handle in self._known

    def put_own(self, known: VerifiedRecord) -> None:
        """Replaces this node's own record. If it names another site, the ring is rebuilt for that site."""
        old = self.own
        self._known[self.me] = known
        self._add_update(self.me, UpdateKind.RECORD | UpdateKind.URGENT)
        if _relay_fields(old) != _relay_fields(known):
            self.bump_revision(known.site)
        if old.site != known.site:
            self.bump_revision(old.site)
            self._rebuild_sites([member for member in self._known.values() if self.is_live(member.handle)])
            self._rng.shuffle(self._ring)

    def apply(
        self, handle: Handle, fact: MemberFact, now: float, known: VerifiedRecord | None = None
    ) -> None:
        """Moves a member to the state that follows from `fact`, and stores its newer record `known` if there
        is one.

        It also updates all that depends on the state: the ring, the members of each site, the revision
        numbers for elections, and the updates for other sites. Raises IllegalTransition.
        """
        old_state, old_record = self.state(handle), self._known.get(handle)
        new_state = next_state(old_state, fact)
        if known is not None:
            self._store_record(known)
        current = self._known[handle]
        affects_election = (
            new_state is not old_state
            or old_record is None
            or _relay_fields(old_record) != _relay_fields(current)
        )
        if fact is MemberFact.ACCUSED:
            self._add_update(handle, UpdateKind.URGENT)
        elif known is not None:
            self._add_update(
                handle, UpdateKind.RECORD | UpdateKind.URGENT if affects_election else UpdateKind.RECORD
            )
        was_live = old_state in (NodeState.ALIVE, NodeState.SUSPECT)
        is_live = new_state in (NodeState.ALIVE, NodeState.SUSPECT)
        if affects_election:
            self.bump_revision(current.site)
        # A member that has moved to another site is taken out of the old one here, and added below.
        if old_record is not None and was_live and not (is_live and old_record.site == current.site):
            self.bump_revision(old_record.site)
            self._remove_live(old_record)
            was_live = False
        if new_state is None:
            self._delete(handle)
            return
        if new_state is NodeState.ALIVE:
            self._states.pop(handle, None)
        else:
            self._states[handle] = new_state
        if is_live and not was_live:
            self.down_since.pop(handle, None)
            self._add_live(current)
        elif not is_live and new_state is not old_state:
            # Inserting it again keeps `down_since` sorted by time.
            self.down_since.pop(handle, None)
            self.down_since[handle] = now

    def _store_record(self, known: VerifiedRecord) -> None:
        self._known[known.handle] = known
        if known.pooled:
            self.workers[known.handle] = None
        else:
            self.workers.pop(known.handle, None)

    def _delete(self, handle: Handle) -> None:
        """Drops a member that is no longer in the ring or among the live members of any site."""
        del self._known[handle]
        self.workers.pop(handle, None)
        self._updates.pop(handle, None)
        self._states.pop(handle, None)
        self.down_since.pop(handle, None)

    def load(self, others: list[VerifiedRecord]) -> None:
        """Adds many live members at once, to a table that holds only this node."""
        self._known.update({known.handle: known for known in others})
        self.workers |= {known.handle: None for known in others if known.pooled and known.handle != self.me}
        self._rebuild_sites(others)
        self._rng.shuffle(self._ring)

    def _rebuild_sites(self, live: list[VerifiedRecord]) -> None:
        """Rebuilds the ring and the member lists of other sites from all live members."""
        self._ring, self._remote_sites, self._remote_count, self._cached_neighbours = [], {}, 0, None
        for known in live:
            self.bump_revision(known.site)
            if known.site != self.own.site:
                self._remote_sites.setdefault(known.site, {})[known.handle] = None
                self._remote_count += 1
            elif known.handle != self.me:
                self._ring.append(known.handle)

    def _add_live(self, known: VerifiedRecord) -> None:
        """Adds a live member to its site. In our own site it gets a random place in the ring, so that nodes
        probe a newcomer at different times."""
        if known.site != self.own.site:
            self._remote_sites.setdefault(known.site, {})[known.handle] = None
            self._remote_count += 1
            return
        self._ring.insert(self._rng.randrange(len(self._ring) + 1), known.handle)
        self._invalidate_neighbours(known.handle)

    def _remove_live(self, known: VerifiedRecord) -> None:
        """Removes a member from the ring, or from the live members of its site. A site that becomes empty is
        dropped."""
        site = self._remote_sites.get(known.site)
        if site is None:
            self._ring.remove(known.handle)
            self._invalidate_neighbours(known.handle)
            return
        del site[known.handle]
        self._remote_count -= 1
        if not site:
            del self._remote_sites[known.site]

    def next_in_ring(self) -> VerifiedRecord | None:
        """The next member to probe, or None if this node is alone in its site.

        The order is round-robin, and is shuffled after each pass. That bounds the time until a crashed
        node is first probed (SWIM, section 4.3).
        """
        if not self._ring:
            return None
        if self._probe_index >= len(self._ring):
            self._probe_index = 0
            self._rng.shuffle(self._ring)
        handle = self._ring[self._probe_index]
        self._probe_index += 1
        return self._known[handle]

    def neighbour(self, step: int) -> VerifiedRecord | None:
        """The live member of our site that is `step` places after us in the circular order of handles.

        A negative `step` counts backwards. It must not be 0, or further than `NEIGHBOURS_PER_SIDE`. Returns None
        if the site has too few members.
        """
        near = self._neighbours()
        if abs(step) > len(self._ring):
            return None
        return self._known[near[step - 1 if step > 0 else len(near) // 2 - step - 1]]

    def is_neighbour(self, handle: Handle) -> bool:
        """Whether a member is one of our neighbours. The relation is symmetric."""
        return handle in self._neighbours()

    def _neighbours(self) -> list[Handle]:
        """The `NEIGHBOURS_PER_SIDE` members after us in the circular order of handles, then as many before us.

        Each side is listed nearest first. The result is cached.
        """
        if self._cached_neighbours is None:
            order = sorted(self._ring)
            place, offsets = bisect_left(order, self.me), range(min(NEIGHBOURS_PER_SIDE, len(order)))
            after = [order[(place + offset) % len(order)] for offset in offsets]
            before = [order[(place - 1 - offset) % len(order)] for offset in offsets]
            self._cached_neighbours = [*after, *before]
        return self._cached_neighbours

    def _invalidate_neighbours(self, handle: Handle) -> None:
        """Discards the cached neighbours, if the member that has joined or left the ring is close enough to
        change them."""
        if self._cached_neighbours is None:
            return
        half = len(self._cached_neighbours) // 2
        distance = self._distance_to(handle)
        if (
            half < NEIGHBOURS_PER_SIDE
            or distance <= self._distance_to(self._cached_neighbours[half - 1])
            or distance >= self._distance_to(self._cached_neighbours[-1])
        ):
            self._cached_neighbours = None

    def _distance_to(self, handle: Handle) -> int:
        """The distance from our handle forwards to `handle`, on the circle of all handles."""
        return (int.from_bytes(handle) - int.from_bytes(self.me)) % _HANDLE_SPACE

    def random_members(self, count: int, fits: Callable[[Handle], bool]) -> list[VerifiedRecord]:
        """Picks up to `count` distinct random members of the ring for which `fits` is true.

        It tests at most 3 x `count` members, so it may return fewer although more would fit.
        """
        ring, chosen = self._ring, []
        if len(ring) <= 3 * count:
            handles = self._rng.sample(ring, len(ring))
        else:
            handles = [ring[place] for place in self._rng.sample(range(len(ring)), 3 * count)]
        for handle in handles:
            if fits(handle):
                chosen.append(self._known[handle])
                if len(chosen) == count:
                    break
        return chosen

    def count(self, state: NodeState) -> int:
        """The number of members in `state`, which must not be ALIVE."""
        return sum(member_state is state for member_state in self._states.values())

    def in_state(self, state: NodeState) -> list[Handle]:
        """The members in `state`, which must not be ALIVE, in the order in which they stopped being alive."""
        return [handle for handle, member_state in self._states.items() if member_state is state]

    def check(self) -> None:
        """Raises AssertionError if the ring, the sites or `down_since` disagree with the records and states."""
        down = {NodeState.DEAD, NodeState.LEFT}
        assert self.state(self.me) is NodeState.ALIVE, "this node is not alive in its own table"
        assert self._states.keys() <= self._known.keys(), "a state without a record"
        assert len(set(self._ring)) == len(self._ring), "a member is in the ring twice"
        live = {h for h in self._known if self._states.get(h) not in down} - {self.me}
        here = {handle for handle in live if self.is_in_own_site(handle)}
        assert set(self._ring) == here, "the ring differs from the live members of our site"
        assert self._cached_neighbours is None or set(self._cached_neighbours) <= here, (
            "a cached neighbour is not a live member of our site"
        )
        away = {handle: site for site, members in self._remote_sites.items() for handle in members}
        assert away == {handle: self._known[handle].site for handle in live - here}, (
            "the members of other sites differ from their records"
        )
        assert len(away) == self._remote_count, "the count of remote members is wrong"
        assert self.down_since.keys() == self._known.keys() - live - {self.me}, (
            "down_since differs from the dead and departed members"
        )
        for handle, known in self._known.items():
            assert known.handle == handle, "a record is stored under the wrong handle"
            assert known.claim.left == (self._states.get(handle) is NodeState.LEFT) or handle == self.me, (
                "the state LEFT disagrees with the member's record"
            )


def _relay_fields(known: VerifiedRecord) -> tuple[object, ...]:
    """The fields of a record that relay elections and routes depend on."""
    meta = known.claim.meta
    return known.claim.boot, meta.site, meta.fitness, meta.cut_off
