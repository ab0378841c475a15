"""Frames come out as they went in, however the stream cuts them."""

from __future__ import annotations

import struct
from collections.abc import Iterable
from contextlib import suppress
from typing import cast

import pytest
import trio
from hypothesis import given, strategies

from mesh.net.transport.frames import Frame, FrameKind, Frames
from mesh.net.transport.tls_stream import TlsStream
from mesh.net.transport.websocket import Broken, HungUp, NodeRemoved
from tests.support.clocks import IdleClock


class Loop:
    """A stream that gives back what was sent, so many bytes at a time."""

    def __init__(self, step: int) -> None:
        self.step, self.left, self.reads = step, b"", 0
        self.backlog: list[bytes] = []

    def put(self, pieces: Iterable[bytes]) -> None:
        self.left += b"".join(pieces)

    async def flush(self) -> None:
        """It has taken all."""

    async def receive_pieces(self, _room: int) -> list[bytes]:
        piece, self.left = self.left[: self.step], self.left[self.step :]
        self.reads += 1
        return [piece]


@given(
    strategies.lists(strategies.tuples(strategies.binary(), strategies.binary()), min_size=1),
    strategies.integers(1, 100),
    strategies.integers(1, 4),
)
def test_they_come_whole_and_in_order(sent: list[Frame], step: int, most: int) -> None:
    async def test() -> None:
        frames = Frames(cast(TlsStream, Loop(step)))
        frames.put(*sent)
        came: list[Frame] = []
        while len(came) < len(sent):
            together = await frames.receive(most)
            assert 1 <= len(together) <= most
            came += together
        assert came == sent
        with pytest.raises(HungUp):
            await frames.receive()

    trio.run(test, clock=IdleClock())


def test_those_that_have_come_together_are_given_together_and_before_a_goodbye_behind_them() -> None:
    async def test() -> None:
        stream = Loop(1000)
        frames = Frames(cast(TlsStream, stream))
        frames.put((b"one", b""), (b"two", b"block"))
        await frames.close(b"proof")

        assert await frames.receive(9) == [(b"one", b""), (b"two", b"block")]
        with pytest.raises(NodeRemoved):
            await frames.receive(9)
        assert stream.reads == 1

    trio.run(test, clock=IdleClock())


@pytest.mark.parametrize(
    "head",
    [
        (FrameKind.PING, 5, 0),
        (FrameKind.PONG, 0, 3),
        (FrameKind.BYE, 1, 1),
        (FrameKind.HELLO, 0, 0),
        (9, 1000, 0),
        (FrameKind.DATA, 1 << 30, 0),
    ],
)
def test_what_is_no_frame_is_known_by_its_head(head: tuple[int, int, int]) -> None:
    stream = Loop(1000)
    stream.put([struct.pack(">BII", *head)])
    with pytest.raises(Broken, match="invalid frame"):
        trio.run(Frames(cast(TlsStream, stream)).receive, clock=IdleClock())


@pytest.mark.parametrize("kind", [FrameKind.PING, FrameKind.DATA])
def test_a_flood_of_them_leaves_other_tasks_their_turns(kind: FrameKind) -> None:
    stream, turns = Loop(1 << 20), 0
    stream.put([struct.pack(">BII", kind, 0, 0)] * 1000)

    async def count() -> None:
        nonlocal turns
        while True:
            turns += 1
            await trio.lowlevel.checkpoint()

    async def test() -> None:
        frames = Frames(cast(TlsStream, stream))
        async with trio.open_nursery() as nursery:
            nursery.start_soon(count)
            with suppress(HungUp):
                while True:
                    await frames.receive(10)
            nursery.cancel_scope.cancel()

    trio.run(test, clock=IdleClock())
    assert turns >= 1000 // 10 - 1


def test_no_goodbye_takes_along_what_a_dropped_node_has_not_got_yet() -> None:
    stream = Loop(1000)
    stream.backlog.append(b"the rest of a block")
    trio.run(Frames(cast(TlsStream, stream)).close, clock=IdleClock())
    assert not stream.left
