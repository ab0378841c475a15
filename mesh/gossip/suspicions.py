"""Validates and counts accusations, and decides when a suspect is dead.

It takes a quorum of accusers to declare a member dead. Each accusation is signed by its accuser, and names
a boot number and an incarnation. Each node runs its own timer over the accusations that it has, so there
is no "dead" message that could be forged.
"""

from __future__ import annotations

from enum import Enum

from mesh.gossip.config import GossipConfig, LinkTiming
from mesh.gossip.election import Elections
from mesh.gossip.events import GossipTimerKind
from mesh.gossip.formulas import quorum_of, suspicion_bounds, wanted_confirmations
from mesh.gossip.outbox import Outbox
from mesh.gossip.quarantine import Quarantine
from mesh.gossip.signatures import Keys, VerifiedRecord, sign_accusation, verify_accusation
from mesh.gossip.states import MemberFact
from mesh.gossip.suspicion import Suspicion
from mesh.gossip.table import MemberTable
from mesh.gossip.timers import Timers
from mesh.model.status import NodeState
from mesh.wire.gossip import Accusation, Handle


class SuspicionOutcome(Enum):
    """How an accusation or a timeout has changed a member's suspicion."""

    NOTHING = "nothing"
    SUSPECTED = "suspected"
    CONFIRMED = "confirmed"
    """A member that was already suspect has one more accuser."""
    DECLARED_DEAD = "declared dead"
    CLEARED = "cleared"


class Suspicions:
    def __init__(
        self,
        config: GossipConfig,
        table: MemberTable,
        timers: Timers,
        outbox: Outbox,
        keys: Keys,
        quarantine: Quarantine,
        elections: Elections,
    ) -> None:
        self._config = config
        self._table = table
        self._timers = timers
        self._outbox = outbox
        self._keys = keys
        self.quarantine = quarantine
        self._elections = elections
        self._by_member: dict[Handle, Suspicion] = {}
        """The suspicion of each suspect. It is kept after a death, as the evidence. It is also kept after a
        timeout without a quorum, so that the same accuser cannot start it again."""

    def accuse(self, target: VerifiedRecord, now: float) -> SuspicionOutcome:
        """Signs and counts this node's own accusation of `target`, unless it has already accused that
        incarnation."""
        suspicion = self._current_suspicion(target)
        if suspicion is not None and self._table.me in suspicion.accusations:
            return SuspicionOutcome.NOTHING
        return self._add_accusation(target, sign_accusation(target, self._table.me, self._keys), now)

    def on_accusation(self, accusation: Accusation, now: float) -> SuspicionOutcome:
        """Counts a received accusation, if it is valid and new.

        It must name the target's current incarnation. The accuser must be another live member of the
        target's site, must not be quarantined, and must be allowed to accuse it. Accusations within an
        unreachable site are ignored. The signature is checked last, because that costs the most.
        """
        target, accuser = self._table.get(accusation.target), self._table.get(accusation.accuser)
        if target is None or accuser is None or accuser is target or target.handle == self._table.me:
            return SuspicionOutcome.NOTHING
        if (accusation.boot, accusation.incarnation) != target.version:
            return SuspicionOutcome.NOTHING
        suspicion = self._current_suspicion(target)
        if suspicion is not None and accusation.accuser in suspicion.accusations:
            return SuspicionOutcome.NOTHING
        if accuser.handle in self.quarantine or not self._table.is_live(accuser.handle):
            return SuspicionOutcome.NOTHING
        if accuser.site != target.site or target.site in self._table.unreachable_sites:
            return SuspicionOutcome.NOTHING
        if not self._may_accuse(accuser, target):
            return SuspicionOutcome.NOTHING
        if not verify_accusation(accusation, accuser, self._keys):
            return SuspicionOutcome.NOTHING
        return self._add_accusation(target, accusation, now)

    def _may_accuse(self, accuser: VerifiedRecord, target: VerifiedRecord) -> bool:
        """Whether accusations of `target` by `accuser` count here.

        A pool can certify any number of workers, so a permanent member ignores their accusations of
        permanent members.
        """
        return accuser.is_visible_to(target) and (
            not accuser.pooled or target.pooled or self._table.own.pooled
        )

    def _voters(self, target: Handle) -> list[Handle]:
        """The other live members of the target's site whose accusations of it would count."""
        table, accused = self._table, self._table[target]
        return [
            handle
            for handle in table.live_members(accused.site)
            if handle != target and self._may_accuse(table[handle], accused)
        ]

    def _add_accusation(self, target: VerifiedRecord, accusation: Accusation, now: float) -> SuspicionOutcome:
        """Adds a valid accusation to the target's suspicion, spreads it as a rumour, and updates the
        suspicion timer.

        An alive target becomes suspect. An accusation of a dead one is still stored and spread, but sets
        no timer.
        """
        state = self._table.state(target.handle)
        if state is NodeState.LEFT:
            return SuspicionOutcome.NOTHING
        suspicion = self._current_suspicion(target) or self._start_suspicion(target, now)
        # A suspicion that timed out without a quorum starts again from now.
        if state is NodeState.ALIVE:
            suspicion.start = now
        if not suspicion.add(accusation, self._config.quorum):
            return SuspicionOutcome.NOTHING
        self._table.apply(target.handle, MemberFact.ACCUSED, now)
        self._outbox.queue_rumour(accusation, now)
        if state is NodeState.DEAD:
            return SuspicionOutcome.NOTHING
        self._outbox.set_timer(
            GossipTimerKind.SUSPICION, max(now, self._deadline(target, suspicion)), target.handle
        )
        return SuspicionOutcome.SUSPECTED if state is NodeState.ALIVE else SuspicionOutcome.CONFIRMED

    def _start_suspicion(self, target: VerifiedRecord, now: float) -> Suspicion:
        """Creates the suspicion of `target`, with timeouts that depend on the size of its site and on whether
        that is ours."""
        link = self._timing_for(target.handle)
        min_timeout, max_timeout = suspicion_bounds(
            link.suspicion_mult,
            self._table.live_in(target.site),
            link.period,
            self._config.suspicion_max_mult,
        )
        # The target's own site waits for confirmations. Here we only wait for a refutation in transit.
        if not self._table.is_in_own_site(target.handle):
            max_timeout = min_timeout
        wanted = wanted_confirmations(self._config.confirmations, self._electorate(target.handle))
        suspicion = Suspicion(target.version, now, min_timeout, max_timeout, wanted)
        self._by_member[target.handle] = suspicion
        return suspicion

    def _timing_for(self, to: Handle) -> LinkTiming:
        return self._config.for_link(self._table.own.site, self._table[to].site)

    def _deadline(self, target: VerifiedRecord, suspicion: Suspicion) -> float:
        """When the suspicion times out. A quarantined member always gets the maximum timeout."""
        if target.handle in self.quarantine:
            return max(suspicion.start + suspicion.max_timeout, suspicion.not_before)
        return suspicion.deadline

    def _electorate(self, target: Handle) -> int:
        """How many members could accuse `target`: the others in its site that are alive and not suspect
        themselves."""
        if self._table.workers:
            return sum(self._table.state(voter) is NodeState.ALIVE for voter in self._voters(target))
        # Without pool workers every member may accuse, so counting is enough.
        site = self._table[target].site
        suspects = sum(
            self._table[suspect].site == site for suspect in self._table.in_state(NodeState.SUSPECT)
        )
        alive = self._table.live_in(site) - suspects
        return alive - (self._table.state(target) is NodeState.ALIVE)

    def quorum(self, target: Handle) -> int:
        """How many accusers it takes to declare `target` dead.

        One is enough for a pool's worker, because the other voters may have ended with it.
        """
        return (
            1 if target in self._table.workers else quorum_of(self._config.quorum, self._electorate(target))
        )

    def is_sole_accuser(self, target: Handle) -> bool:
        """Whether our own accusation alone would make `target` dead, and only because all other voters are
        suspect too."""
        if target in self._table.workers:
            return False
        alone = self._by_member[target].accusations.keys() == {self._table.me} and self.quorum(target) == 1
        return alone and quorum_of(self._config.quorum, len(self._voters(target))) > 1

    def on_timeout(self, handle: Handle, now: float) -> SuspicionOutcome:
        """Decides a suspicion whose timer has fired.

        With a quorum of accusers the member is declared dead, after one appeal for a missed refutation.
        Without a quorum it is cleared, unless this node is an accuser itself and so keeps waiting for
        confirmations.
        """
        target, suspicion = self._table[handle], self._by_member[handle]
        # The deadline can move after the timer is set, for example if the member is quarantined.
        if now < (deadline := self._deadline(target, suspicion)):
            self._outbox.set_timer(GossipTimerKind.SUSPICION, deadline, handle)
            return SuspicionOutcome.NOTHING
        if len(suspicion.accusations) >= self.quorum(handle):
            if self._config.appeal and not suspicion.appealed:
                self._appeal(target, suspicion, now)
                return SuspicionOutcome.NOTHING
            self._table.apply(handle, MemberFact.DECLARED_DEAD, now)
            return SuspicionOutcome.DECLARED_DEAD
        if self._table.me in suspicion.accusations:
            self._outbox.set_timer(GossipTimerKind.SUSPICION, now + suspicion.min_timeout, handle)
            return SuspicionOutcome.NOTHING
        self._table.apply(handle, MemberFact.CLEARED, now)
        return SuspicionOutcome.CLEARED

    def _appeal(self, target: VerifiedRecord, suspicion: Suspicion, now: float) -> None:
        """Asks for a refutation one last time before `target` is declared dead, and extends the timer for the
        answer.

        One accusation is sent to the suspect and to a few members of our site. A node that knows a newer
        record answers with it (see `refuting_record`), so a lost rumour does not cause a false death.

        A suspect at another site is asked over TLS, and normally only by our relays. Any node asks it if
        fewer accusers than the usual quorum suffice, because a single accuser may not have told it.
        """
        suspicion.appealed = True
        suspicion.not_before = now + self._timing_for(target.handle).timeout
        self._outbox.set_timer(GossipTimerKind.SUSPICION, suspicion.not_before, target.handle)
        recipients = self._table.random_members(self._config.fanout, lambda handle: handle != target.handle)
        accusation = next(iter(suspicion.accusations.values()))
        if self._table.is_in_own_site(target.handle):
            recipients.insert(0, target)
        elif self._elections.relayed_groups() or len(suspicion.accusations) < self._config.quorum:
            self._outbox.send(target.node, accusation)
        for recipient in recipients:
            self._outbox.send_datagram(self._outbox.address_of(recipient), [accusation], now)

    def refuting_record(self, accusation: Accusation) -> VerifiedRecord | None:
        """The target's record, if it is newer than the accused incarnation and so refutes the accusation."""
        target = self._table.get(accusation.target)
        if target is None or (accusation.boot, accusation.incarnation) >= target.version:
            return None
        return target

    def postpone(self, handle: Handle, now: float) -> None:
        """Lets a suspicion run for at least two more probe periods, because this node may have missed a
        refutation."""
        link, suspicion = self._timing_for(handle), self._by_member[handle]
        suspicion.not_before = now + 2 * link.period
        self._outbox.set_timer(
            GossipTimerKind.SUSPICION,
            max(suspicion.not_before, self._deadline(self._table[handle], suspicion)),
            handle,
        )

    def dismiss(self, handle: Handle) -> None:
        """Drops a member's suspicion, stops its timer, and stops spreading its accusations."""
        suspicion = self._by_member.pop(handle, None)
        if suspicion is not None:
            self._timers.stop(GossipTimerKind.SUSPICION, handle)
            for accusation in suspicion.accusations.values():
                self._outbox.drop_accusation(accusation)

    def update_quarantine(self, handle: Handle, now: float) -> bool:
        """Reports a suspicion that has a quorum to the quarantine. Returns whether the member has just been
        quarantined.

        Call this after every accusation that counted.
        """
        suspicion = self._by_member[handle]
        if len(suspicion.accusations) < self.quorum(handle):
            return False
        accusers = frozenset(suspicion.accusations)
        site = self._table[handle].site
        entered = self.quarantine.record_episode(
            handle, suspicion.start, accusers, self._table.live_in(site) - 2, now
        )
        if entered:
            # A quarantined member loses its place in the site's relay election.
            self._table.bump_revision(site)
        return entered

    def accusations_of(self, handle: Handle) -> tuple[Accusation, ...]:
        suspicion = self._by_member.get(handle)
        return () if suspicion is None else tuple(suspicion.accusations.values())

    def _current_suspicion(self, target: VerifiedRecord) -> Suspicion | None:
        """The suspicion of the target's current incarnation, if there is one."""
        suspicion = self._by_member.get(target.handle)
        return suspicion if suspicion is not None and suspicion.version == target.version else None

    def check(self) -> None:
        """Raises AssertionError if a suspicion is inconsistent, or if a suspect or dead member lacks one."""
        self.quarantine.check()
        for handle, suspicion in self._by_member.items():
            assert suspicion.accusations, "a suspicion has no accuser"
            assert self._table[handle].version == suspicion.version, "a suspicion is about an outdated record"
            assert handle not in suspicion.accusations, "a node that accuses itself"
            assert len(suspicion.accusations) <= max(
                suspicion.wanted_confirmations + 1, self._config.quorum
            ), "a suspicion has more accusers than its limit"
            assert all(
                (a.target, a.boot, a.incarnation, a.accuser) == (handle, *suspicion.version, accuser)
                for accuser, a in suspicion.accusations.items()
            ), "an accusation is stored in the wrong suspicion"
        for handle in self._table.in_state(NodeState.SUSPECT):
            assert handle in self._by_member, "a suspect has no suspicion"
            assert self._timers.is_set(GossipTimerKind.SUSPICION, handle), "a suspect has no suspicion timer"
        for handle in self._table.in_state(NodeState.DEAD):
            assert self._config.quorum == 1 or handle in self._by_member, "a dead member has no suspicion"
