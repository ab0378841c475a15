"""What members ask of an admin, over a connection of its own: to renew their certificate, or to admit a joiner.

    member -> RenewRequest      says nothing: TLS has just proven the member's key, and shown its certificate
    admin  -> Renewed           a new certificate of the same name, key and role

    member -> AdmitRequest      what a joiner at its door has said and proven
    admin  -> JoinWelcome, or JoinRefused

    or the admin closes the connection

The connection is made for this alone, so that the certificate it goes by was verified a moment ago: those that carry
other messages outlive the certificates they began with.
"""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from datetime import datetime

import trio

from mesh.identity.certificates import common_name, der, utc_now
from mesh.identity.errors import NotIssuer, Untrusted
from mesh.identity.identity import Identity
from mesh.identity.renewal import renew_for
from mesh.model.ids import NodeId, short
from mesh.net.door import TALK_SECONDS, Admit, Expected, hear, judge, say
from mesh.net.reception import DESK_PATH
from mesh.net.tls import check_peer
from mesh.net.websocket import Broken, WebSocket
from mesh.wire.admission import AdmitRequest, JoinRefused, JoinWelcome, Renewed, RenewRequest
from mesh.wire.base import Message

logger = logging.getLogger(__name__)

TALKS_EACH = 4
"""Conversations that one member may have at once, so that none keeps the others out."""


class Desk:
    """The admin's end."""

    def __init__(
        self,
        identity: Callable[[], Identity],
        admit: Admit,
        is_admitted: Callable[[bytes], bool],
        clock: Callable[[], datetime] = utc_now,
    ) -> None:
        """`identity` is asked at each use, for it is renewed itself; `admit` decides on joiners. `is_admitted`
        takes a certificate (DER). Only nodes in the roster are renewed, so that none that an admin certified in secret
        outlasts that admin."""
        self._identity = identity
        self._admit = admit
        self._is_admitted = is_admitted
        self._clock = clock
        self._talking: Counter[NodeId] = Counter()

    async def __call__(self, certificate: bytes, websocket: WebSocket) -> None:
        """One member, who showed `certificate` (DER) when this connection was made. Raises Broken."""
        node = check_peer(certificate)
        if self._talking[node] >= TALKS_EACH:
            raise Broken(f"node {short(node)} asks too much at once")
        self._talking[node] += 1
        try:
            with trio.fail_after(TALK_SECONDS):
                asked: Message = await hear(websocket, RenewRequest, AdmitRequest)
                if isinstance(asked, AdmitRequest):
                    answer = judge(self._identity(), certificate, asked, self._admit)
                elif self._is_admitted(certificate):
                    answer = self._renew(certificate)
                else:
                    raise Broken(f"nobody is known to have let in node {short(node)}")
                await say(websocket, answer)
        except trio.TooSlowError:
            raise Broken(f"a member took longer than {TALK_SECONDS:g} s") from None
        finally:
            self._talking[node] -= 1
            self._talking += Counter()  # forgets who has none

    def _renew(self, shown: bytes) -> Renewed:
        try:
            certificate, issuer = renew_for(self._identity(), shown, self._clock())
        except (NotIssuer, Untrusted) as error:
            raise Broken(str(error)) from None
        ends = f"{certificate.not_valid_after_utc:%Y-%m-%d}"
        logger.info("Renewed the certificate of %s until %s.", common_name(certificate), ends)
        return Renewed(der(certificate), der(issuer))


Talk = Callable[[NodeId, str], AbstractAsyncContextManager[WebSocket]]
"""Opens a connection to a node for the path named. Raises Broken."""


async def ask_to_renew(talk: Talk, admin: NodeId) -> Renewed:
    """What `admin` answers, to be checked. Raises Broken."""
    return await _ask(talk, admin, RenewRequest(), Renewed)


async def ask_to_admit(talk: Talk, admin: NodeId, request: AdmitRequest) -> Message:
    """What `admin` answers to a joiner. Raises Broken."""
    return await _ask(talk, admin, request, JoinWelcome, JoinRefused)


async def _ask(talk: Talk, admin: NodeId, request: Message, *expected: type[Expected]) -> Expected:
    try:
        with trio.fail_after(TALK_SECONDS):
            async with talk(admin, DESK_PATH) as websocket:
                await say(websocket, request)
                return await hear(websocket, *expected)
    except trio.TooSlowError:
        raise Broken(f"no answer for {TALK_SECONDS:g} s") from None
