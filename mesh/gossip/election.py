"""Elects the relays of each group. Every node computes the result from its own member table.

There are no votes and no terms. All nodes apply the same rule to the fitness that members publish, so they
agree as soon as their tables do. A group has two active relays and one reserve, if it has that many
candidates. The candidates of a site are its nodes. Those of a higher group are the active relays of its
child groups.

A current relay advertises a fitness bonus (`mesh/sites/fitness.py`), so only a clearly fitter node
replaces it. When a relay dies, the reserve takes its place and the other relay stays.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from heapq import nsmallest
from itertools import pairwise

from mesh.gossip.signatures import VerifiedRecord
from mesh.gossip.table import MemberTable
from mesh.lazy.dataclasses import dataclass
from mesh.model.sites import NEVER, groups_of, site_group
from mesh.model.status import NodeState
from mesh.wire.gossip import Handle

ACTIVE_RELAYS = 2
"""The number of active relays of a group."""


@dataclass(frozen=True, slots=True)
class ElectedRelays:
    """The relays of one group, the fittest first."""

    active: tuple[Handle, ...] = ()
    reserve: tuple[Handle, ...] = ()
    """Takes over if an active relay fails."""


def elect(candidates: Iterable[VerifiedRecord]) -> ElectedRelays:
    """Picks the fittest candidates as relays. The lower handle wins a tie.

    Nodes that decline to be relays are picked only if all do, because a group without relays would be cut
    off.
    """
    candidates = list(candidates)
    willing = [member for member in candidates if member.claim.meta.fitness != NEVER] or candidates
    fittest = nsmallest(
        ACTIVE_RELAYS + 1, willing, key=lambda member: (-member.claim.meta.fitness, member.handle)
    )
    handles = tuple(member.handle for member in fittest)
    return ElectedRelays(handles[:ACTIVE_RELAYS], handles[ACTIVE_RELAYS:])


@dataclass(frozen=True, slots=True)
class _SiteResult:
    """The cached election result of one site."""

    revision: int
    """The site's change counter in the member table when this was computed."""
    elected: ElectedRelays
    fingerprint: tuple[object, ...]
    """Whether the site is unreachable, and the handle, boot number, fitness and unreachable groups of
    each relay."""


class Elections:
    """The relays of every group. They are computed on demand, and cached until the member table changes."""

    def __init__(self, table: MemberTable, is_flapping: Callable[[Handle], bool]) -> None:
        self._table = table
        self._is_flapping = is_flapping
        self._table_revision = -1
        self._revision = 0
        self._sites: dict[str, _SiteResult] = {}
        self._children: dict[str, tuple[str, ...]] = {}
        self._relays_of: dict[str, ElectedRelays] = {}

    @property
    def revision(self) -> int:
        """A counter that rises when a site's relays, their reports or its reachability change."""
        self._refresh()
        return self._revision

    def relays(self, group: str) -> ElectedRelays:
        """The relays of a group, or none if it has no live member.

        A group above the sites elects them from the active relays of its children, and prefers those of
        reachable sites.
        """
        self._refresh()
        elected = self._relays_of.get(group)
        if elected is None:
            candidates = [
                self._table[relay] for child in self.children(group) for relay in self.relays(child).active
            ]
            elected = elect(
                [member for member in candidates if member.site not in self._table.unreachable_sites]
                or candidates
            )
            self._relays_of[group] = elected
        return elected

    def children(self, group: str) -> tuple[str, ...]:
        """The child groups of `group` that have live members, sorted by name."""
        self._refresh()
        return self._children.get(group, ())

    def relayed_groups(self) -> tuple[str, ...]:
        """The groups for which this node is an active relay, the lowest first."""
        held: list[str] = []
        for group in groups_of(self._table.own.site):
            if self._table.me not in self.relays(group).active:
                break
            held.append(group)
        return tuple(held)

    def _refresh(self) -> None:
        """Brings the cached results up to date with the member table.

        The group tree and the relays of higher groups are reset only if some site's result has changed.
        That is rare, because most members are not relays.
        """
        if self._table_revision == self._table.revision:
            return
        self._table_revision = self._table.revision
        before, self._sites = self._sites, {site: self._elect_site(site) for site in self._table.sites}
        if [*before] == [*self._sites] and all(
            before[site].fingerprint == result.fingerprint for site, result in self._sites.items()
        ):
            return
        self._revision += 1
        children_of: dict[str, set[str]] = {}
        for site in self._sites:
            for child, parent in pairwise(groups_of(site)):
                children_of.setdefault(parent, set()).add(child)
        self._children = {group: tuple(sorted(children)) for group, children in children_of.items()}
        self._relays_of = {site_group(site): result.elected for site, result in self._sites.items()}

    def _elect_site(self, site: str) -> _SiteResult:
        """Elects the relays of one site, or returns the cached result if the site has not changed."""
        revision, cached = self._table.revision_of(site), self._sites.get(site)
        if cached is not None and cached.revision == revision:
            return cached
        elected = elect(self._candidates(site))
        relays = [self._table[relay] for relay in (*elected.active, *elected.reserve)]
        fingerprint = [
            (relay.handle, relay.claim.boot, relay.claim.meta.fitness, relay.claim.meta.cut_off)
            for relay in relays
        ]
        return _SiteResult(revision, elected, (site in self._table.unreachable_sites, *fingerprint))

    def _candidates(self, site: str) -> list[VerifiedRecord]:
        """The site's healthy members, or all its live members if none is healthy.

        A relay that becomes suspect is thus replaced at once, which costs little. It is a candidate again
        as soon as it refutes the accusation.
        """
        live = [self._table[handle] for handle in self._table.live_members(site)]
        return [member for member in live if self._is_healthy(member.handle)] or live

    def _is_healthy(self, handle: Handle) -> bool:
        """Whether a member is neither suspect nor quarantined for suspicions of its current boot."""
        return self._table.state(handle) is NodeState.ALIVE and not self._is_flapping(handle)

    def check(self) -> None:
        """Raises AssertionError if one of our own groups lacks active relays."""
        for group in groups_of(self._table.own.site):
            elected = self.relays(group)
            assert elected.active, "one of our groups has no active relay"
            assert len(elected.active) == ACTIVE_RELAYS or not elected.reserve, (
                "a group has a reserve, but too few active relays"
            )
