"""Takes in what nodes say of themselves, forgets those long gone, and shows members to the outside.

The only place where a newer record replaces an older one, and so where members come, change, come back,
are reborn or leave.
"""

from __future__ import annotations

from mesh.gossip.claims import Keys, Known, Opener, accusation_holds, node_of, sign_accusation
from mesh.gossip.config import GossipConfig
from mesh.gossip.events import (
    DownReason,
    IdentityClash,
    Member,
    MemberChanged,
    MemberCleared,
    MemberDown,
    MemberMoved,
    MemberReleased,
    MemberUp,
)
from mesh.gossip.outbox import Outbox
from mesh.gossip.probing import Prober
from mesh.gossip.publishing import Publisher
from mesh.gossip.states import Fact
from mesh.gossip.suspicions import Suspicions
from mesh.gossip.syncing import Syncer
from mesh.gossip.table import Table
from mesh.model.ids import Boot, NodeId
from mesh.model.status import NodeState
from mesh.wire.effects import Address
from mesh.wire.gossip import Accusation, Handle, Record, handle_of

_REMEMBER_FORGOTTEN = 120.0
"""Seconds. After that whoever still takes them for alive, such as a site that was cut off when they died, is believed: they are
then probed, and found dead, once more."""
_MAX_CLASHES = 256


class Registrar:
    def __init__(
        self,
        config: GossipConfig,
        keys: Keys,
        open_record: Opener,
        publisher: Publisher,
        table: Table,
        outbox: Outbox,
        suspicions: Suspicions,
        prober: Prober,
        syncer: Syncer,
    ) -> None:
        self._config = config
        self._keys = keys
        self._open = open_record
        self._publisher = publisher
        self._table = table
        self._outbox = outbox
        self._suspicions = suspicions
        self._prober = prober
        self._syncer = syncer
        self._seen: dict[Handle, float] = {}
        self._clashes: set[tuple[Boot, Address]] = set()
        self._forgotten: dict[Handle, tuple[float, tuple[Boot, int]]] = {}
        """Whom we forgot lately, when, and the newest that we knew. Others get round to it some seconds later, and would
        bring them back to life."""

    def learn(self, record: Record, now: float, *, rumour: bool = True) -> None:
        """Takes in a record, and rumours it if it was news. False and outdated ones change nothing."""
        known = self._open_if_new(record)
        if known is None or not self._table.own.sees(known):
            return
        handle, old = known.handle, self._table.get(known.handle)
        if handle == self._table.me:
            self._myself(known, now)
            return
        if old is not None and (old.node != known.node or known.version <= old.version):
            return
        if old is None and len(self._table) >= self._config.max_members:
            return
        if handle in self._forgotten and known.version <= self._forgotten[handle][1]:
            return
        if old is None and known.pooled and known.claim.left:
            self._forgotten[handle] = (now, known.version)  # or new workers would pass it on for ever
            return
        self._forgotten.pop(handle, None)
        state, was_alone = self._table.state(handle), self._table.live_here == 1
        self._suspicions.dismiss(handle)
        if old is not None and old.claim.boot != known.claim.boot:
            self._prober.abandon(handle)  # of a life that will not answer
            self._suspicions.quarantine.reborn(handle)
        fact = Fact.GOODBYE if known.claim.left else Fact.NEWER_CLAIM
        self._table.apply(handle, fact, now, known)
        self._syncer.changed()
        self._seen[handle] = now
        author_is_here = self._table.is_live(handle) and self._table.is_here(handle)
        if rumour and self._table.live_here > 1 + author_is_here:  # else no third would hear it
            self._outbox.rumour(record, now)
        if was_alone and self._table.live_here > 1:  # so far only other sites may know of us
            self._outbox.rumour(self._table.own.record, now)
        self._tell_change(state, old, known)

    def _open_if_new(self, record: Record) -> Known | None:
        """The record opened; None where it is false, or known already, which spares checking its signature."""
        old = self._table.get(handle_of(node_of(record.public_key)))
        return None if old is not None and old.record == record else self._open(record)

    def _myself(self, known: Known, now: float) -> None:
        """Somebody told us what we said. If we did not say it, somebody else has our key, and is told so: nobody but us could
        sign an accusation of that life in our own name."""
        if known.version <= self._publisher.version:
            return
        self._clash(known.claim.boot, known.claim.address)
        protest = sign_accusation(known, self._table.me, self._keys)
        self._outbox.datagram(known.claim.address, [protest], now)

    def disowned(self, accusation: Accusation, source: Address) -> None:
        """Somebody accuses us in our own name."""
        me = self._table.own
        if accusation.boot == me.claim.boot and accusation_holds(accusation, me, self._keys):
            self._clash(me.claim.boot, source)

    def _clash(self, boot: Boot, where: Address) -> None:
        if (boot, where) not in self._clashes and len(self._clashes) < _MAX_CLASHES:
            self._clashes.add((boot, where))
            self._outbox.notify(IdentityClash(where))

    def _tell_change(self, state: NodeState | None, old: Known | None, known: Known) -> None:
        notify, node, boot = self._outbox.notify, known.node, known.claim.boot
        was_live = state in (NodeState.ALIVE, NodeState.SUSPECT)
        if known.claim.left:
            if was_live and old is not None:
                notify(MemberDown(node, old.claim.boot, DownReason.LEFT))
            self._suspicions.quarantine.forget(known.handle)
            return
        if old is not None and old.claim.boot != boot and was_live:
            notify(MemberDown(node, old.claim.boot, DownReason.REPLACED))
            was_live = False
        if not was_live:
            notify(MemberUp(node, boot))
            return
        if state is NodeState.SUSPECT and known.handle not in self._suspicions.quarantine:
            notify(MemberCleared(node))
        if old is not None and old.claim.address != known.claim.address:
            notify(MemberMoved(node))
        if old is not None and _appearance(old) != _appearance(known):
            notify(MemberChanged(node))

    def sign_of_life(self, handle: Handle, now: float) -> None:
        if self._table.get(handle) is not None:
            self._seen[handle] = now

    def tidy(self, now: float) -> None:
        """Releases the calm from quarantine, and forgets those who went long ago."""
        for handle in self._suspicions.quarantine.calm(now):
            known = self._table.get(handle)
            if known is not None and self._table.is_live(handle):
                self._table.turn(known.site)
                self._outbox.notify(MemberReleased(known.node))
        for handle, since in list(self._table.down_since.items()):
            left = self._table.state(handle) is NodeState.LEFT
            if now - since > (self._config.reap_left if left else self._config.reap_dead):
                self._forget(handle, Fact.FORGOTTEN, now)
        for site, since in list(self._table.out_of_reach.items()):
            if now - since > self._config.reap_lost(self._table.live_in(site)):
                self._forget_site(site, now)
        self.tidy_workers(now)
        self._table.forget_empty_sites()
        for handle, (at, _) in list(self._forgotten.items()):
            if now - at > _REMEMBER_FORGOTTEN:
                del self._forgotten[handle]

    def tidy_workers(self, now: float) -> None:
        """Forget the pool workers that are gone, and those whose certificate or pool has ended."""
        table, limit = self._table, now - self._config.reap_pooled
        for site, since in list(table.out_of_reach.items()):
            if (
                since < limit
                and table.live_in(site)
                and all(one in table.workers for one in table.inhabitants(site))
            ):
                self._forget_site(site, now)
        for known in [table[handle] for handle in table.workers]:
            is_gone = table.down_since.get(known.handle, now) < limit
            if is_gone or not self._keys.vouches(known.record.public_key, known.record.warrant):
                self.remove(known.node, now)
                self._outbox.drop_record(known.record)

    def _forget_site(self, site: str, now: float) -> None:
        """It has been out of reach for so long that nobody there is expected back."""
        for handle in tuple(self._table.inhabitants(site)):
            known = self._table[handle]
            self._outbox.notify(MemberDown(known.node, known.claim.boot, DownReason.LOST))
            self._forget(handle, Fact.FORGOTTEN, now)
        del self._table.out_of_reach[site]

    def remove(self, node: NodeId, now: float) -> None:
        """It is out of the mesh: as if it had never been there."""
        handle = handle_of(node)
        known = self._table.get(handle)
        if known is None or handle == self._table.me:
            return
        if self._table.is_live(handle):
            self._outbox.notify(MemberDown(node, known.claim.boot, DownReason.REMOVED))
        self._suspicions.quarantine.forget(handle)
        self._forget(handle, Fact.REMOVED, now)

    def _forget(self, handle: Handle, why: Fact, now: float) -> None:
        self._forgotten[handle] = (now, self._table[handle].version)
        self._suspicions.dismiss(handle)
        self._prober.forget(handle)
        self._seen.pop(handle, None)
        self._table.apply(handle, why, now)
        self._syncer.changed()

    def member(self, known: Known, now: float) -> Member:
        """A member as others are shown it."""
        claim, handle = known.claim, known.handle
        seen = now if handle == self._table.me else self._seen.get(handle)
        return Member(
            known.node,
            claim.name,
            claim.address,
            claim.boot,
            claim.incarnation,
            self._table.state(handle) or NodeState.ALIVE,
            handle in self._suspicions.quarantine,
            claim.meta,
            self._prober.rtt(handle),
            None if seen is None else now - seen,
            known.record.warrant,
            known.site in self._table.out_of_reach,
            known.record.public_key,
        )

    def check(self) -> None:
        assert all(self._table.get(handle) is not None for handle in self._seen), "signs of life of nobody"


def _appearance(known: Known) -> tuple[object, ...]:
    """What others may care about, beyond the incarnation."""
    return known.claim.name, known.claim.address, known.claim.meta
