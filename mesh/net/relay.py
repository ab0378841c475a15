"""The relay: joins two streams whose ends cannot dial each other, and passes on bytes that it cannot read.

    caller --CallThrough--> relay                     over the connection that they have
                            relay --Called--> callee  over the one that the callee keeps to its relays
    caller ==stream, call=> relay <=stream, call== callee

The two ends then speak TLS with each other, as if one had dialled the other. Where the callee keeps no connection to this relay,
the relay looks for a way to it itself: so a node that reaches nobody outside but its own relay gets everywhere through that.
"""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import trio

from mesh.model.ids import NodeId, short
from mesh.net.meetings import MEET_SECONDS, Meetings
from mesh.net.tuning import tune
from mesh.net.ways import Ways
from mesh.net.websocket import Broken
from mesh.wire.relays import CALL_SIZE, Called, CallThrough

logger = logging.getLogger(__name__)

MOST_CALLS = 1024
CALLS_EACH = 128
"""Joined streams and those waiting, in all and asked for by one member."""
CHUNK = 256 << 10
"""Bytes read at once."""
_KEEPALIVE = {trio.socket.TCP_KEEPIDLE: 60, trio.socket.TCP_KEEPINTVL: 15, trio.socket.TCP_KEEPCNT: 4}
"""Seconds of silence before an end is asked, between questions, and how many it may leave unanswered."""


@dataclass(slots=True)
class Flow:
    """Two joined streams."""

    caller: NodeId
    callee: NodeId
    since: float
    """By trio's clock."""
    passed: int = 0
    """Bytes, both ways together."""


class Relay:
    def __init__(
        self,
        ways: Ways,
        meetings: Meetings,
        say: Callable[[NodeId, Called], None],
        has_dialled_us: Callable[[NodeId], bool],
        answer: Callable[[trio.SocketStream], Awaitable[None]],
    ) -> None:
        """`has_dialled_us` tells whether a connection to a node stands that it has dialled, over which `say` reaches
        it; `answer` takes streams that others have dialled to this node."""
        self._ways = ways
        self._meetings = meetings
        self._say = say
        self._has_dialled_us = has_dialled_us
        self._answer = answer
        self._calls: Counter[NodeId] = Counter()
        self.flows: dict[bytes, Flow] = {}
        """Streams joined at present, by their calls."""

    async def hear(self, sender: NodeId, message: CallThrough | Called) -> None:
        """Does what a member asks for; returns when that is over. Whatever goes wrong ends the streams and nothing else."""
        if len(message.call) != CALL_SIZE or (isinstance(message, CallThrough) and message.to == sender):
            return  # who calls itself could send its call round among relays that it names, at their cost
        try:
            if isinstance(message, CallThrough):
                with self._place(sender):
                    await self._join(sender, message)
            else:
                await self._answer_call(sender, message.call)
        except Broken as error:
            logger.debug("A call by node %s came to nothing: %s.", short(sender), error)

    async def _answer_call(self, relay: NodeId, call: bytes) -> None:
        """Somebody calls this node, and `relay` is to join us: what comes is an incoming connection like any other."""
        with self._place(
            relay
        ):  # while we dial: whoever is called through one relay by many has room for all
            stream = await self._ways.answer(relay, call)
        try:
            await self._answer(stream)
        finally:
            await trio.aclose_forcefully(stream)

    async def _join(self, caller: NodeId, wanted: CallThrough) -> None:
        """Joins the caller's stream with the callee's, or with one that we open, until either hangs up."""
        with self._meetings.hold(wanted.call, 2) as meeting:
            try:
                with trio.move_on_after(MEET_SECONDS):
                    if self._has_dialled_us(wanted.to):
                        self._say(wanted.to, Called(wanted.call))
                    else:
                        meeting.add(await self._ways.open(wanted.to, wanted.hops))
                    await meeting.complete.wait()
                if not meeting.complete.is_set():
                    raise Broken(f"not both ends of a call to {short(wanted.to)} have come")
                for end in meeting.ends:
                    _look_after(end)
                    tune(end)
                self.flows[wanted.call] = flow = Flow(caller, wanted.to, trio.current_time())
                await _join_streams(meeting.ends[0], meeting.ends[1], flow)
            finally:
                self.flows.pop(wanted.call, None)
                for end in meeting.ends:
                    end.socket.close()

    @contextmanager
    def _place(self, member: NodeId) -> Iterator[None]:
        if self._calls[member] >= CALLS_EACH or self._calls.total() >= MOST_CALLS:
            raise Broken("this relay has too many calls")
        self._calls[member] += 1
        try:
            yield
        finally:
            self._calls[member] -= 1
            self._calls += Counter()  # forgets who has none


def _look_after(stream: trio.SocketStream) -> None:
    """Has the system ask an idle end whether it is still there: a relay hears nothing from one that lost its power."""
    for option, value in _KEEPALIVE.items():
        stream.setsockopt(trio.socket.IPPROTO_TCP, option, value)
    stream.setsockopt(trio.socket.SOL_SOCKET, trio.socket.SO_KEEPALIVE, 1)


async def _join_streams(one: trio.SocketStream, other: trio.SocketStream, flow: Flow) -> None:
    """Passes on what either sends until one ends. Nodes never close half of a stream, so then all has been said."""

    async def copy(source: trio.SocketStream, to: trio.SocketStream) -> None:
        try:
            while data := await source.receive_some(CHUNK):
                flow.passed += len(data)
                await to.send_all(data)
        except trio.BrokenResourceError:
            pass
        nursery.cancel_scope.cancel()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(copy, one, other)
        nursery.start_soon(copy, other, one)
