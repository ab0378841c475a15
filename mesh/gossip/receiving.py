"""Passes each received gossip message to the component that handles it, and sends the immediate replies."""

from __future__ import annotations

from mesh.gossip.detector import Detector
from mesh.gossip.discovery import HELLO, SeedDiscovery
from mesh.gossip.local_node import LocalGossipNode
from mesh.gossip.member_records import MemberRecords
from mesh.gossip.merging import PushPullReceiver
from mesh.gossip.outbox import Outbox
from mesh.gossip.probing import Prober
from mesh.gossip.push_pull import PushPull
from mesh.gossip.table import MemberTable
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

_MAX_CORRECTIONS = 2
"""The maximum number of records in the reply to a datagram with outdated accusations."""


class GossipReceiver:
    def __init__(
        self,
        local_node: LocalGossipNode,
        table: MemberTable,
        outbox: Outbox,
        prober: Prober,
        discovery: SeedDiscovery,
        member_records: MemberRecords,
        detector: Detector,
        push_pull_receiver: PushPullReceiver,
        push_pull: PushPull,
    ) -> None:
        self._local_node = local_node
        self._table = table
        self._outbox = outbox
        self._prober = prober
        self._discovery = discovery
        self._member_records = member_records
        self._detector = detector
        self._push_pull_receiver = push_pull_receiver
        self._push_pull = push_pull

    def on_datagram(self, event: DatagramReceived, now: float) -> None:
        """Handles the messages of one datagram: records first, then accusations, then probes.

        In this order, the replies to probes reflect what the same datagram has reported. If the sender
        spreads accusations that have been refuted, it is sent the newer records.
        """
        self._prober.note_datagram(now)
        for message in event.messages:
            if isinstance(message, Record):
                self._member_records.merge(message, now)
        accused, corrections = self._on_accusations(event, now)
        self._on_probe_messages(event, accused, now)
        if corrections:
            self._outbox.send_datagram(event.source, corrections[:_MAX_CORRECTIONS], now)
        # This node has not done a push-pull yet, so it tries to join through the sender.
        if not self._push_pull.has_synced:
            self._discovery.send_hello(event.source, now)
            self._push_pull.sync_soon(now)  # the sender may be new to the mesh too

    def _on_accusations(self, event: DatagramReceived, now: float) -> tuple[bool, list[Message]]:
        """Handles the accusations in a datagram.

        Returns whether another member accuses this node, and the newer records that refute outdated
        accusations.
        """
        accused = False
        corrections: dict[Handle, Message] = {}
        for message in event.messages:
            if not isinstance(message, Accusation):
                continue
            # Only another process with our key accuses us in our own name.
            if message.accuser == message.target == self._table.me:
                self._member_records.on_self_accusation(message, event.source)
                continue
            accused |= message.target == self._table.me
            self._detector.on_accusation(message, now)
            if (record := self._detector.refutation(message)) is not None:
                corrections[message.target] = record
        return accused, list(corrections.values())

    def _on_probe_messages(self, event: DatagramReceived, accused: bool, now: float) -> None:
        """Handles each Ping, Ack, PingRequest and Nack in a datagram.

        `accused` says whether the same datagram has accused this node.
        """
        for message in event.messages:
            match message:
                case Ping():
                    self._on_ping(message, event.source, accused, now)
                case Ack():
                    self._on_ack(message, event.source, now)
                case PingRequest():
                    self._member_records.sign_of_life(message.sender, now)
                    self._prober.probe_indirectly(
                        message, event.source, self._detector.accusations_to_show(message.target), now
                    )
                case Nack():
                    self._member_records.sign_of_life(message.sender, now)
                    self._prober.on_nack(message)
                case _:
                    pass

    def on_message(self, event: MessageReceived, now: float) -> None:
        """Handles a message that came over TLS. Messages of other protocols are ignored.

        Each gossip message counts as a sign of life. If this node has not opened a push-pull yet, it opens one
        with the sender, unless the message is itself part of a push-pull.
        """
        match event.message:
            case Sync() | SyncRecords() | SyncWanted() as exchange:
                self._push_pull_receiver.received(event.sender, exchange, now)
            case Ping() as ping if ping.target == self._table.me:
                self._outbox.send(event.sender, self._ack_for(ping))
            case Ack() as ack:
                self._on_ack(ack, None, now)
            case Bulletin():
                self._on_bulletin(event.message, now)
            case Accusation() as accusation:
                self._on_appeal(event.sender, accusation, now)
            case _:
                return
        self._member_records.sign_of_life(handle_of(event.sender), now)
        if not self._push_pull.has_synced and not isinstance(event.message, Sync | SyncRecords | SyncWanted):
            self._push_pull.open_with(event.sender)
            self._push_pull.sync_soon(now)

    def _on_bulletin(self, bulletin: Bulletin, now: float) -> None:
        """Merges a bulletin from another group. Whatever is new in it spreads through our site as rumours."""
        for record in bulletin.records:
            self._member_records.merge(record, now)
        for accusation in bulletin.accusations:
            self._detector.on_accusation(accusation, now)

    def _on_appeal(self, sender: NodeId, accusation: Accusation, now: float) -> None:
        """Answers a node of another site that is about to declare us dead: refutes the accusation, and sends
        it our record."""
        if accusation.target == self._table.me:
            self._detector.on_accusation(accusation, now)
            self._outbox.send(sender, Bulletin((self._local_node.known.record,), ()))

    def _on_ping(self, ping: Ping, source: Address, accused: bool, now: float) -> None:
        """Answers a Ping that is addressed to this node, or to any node, with an Ack.

        The reply also carries what the sender seems to lack. `accused` says whether the same datagram
        accused this node. An unknown sender is asked for its record.
        """
        me = self._local_node.known
        if ping.target not in (me.handle, b""):
            return
        self._member_records.sign_of_life(ping.sender, now)
        answer: list[Message] = [self._ack_for(ping)]
        # Our record refutes the accusation, or shows that we are not the boot that the sender expects.
        if accused or ping.boot != me.claim.boot:
            answer.append(me.record)
        sender = self._table.get(ping.sender)
        # We know another boot of the sender. That record lets it detect a second process with its key.
        if ping.life and sender is not None and sender.claim.boot != ping.life:
            answer.append(sender.record)
        answer += self._detector.accusations_to_show(ping.sender)
        self._outbox.send_datagram(source, answer, now)
        if self._table.get(ping.sender) is None:
            self._discovery.send_hello(source, now)

    def _ack_for(self, ping: Ping) -> Ack:
        me = self._local_node.known
        return Ack(ping.probe, me.handle, me.claim.boot)

    def _on_ack(self, ack: Ack, source: Address | None, now: float) -> None:
        """Passes an Ack to discovery if it answers a `HELLO`, and otherwise to the probe that it belongs to."""
        if ack.probe == HELLO:
            self._discovery.on_hello_ack(ack.sender, source)
        elif (alive := self._prober.on_ack(ack, now)) is not None:
            self._member_records.sign_of_life(alive, now)
