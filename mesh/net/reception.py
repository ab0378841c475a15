"""What becomes of incoming connections: members' go to their lanes, others to the door, the desk, or the relay.

Whatever an incoming connection does wrong costs it the connection and nothing else.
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
"""Connections that have not yet shown who they are, in all and from one address; more are turned away."""

JOIN_PATH = "/v1/join"
DESK_PATH = "/v1/desk"
MIRROR_PATH = "/v1/mirror"

PROTOCOLS = [kind.protocol for kind in Kind]
_KINDS = {kind.protocol: kind for kind in Kind}

OnJoiner = Callable[[str, WebSocket], Awaitable[None]]
"""Talks to a joiner from that host (`mesh/net/door.py`). Raises Broken."""

OnAsked = Callable[[bytes, WebSocket], Awaitable[None]]
"""Talks to a member that showed this certificate, DER, and wants what only admins can do (`mesh/net/desk.py`). Raises
Broken."""


OnLook = Callable[[str, NodeId, WebSocket], Awaitable[None]]
"""Tells a member that came from that host what is seen of it (`mesh/net/mirror.py`). Raises Broken."""


@dataclass(frozen=True, slots=True)
class Gate:
    """Who belongs to the mesh, beyond what TLS has verified."""

    belongs: Callable[[bytes], bool] = lambda _certificate: True
    """Whether a certificate (DER) of this mesh still counts."""
    dismissal: Callable[[NodeId], bytes | None] = lambda _node: None
    """What shows a node that it was removed; None where it was not."""
    dismissed: Callable[[NodeId, bytes], None] = lambda _node, _proof: None
    """Hears that another node has shown us the like."""


class Hosts(Protocol):
    """Those who take over what has arrived."""

    async def welcome(self, node: NodeId, kind: Kind, frames: Frames) -> None:
        """A member's connection, until it ends."""

    async def join(self, stream: trio.SocketStream, known: Callable[[], None]) -> None:
        """A stream that begins with `CALL` (`mesh/net/relay.py`), until it ends; `known` is to be called once a member has
        vouched for it. Raises Broken."""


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
        """To be set before anybody comes."""

    async def answer(self, plain: trio.SocketStream) -> None:
        """One incoming connection, until it ends."""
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
                raise Broken(f"node {short(node)} is not welcome")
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
    """Looks at it and leaves it there. Raises Broken where none comes."""
    with trio.move_on_after(HANDSHAKE_SECONDS):
        return await plain.socket.recv(1, trio.socket.MSG_PEEK)
    raise Broken(f"it said nothing for {HANDSHAKE_SECONDS:g} s")
