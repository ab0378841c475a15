"""What a node says to others and hears from them: messages over links, datagrams, and blocks that peers ask for.

Everything heard becomes an event for the machines; nothing here decides anything.
"""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from functools import partial

import trio

from mesh.blocks.events import BlocksLost, Serve
from mesh.config.values import write_endpoint
from mesh.identity.identity import Identity
from mesh.model.ids import Digest, NodeId
from mesh.net.desk import Desk
from mesh.net.door import Door
from mesh.net.endpoint import Datagrams, Endpoint, is_name
from mesh.net.links import Links
from mesh.net.mirror import Mirror
from mesh.net.reception import Gate
from mesh.net.relay import Flow
from mesh.net.websocket import WebSocket
from mesh.node.disk import NodeDisk
from mesh.node.routing import Routing
from mesh.node.seals import Seals
from mesh.sched.events import PeerVanished
from mesh.wire.base import Message
from mesh.wire.blocks import REQUEST_MAX, BlockData, BlockMissing, BlockRequest, BlocksHeld, PullThrough
from mesh.wire.codec import BadMessage
from mesh.wire.effects import (
    Address,
    DatagramReceived,
    MessageReceived,
    SendDatagram,
    SendFailed,
    Together,
)
from mesh.wire.messages import decode_all, encode_all

logger = logging.getLogger(__name__)

MAX_DATAGRAM = 2048
"""Bytes of one datagram's messages; gossip keeps far below."""

_PARKED = 2 * REQUEST_MAX
"""Blocks that were pulled through for one node and wait for it to read. It never asks for so many at once."""

_WAITING_DATAGRAMS = 4096
_LOOKUPS = 16
"""Datagrams to names that are being looked up: a name server that is silent holds up no others."""


class Traffic:
    """`routing` knows how others are reached, and `withheld` which blocks a node is not to have; `feed(event)`
    hands what is heard to the node's machines."""

    def __init__(
        self,
        identity: Identity,
        endpoint: Endpoint,
        seals: Seals,
        door: Door,
        desk: Desk,
        mirror: Mirror,
        gate: Gate,
        disk: NodeDisk,
        routing: Routing,
        withheld: Callable[[NodeId, tuple[Digest, ...]], tuple[Digest, ...]],
        feed: Callable[[object], None],
    ) -> None:
        self._endpoint = endpoint
        self._seals = seals
        self._disk = disk
        self._withheld = withheld
        self._feed = feed
        self._parked: Counter[NodeId] = Counter()
        self._links = Links(
            identity,
            self._on_messages,
            self._on_send_failed,
            routing.to,
            bulk=(BlockData,),
            asking=(BlockRequest, PullThrough),
            door=door,
            desk=desk,
            mirror=mirror,
            pace=routing.pace,
            gate=gate,
            on_refused=lambda node: feed(PeerVanished(node)),
            on_bulk_lost=lambda node: feed(BlocksLost(node)),
        )
        self._datagrams = Datagrams(endpoint.datagrams, seals.seal, seals.unseal, self._on_datagram)
        self._outbox = trio.open_memory_channel[tuple[Address, bytes]](_WAITING_DATAGRAMS)

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve until cancelled; sending works once this has started."""
        async with trio.open_nursery() as nursery:
            await nursery.start(self._links.serve, self._endpoint)
            nursery.start_soon(self._datagrams.serve)
            nursery.start_soon(self._send_datagrams)
            task_status.started()

    def use(self, identity: Identity) -> None:
        """From now on show this certificate; it was renewed."""
        self._links.use(identity)

    def send(self, to: NodeId, message: Message) -> None:
        """Queues `message`; where it surely or possibly does not arrive, SendFailed is fed. Blocks wait until there is room for
        them, and who asked for them asks again."""
        if isinstance(message, BlockData):
            if self._parked[to] < _PARKED:
                self._parked[to] += 1
                self._disk.start(self._hand_on, to, message)
        else:
            self._links.send(to, message)

    async def _hand_on(self, to: NodeId, block: BlockData) -> None:
        try:
            await self._links.send_when_room(to, block)
        finally:
            self._parked -= Counter((to,))

    def serve(self, effect: Serve) -> None:
        """Sends what is here of the blocks that a node is to be given."""
        self._disk.start(self._disk.exchange.pull, effect, partial(self._answer, effect.asker))

    async def _answer(self, asker: NodeId, message: BlockData | BlockMissing) -> None:
        """Refusals do not wait for room: nothing bounds how many a node may bring about that asks and never reads."""
        if isinstance(message, BlockData):
            await self._links.send_when_room(asker, message)
        else:
            self._links.send(asker, message)

    def send_datagram(self, effect: SendDatagram) -> None:
        # A full queue is a lost datagram, which gossip is made for.
        if self._outbox[0].statistics().current_buffer_used < _WAITING_DATAGRAMS:
            self._outbox[0].send_nowait((effect.to, encode_all(effect.messages)))

    def keep(self, nodes: Sequence[NodeId]) -> None:
        """Keep connections to these relays, over which others call this node."""
        self._links.keep(nodes)

    def relay_to(self, node: NodeId) -> NodeId | None:
        """Through which relay `node` is reached at present, if through any."""
        return self._links.relay_to(node)

    async def reach(self, node: NodeId) -> NodeId | None:
        """Connects to `node` for a moment, and tells through which relay, if through any. Raises Broken."""
        return await self._links.reach(node)

    def connected(self, node: NodeId) -> bool:
        return self._links.connected(node)

    @property
    def flows(self) -> tuple[Flow, ...]:
        """Streams of others that this node joins at present."""
        return tuple(self._links.relay.flows.values())

    def rates(self) -> Counter[NodeId]:
        """Bytes a second between this node and others at present, both ways together."""
        return self._links.rates()

    def talk(self, node: NodeId, path: str) -> AbstractAsyncContextManager[WebSocket]:
        """A connection of its own to `node`."""
        return self._links.talk(node, path)

    def drop(self, node: NodeId) -> None:
        """Closes every connection to a node that is gone."""
        self._links.drop(node)

    def drop_all(self, unwelcome: Callable[[NodeId], bool]) -> None:
        for node in filter(unwelcome, self._links.peers()):
            self._links.drop(node)

    def follow(self, node: NodeId) -> None:
        """It is reached at another address now."""
        self._links.follow(node)

    def redial(self) -> None:
        """This machine's network is another."""
        self._links.redial()

    async def _on_messages(self, sender: NodeId, messages: Sequence[Message]) -> None:
        received: list[MessageReceived] = []
        for message in (self._permitted(sender, each) for each in messages):
            if isinstance(message, BlockRequest):
                self._disk.start(self._disk.exchange.serve, sender, message, partial(self._answer, sender))
            elif isinstance(message, BlocksHeld) and self._withheld(sender, (message.blob,)):
                continue  # the answer would name the blocks
            else:
                received.append(MessageReceived(sender, message))
        if received:
            self._feed(Together(tuple(received)))
        await trio.lowlevel.checkpoint()

    def _permitted(self, sender: NodeId, message: Message) -> Message:
        """A request without the blocks that its sender is not to have, who is told that they are missing."""
        if isinstance(message, BlockRequest | PullThrough) and (
            kept := self._withheld(sender, message.digests)
        ):
            self._links.send(sender, BlockMissing(kept))
            return replace(message, digests=tuple(each for each in message.digests if each not in kept))
        return message

    async def _on_send_failed(self, to: NodeId, message: Message) -> None:
        if not isinstance(message, BlockData | BlockMissing):
            self._feed(SendFailed(to, message))
        await trio.lowlevel.checkpoint()

    async def _on_datagram(self, source: Address, data: bytes) -> None:
        try:
            messages = decode_all(data, MAX_DATAGRAM)
        except BadMessage as error:
            logger.debug("A datagram from %s makes no sense: %s.", write_endpoint(source), error)
            return
        self._feed(DatagramReceived(source, messages, self._seals.is_behind(source)))
        await trio.lowlevel.checkpoint()

    async def _send_datagrams(self) -> None:
        async with trio.open_nursery() as lookups:
            async for to, data in self._outbox[1]:
                if not is_name(to[0]):
                    await self._datagrams.send(to, data)
                elif len(lookups.child_tasks) < _LOOKUPS:
                    lookups.start_soon(self._datagrams.send, to, data)
