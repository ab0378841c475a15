"""Tests the TCP and the UDP port of another member. Both tests also work with older releases."""

from __future__ import annotations

import secrets
from contextlib import suppress

import trio

from mesh.gossip.events import Member
from mesh.net.transport import tls
from mesh.net.transport.websocket import Broken
from mesh.node.runtime import Node
from mesh.wire.effects import DatagramReceived, SendDatagram
from mesh.wire.gossip import Ack, Ping, handle_of

PROBE_SECONDS = 3.0
_PINGS = 6


class PortProber:
    def __init__(self, node: Node) -> None:
        self._node = node
        self._pings: dict[int, trio.Event] = {}

    def hear(self, datagram: DatagramReceived) -> None:
        for message in datagram.messages if self._pings else ():
            if isinstance(message, Ack) and message.probe in self._pings:
                self._pings[message.probe].set()

    async def probe(self, member: Member) -> tuple[bool, bool] | None:
        """Return whether a member of this site answers over TCP and over UDP, or None if this node cannot dial."""
        try:
            context = self._node.identity.client_context()
        except OSError:  # the key files are damaged, which another check reports
            return None
        number, connected = 1 + secrets.randbelow(2**32 - 1), False
        acked = self._pings[number] = trio.Event()
        try:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._ping, member, number, acked)
                with trio.move_on_after(PROBE_SECONDS), suppress(Broken):
                    # The node's own dialer would hide a closed port, because it can have the member dial back.
                    async with tls.connected(member.address, context) as (_, certificate):
                        tls.check_peer(certificate, member.node)
                        connected = True
        finally:
            del self._pings[number]
        return connected, acked.is_set()

    async def _ping(self, member: Member, number: int, acked: trio.Event) -> None:
        ping = Ping(number, handle_of(self._node.me), handle_of(member.node), member.boot)
        for _ in range(_PINGS):
            self._node.transport.send_datagram(SendDatagram(member.address, (ping,)))
            with trio.move_on_after(PROBE_SECONDS / _PINGS):
                await acked.wait()
                return
