"""Push-pull anti-entropy: two nodes reconcile their member tables over TLS.

Unlike memberlist, it does not send whole tables. The initiator sends a digest of 12 bytes per member, and
only the records that differ follow, in both directions. A mesh that starts cold therefore sends each
record to each node about once, and the periodic exchange in a stable mesh costs little.
"""

from __future__ import annotations

import random
import zlib
from collections.abc import Collection

from mesh.gossip.config import GossipConfig
from mesh.gossip.events import GossipTimerKind
from mesh.gossip.formulas import sync_interval
from mesh.gossip.outbox import Outbox
from mesh.gossip.routes import Routes
from mesh.gossip.signatures import VerifiedRecord
from mesh.gossip.suspicions import Suspicions
from mesh.gossip.table import MemberTable
from mesh.model.ids import NodeId
from mesh.model.status import NodeState
from mesh.wire.gossip import (
    ENTRY_SIZE,
    SYNC_ACCUSATIONS,
    SYNC_RECORDS,
    Sync,
    SyncRecords,
    SyncWanted,
    handle_of,
)

_HANDLE_PREFIX = 8
"""How many bytes of the member's handle a digest entry starts with."""
_REMOTE_SHARE = 0.25
"""The share of a relay's push-pulls that go to another group. They only repair what bulletins missed.
They are expensive in a busy mesh, where most members have published a new record since the last one."""


def entries_of(digest: bytes) -> set[bytes]:
    """Splits a digest into its entries. An incomplete entry at the end is ignored."""
    whole = len(digest) - len(digest) % ENTRY_SIZE
    return {digest[at : at + ENTRY_SIZE] for at in range(0, whole, ENTRY_SIZE)}


class PushPull:
    """Schedules push-pulls, builds digests, and sends records. `PushPullReceiver` handles the records that arrive."""

    def __init__(
        self,
        config: GossipConfig,
        table: MemberTable,
        outbox: Outbox,
        suspicions: Suspicions,
        routes: Routes,
        rng: random.Random,
    ) -> None:
        self._config = config
        self._table = table
        self._outbox = outbox
        self._suspicions = suspicions
        self._routes = routes
        self._rng = rng
        self._digest: bytes | None = None
        self._next_at = float("inf")
        self._eager_interval = float("inf")
        """The shortened interval between push-pulls, which applies after one has brought new members."""
        self.has_synced = False
        """Whether this node has opened a push-pull. Until then it knows only the members that rumours
        happened to name, and may wrongly take itself for a relay."""

    def invalidate_digest(self) -> None:
        """Discards the cached digest, because the member table has changed."""
        self._digest = None

    def open_with(self, node: NodeId) -> None:
        """Opens a push-pull by sending `node` our record and digest. A member of another site gets the coarse
        digest, which ignores progress updates."""
        self.has_synced = True
        partner = self._table.get(handle_of(node))
        if partner is None or partner.site == self._table.own.site:
            self._outbox.send(node, Sync(self._table.own.record, self._digest_for(node)))
        else:
            self._outbox.send(
                node,
                Sync(
                    self._table.own.record,
                    b"".join(self._entries_for(node, self._coarse_entries())),
                    across=True,
                ),
            )

    def start(self, now: float) -> None:
        """Schedules the first push-pull at a random time within the regular interval."""
        regular = sync_interval(self._config.sync_interval, self._table.live)
        self._next_at = now + regular * self._rng.random()
        self._outbox.set_timer(GossipTimerKind.SYNC, self._next_at)

    def tick(self, now: float) -> None:
        """Opens a push-pull with a random partner, and schedules the next. A shortened interval doubles each
        time, until it is back at the regular one."""
        for partner in self._draw_partner():
            self.open_with(partner.node)
        regular = sync_interval(self._config.sync_interval, self._table.live)
        interval = min(regular, self._eager_interval)
        self._eager_interval = min(regular, 2 * self._eager_interval)
        self._next_at = now + interval * self._rng.uniform(0.75, 1.25)
        self._outbox.set_timer(GossipTimerKind.SYNC, self._next_at)

    def _draw_partner(self) -> list[VerifiedRecord]:
        """Picks at most one partner: a random alive member of our site.

        A relay sometimes picks a relay of a linked group instead, and always does if it is alone in its
        site.
        """
        remote_relays = self._routes.sync_partners()
        if remote_relays and (self._table.live_in_own_site == 1 or self._rng.random() < _REMOTE_SHARE):
            return [self._table[self._rng.choice(remote_relays)]]
        return self._table.random_members(1, lambda handle: self._table.state(handle) is NodeState.ALIVE)

    def sync_soon(self, now: float) -> None:
        """Brings the next push-pull forward, because this node may be missing members. The interval then
        backs off to the regular one.

        It never delays one that is already scheduled, or the many push-pulls of a starting mesh would keep
        postponing each other.
        """
        self._eager_interval = self._config.eager_interval
        at = now + self._eager_interval * self._rng.uniform(0.5, 1.5)
        if at < self._next_at:
            self._next_at = at
            self._outbox.set_timer(GossipTimerKind.SYNC, at)

    def answer_digest(self, sender: NodeId, sync: Sync) -> None:
        """Answers a digest. It sends the records whose entries the digest lacks, and asks for the entries
        that ours lacks."""
        theirs, mine = entries_of(sync.digest), self._coarse_entries() if sync.across else self._entries()
        mine = self._entries_for(sender, mine, theirs)
        self._send_records(sender, [known for entry, known in mine.items() if entry not in theirs])
        wanted = b"".join(sorted(theirs - mine.keys()))
        if wanted:
            self._outbox.send(sender, SyncWanted(wanted))

    def send_wanted(self, sender: NodeId, wanted: SyncWanted) -> None:
        """Sends the records that the peer has asked for."""
        handles = {entry[:_HANDLE_PREFIX] for entry in entries_of(wanted.entries)}
        self._send_records(
            sender, [known for known in self._table if known.handle[:_HANDLE_PREFIX] in handles]
        )

    def _send_records(self, to: NodeId, members: list[VerifiedRecord]) -> None:
        """Sends the records of `members` in batches, each with the accusations of its members.

        The first batch also carries the accusations of all current suspects. If there are suspects, it is
        sent even without any records.
        """
        suspects = self._table.in_state(NodeState.SUSPECT)
        for start in range(0, max(len(members), len(suspects) and 1), SYNC_RECORDS):
            batch = members[start : start + SYNC_RECORDS]
            accused = dict.fromkeys([*suspects, *(known.handle for known in batch)])
            accusations = [
                accusation for handle in accused for accusation in self._suspicions.accusations_of(handle)
            ]
            records = tuple(known.record for known in batch)
            self._outbox.send(to, SyncRecords(records, tuple(accusations[:SYNC_ACCUSATIONS])))
            suspects = []

    def _entries_for(
        self, node: NodeId, entries: dict[bytes, VerifiedRecord], theirs: Collection[bytes] = ()
    ) -> dict[bytes, VerifiedRecord]:
        """Filters `entries` down to those that are compared with `node`.

        Members that are hidden from `node` are left out (see `VerifiedRecord.is_visible_to`). So is a pool's
        worker that is down or unreachable, unless the peer's digest `theirs` lists it. Otherwise each new worker would
        learn of it, and bring it back after the others have forgotten it.
        """
        table = self._table
        if not table.workers:
            return entries
        partner, listed = table.get(handle_of(node)), {entry[:_HANDLE_PREFIX] for entry in theirs}
        return {
            entry: known
            for entry, known in entries.items()
            if (partner is None or partner.is_visible_to(known))
            and (not known.pooled or table.is_reachable(known.handle) or entry[:_HANDLE_PREFIX] in listed)
        }

    def _digest_for(self, node: NodeId) -> bytes:
        return b"".join(self._entries_for(node, self._entries())) if self._table.workers else self.digest()

    def digest(self) -> bytes:
        if self._digest is None:
            self._digest = b"".join(self._entries())
        return self._digest

    def _coarse_entries(self) -> dict[bytes, VerifiedRecord]:
        """The members by their coarse digest entry, which is used between sites.

        The checksum covers only the boot number, state, site and relay fields, so a progress update makes
        no difference.
        """
        entries: dict[bytes, VerifiedRecord] = {}
        for known in self._table:
            meta, state = known.claim.meta, self._table.state(known.handle) or NodeState.ALIVE
            parts = (known.claim.boot, meta.fitness, meta.site, meta.cut_off, state.value)
            entries[known.handle[:_HANDLE_PREFIX] + zlib.crc32(repr(parts).encode()).to_bytes(4, "big")] = (
                known
            )
        return entries

    def _entries(self) -> dict[bytes, VerifiedRecord]:
        """The members by their digest entry.

        A dead member gets a different checksum. If only one side considers it dead, the entries then
        differ, and the accusations are exchanged.
        """
        entries = {known.digest_entry: known for known in self._table}
        for handle in self._table.in_state(NodeState.DEAD):
            known = self._table[handle]
            del entries[known.digest_entry]
            entries[known.digest_entry[:8] + zlib.crc32(b"dead" + known.digest_entry).to_bytes(4, "big")] = (
                known
            )
        return entries
