"""What other nodes say: whom in this node it concerns, and what is answered at once.

Of one datagram, what is said of members comes before what is asked, so that the answers know of it.
"""

from __future__ import annotations

from mesh.gossip.detector import Detector
from mesh.gossip.merging import Merger
from mesh.gossip.myself import Myself
from mesh.gossip.outbox import Outbox
from mesh.gossip.probing import Prober
from mesh.gossip.registrar import Registrar
from mesh.gossip.seeking import HELLO, Seeker
from mesh.gossip.syncing import Syncer
from mesh.gossip.table import Table
from mesh.model.ids import NodeId
from mesh.wire.base import Message
from mesh.wire.effects import Address, DatagramReceived, MessageReceived
from mesh.wire.gossip import (
    Accusation,
    Ack,
    Bulletin,
    Handle,
    Nack,
    Ping,
    PingRequest,
    Record,
    Sync,
    SyncRecords,
    SyncWanted,
    handle_of,
)

_MOST_CORRECTIONS = 2
"""Records in the answer to a datagram with outdated accusations."""


class GossipReceiver:
    def __init__(
        self,
        myself: Myself,
        table: Table,
        outbox: Outbox,
        prober: Prober,
        seeker: Seeker,
        registrar: Registrar,
        detector: Detector,
        merger: Merger,
        syncer: Syncer,
    ) -> None:
        self._myself = myself
        self._table = table
        self._outbox = outbox
        self._prober = prober
        self._seeker = seeker
        self._registrar = registrar
        self._detector = detector
        self._merger = merger
        self._syncer = syncer

    def datagram(self, event: DatagramReceived, now: float) -> None:
        self._prober.heard(now)
        for message in event.messages:
            if isinstance(message, Record):
                self._registrar.learn(message, now)
        accused = False
        corrections: dict[Handle, Message] = {}
        for message in event.messages:
            if isinstance(message, Accusation) and message.accuser == message.target == self._table.me:
                self._registrar.disowned(message, event.source)
            elif isinstance(message, Accusation):
                accused |= message.target == self._table.me
                self._detector.accused(message, now)
                if (record := self._detector.refutation(message)) is not None:
                    corrections[message.target] = record
        for message in event.messages:
            match message:
                case Ping():
                    self._ping(message, event.source, accused, now)
                case Ack():
                    self._ack(message, event.source, now)
                case PingRequest():
                    self._registrar.sign_of_life(message.sender, now)
                    self._prober.help(message, event.source, self._detector.buddy(message.target), now)
                case Nack():
                    self._registrar.sign_of_life(message.sender, now)
                    self._prober.nacked(message)
                case _:
                    pass
        if corrections:
            self._outbox.datagram(event.source, list(corrections.values())[:_MOST_CORRECTIONS], now)
        if not self._syncer.has_compared:
            self._seeker.ask(event.source, now)
            self._syncer.soon(now)  # who answers may know as little

    def message(self, event: MessageReceived, now: float) -> None:
        """What came over a connection; messages that are not of gossip change nothing."""
        match event.message:
            case Sync() | SyncRecords() | SyncWanted() as exchange:
                self._merger.received(event.sender, exchange, now)
            case Ping() as ping if ping.target == self._table.me:
                self._outbox.send(event.sender, self._answer(ping))
            case Ack() as ack:
                self._ack(ack, None, now)
            case Bulletin():
                self._hear(event.message, now)
            case Accusation() as accusation:
                self._accused(event.sender, accusation, now)
            case _:
                return
        self._registrar.sign_of_life(handle_of(event.sender), now)
        if not self._syncer.has_compared and not isinstance(event.message, Sync | SyncRecords | SyncWanted):
            self._syncer.open_with(event.sender)
            self._syncer.soon(now)

    def _hear(self, bulletin: Bulletin, now: float) -> None:
        """News of another group: for our site rumours like any others."""
        for record in bulletin.records:
            self._registrar.learn(record, now)
        for accusation in bulletin.accusations:
            self._detector.accused(accusation, now)

    def _accused(self, sender: NodeId, accusation: Accusation, now: float) -> None:
        """A relay of another site is about to take us for dead, and asks whether we are."""
        if accusation.target == self._table.me:
            self._detector.accused(accusation, now)
            self._outbox.send(sender, Bulletin((self._myself.known.record,), ()))

    def _ping(self, ping: Ping, source: Address, accused: bool, now: float) -> None:
        me = self._myself.known
        if ping.target not in (me.handle, b""):
            return
        self._registrar.sign_of_life(ping.sender, now)
        answer: list[Message] = [self._answer(ping)]
        if accused or ping.boot != me.claim.boot:
            answer.append(me.record)
        sender = self._table.get(ping.sender)
        if ping.life and sender is not None and sender.claim.boot != ping.life:
            answer.append(sender.record)
        answer += self._detector.buddy(ping.sender)
        self._outbox.datagram(source, answer, now)
        if self._table.get(ping.sender) is None:
            self._seeker.ask(source, now)

    def _answer(self, ping: Ping) -> Ack:
        me = self._myself.known
        return Ack(ping.probe, me.handle, me.claim.boot)

    def _ack(self, ack: Ack, source: Address | None, now: float) -> None:
        if ack.probe == HELLO:
            self._seeker.answered(ack.sender, source)
        elif (alive := self._prober.acked(ack, now)) is not None:
            self._registrar.sign_of_life(alive, now)
