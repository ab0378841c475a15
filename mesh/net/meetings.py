"""Where streams meet that belong to one call: of two nodes that this one joins, or of one that was asked to dial this node.

Whoever dials for a call shows its number (`CALL`), and goes on (`GO`) once it has heard that the call is known there (`HERE`):
another machine may have the same private address, and several ways may lead to the right one. The message that asks for the call
and the streams travel on different connections, so any of them may be first.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

import trio

from mesh.model.ids import NodeId
from mesh.net.websocket import Broken
from mesh.wire.relays import CALL_SIZE

CALL = b"mesh call 1\n"
"""Begins a stream that belongs to a call; then comes the number of the call. No TLS stream begins with this."""
KNOCK = b"knock 1\n"
"""Begins a stream that was dialled for a call; then comes the id of who is wanted. Members may say that they listen anywhere, so
without an answer to this they could talk to whatever the dialler's machine reaches."""
HERE, GO = b"here\n", b"\n"

MEET_SECONDS = 10.0
"""Until all ends of a call are there."""
MOST_COMERS = 8
"""Streams that may come for one call: two ends, by a few ways each."""


@dataclass(slots=True)
class Meeting:
    wanted: int = 0
    """Streams; known once a member has asked for the call."""
    comers: int = 0
    ends: list[trio.SocketStream] = field(default_factory=list)
    asked_for: trio.Event = field(default_factory=trio.Event)
    complete: trio.Event = field(default_factory=trio.Event)
    over: trio.Event = field(default_factory=trio.Event)

    def add(self, end: trio.SocketStream) -> None:
        self.ends.append(end)
        if len(self.ends) == self.wanted:
            self.complete.set()


class Meetings:
    def __init__(self) -> None:
        self._meetings: dict[bytes, Meeting] = {}

    @contextmanager
    def hold(self, call: bytes, wanted: int) -> Iterator[Meeting]:
        """A meeting of so many streams, which stay open until this is left. Raises Broken where there was one already."""
        meeting = self._meetings.setdefault(call, Meeting())
        if meeting.asked_for.is_set():
            raise Broken("a call is made once")
        meeting.wanted = wanted
        meeting.asked_for.set()
        try:
            yield meeting
        finally:
            self._meetings.pop(call, None)
            meeting.over.set()

    async def expect(self, call: bytes) -> trio.SocketStream:
        """The stream of the one who was asked to dial this node. Raises Broken."""
        with self.hold(call, 1) as meeting:
            with trio.move_on_after(MEET_SECONDS):
                await meeting.complete.wait()
            if not meeting.ends:
                raise Broken("it was asked to dial this node, and has not")
            # The listener closes its socket when `arrive` returns; this is another name for the same connection.
            return trio.SocketStream(meeting.ends[0].socket.dup())

    async def arrive(self, stream: trio.SocketStream, known: Callable[[], None]) -> None:
        """One end of a call, of which `CALL` is still to be read, until that is over; calls `known` once a member turns out to
        have asked for it. Raises Broken where none has, and where that end came another way."""
        call = b""
        try:
            with trio.fail_after(MEET_SECONDS):
                call = (await _read(stream, len(CALL) + CALL_SIZE))[len(CALL) :]
                meeting = self._meetings.setdefault(call, Meeting())
                await meeting.asked_for.wait()
        except (trio.TooSlowError, trio.BrokenResourceError) as error:
            self._meetings.pop(call, None)
            raise Broken("a call that nobody has asked for") from error
        meeting.comers += 1
        if meeting.comers > MOST_COMERS:
            raise Broken("too many have come for one call")
        known()
        await _say_here(stream)
        if not meeting.complete.is_set():
            meeting.add(stream)
            await meeting.over.wait()


async def show(stream: trio.SocketStream, words: bytes) -> None:
    """Begins a stream with `CALL` or `KNOCK` and what belongs to that; returns once the other end says that it is meant. Raises
    Broken."""
    try:
        with trio.fail_after(MEET_SECONDS):
            await stream.send_all(words)
            if await _read(stream, len(HERE)) == HERE:
                return
    except (trio.TooSlowError, trio.BrokenResourceError):
        pass
    raise Broken("no answer came from the node that was called")


async def answer_knock(stream: trio.SocketStream, me: NodeId) -> None:
    """Of which `KNOCK` is still to be read. Raises Broken where another node is wanted."""
    try:
        with trio.fail_after(MEET_SECONDS):
            if await _read(stream, len(KNOCK + me)) == KNOCK + me:
                return await stream.send_all(HERE)
    except (trio.TooSlowError, trio.BrokenResourceError):
        pass
    raise Broken("it has knocked for somebody else")


async def _say_here(stream: trio.SocketStream) -> None:
    """Returns once the other end goes on. Raises Broken where it does not."""
    try:
        with trio.fail_after(MEET_SECONDS):
            await stream.send_all(HERE)
            await _read(stream, len(GO))
    except (trio.TooSlowError, trio.BrokenResourceError) as error:
        raise Broken("it came another way") from error


async def _read(stream: trio.SocketStream, size: int) -> bytes:
    """Just so many bytes: what follows is not ours."""
    data = b""
    while len(data) < size:
        more = await stream.receive_some(size - len(data))
        if not more:
            raise trio.BrokenResourceError
        data += more
    return data
