"""Accepts incoming connections and dispatches them to the connection manager, a request endpoint or the
relay.

An error on an incoming connection closes that connection and has no other effect.
"""

from __future__ import annotations

import logging
import ssl
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Protocol

import trio

from mesh.model.ids import NodeId, short
from mesh.net.connection import Kind
from mesh.net.endpoint import host_of
from mesh.net.frames import Frames
from mesh.net.limits import Place, Room
from mesh.net.meetings import CALL, KNOCK, answer_knock
from mesh.net.tls import accepted, check_peer
from mesh.net.websocket import HANDSHAKE_SECONDS, Broken, WebSocket, answered

logger = logging.getLogger(__name__)

MAX_STRANGERS = 512
STRANGERS_EACH = 64
"""Maximum number of unauthenticated connections, in total and per address. Further ones are closed."""

JOIN_PATH = "/v1/join"
DESK_PATH = "/v1/desk"
MIRROR_PATH = "/v1/mirror"

PROTOCOLS = [kind.protocol for kind in Kind]
_KINDS = {kind.protocol: kind for kind in Kind}

OnJoiner = Callable[[str, WebSocket], Awaitable[None]]
"""Serves a join attempt from the given host (`mesh/net/door.py`). Raises Broken."""

OnAsked = Callable[[bytes, WebSocket], Awaitable[None]]
"""Serves an admin request from the member with this DER certificate (`mesh/net/desk.py`). Raises Broken."""


OnLook = Callable[[str, NodeId, WebSocket], Awaitable[None]]
"""Serves a reachability check for a member at the given host (`mesh/net/mirror.py`). Raises Broken."""


@dataclass(frozen=True, slots=True)
class Gate:
    """Membership checks beyond the certificate chain that TLS has verified."""

    belongs: Callable[[bytes], bool] = lambda _certificate: True
    """Returns whether a certificate (DER) of this mesh is still valid."""
    dismissal: Callable[[NodeId], bytes | None] = lambda _node: None
    """Returns the proof that a node was removed, or None if it was not."""
    dismissed: Callable[[NodeId, bytes], None] = lambda _node, _proof: None
    """Called when a peer presents proof that this node was removed."""


class Hosts(Protocol):
    """Takes over accepted connections."""

    async def welcome(self, node: NodeId, kind: Kind, frames: Frames) -> None:
        """Run a member's connection until it ends."""

    async def join(self, stream: trio.SocketStream, known: Callable[[], None]) -> None:
        """Serve a stream that starts with `CALL` (`mesh/net/relay.py`) until it ends. Calls `known` once a
        member has requested the call. Raises Broken."""


class Reception:
    def __init__(
        self,
        me: NodeId,
        hosts: Hosts,
        door: OnJoiner | None,
        desk: OnAsked | None,
        mirror: OnLook | None,
        gate: Gate,
    ) -> None:
        self._me = me
        self._hosts = hosts
        self._door = door
        self._desk = desk
        self._mirror = mirror
        self._gate = gate
        self._strangers = Room(MAX_STRANGERS, STRANGERS_EACH)
        self.context: ssl.SSLContext
        """Must be set before the first connection is accepted."""

    async def answer(self, plain: trio.SocketStream) -> None:
        """Serve one incoming connection until it ends."""
        try:
            host = host_of(plain.socket.getpeername())
            with self._strangers.place(host) as place:
                first = await _first_byte(plain)
                if first == KNOCK[:1]:
                    await answer_knock(plain, self._me)
                    first = await _first_byte(plain)
                if first == CALL[:1]:
                    await self._hosts.join(plain, place.leave)
                else:
                    await self._answer_stranger(plain, host, place)
        except OSError:
            await trio.aclose_forcefully(plain)
        except Broken as error:
            await trio.aclose_forcefully(plain)
            logger.debug("An incoming connection ended: %s.", error)

    async def _answer_stranger(self, plain: trio.SocketStream, host: str, place: Place) -> None:
        async with accepted(plain, self.context) as (stream, certificate):
            if certificate is None:
                if self._door is not None:
                    async with answered(stream, (JOIN_PATH,)) as (_, websocket):
                        await self._door(host, websocket)
                return
            node = check_peer(certificate)
            kind = _KINDS.get(stream.protocol or "")
            frames = None if kind is None else await Frames.answered(stream, HANDSHAKE_SECONDS)
            dismissal = self._gate.dismissal(node)
            if node == self._me or (dismissal is None and not self._gate.belongs(certificate)):
                raise Broken(f"node {short(node)} is not a valid peer")
            if kind is not None and frames is not None:
                if dismissal is not None:
                    await frames.close(dismissal)
                    raise Broken(f"node {short(node)} was removed from the mesh")
                place.leave()
                await self._hosts.welcome(node, kind, frames)
                return
            async with answered(stream, (DESK_PATH, MIRROR_PATH), dismissal) as (path, websocket):
                if path == DESK_PATH:
                    if self._desk is not None:
                        await self._desk(certificate, websocket)
                    return
                if path == MIRROR_PATH:
                    if self._mirror is not None:
                        await self._mirror(host, node, websocket)
                    return


async def _first_byte(plain: trio.SocketStream) -> bytes:
    """Peek at the first byte without consuming it. Raises Broken on timeout."""
    with trio.move_on_after(HANDSHAKE_SECONDS):
        return await plain.socket.recv(1, trio.socket.MSG_PEEK)
    raise Broken(f"it sent nothing for {HANDSHAKE_SECONDS:g} s")
