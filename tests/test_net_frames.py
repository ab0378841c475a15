"""Frames come out as they went in, however the stream cuts them."""

from __future__ import annotations

from collections.abc import Iterable
from typing import cast

import pytest
import trio
from hypothesis import given, strategies

from mesh.net.frames import Frames
from mesh.net.tls_stream import TlsStream
from mesh.net.websocket import HungUp


class Loop:
    """A stream that gives back what was sent, so many bytes at a time."""

    def __init__(self, step: int) -> None:
        self.step, self.left, self.reads = step, b"", 0

    async def send_pieces(self, pieces: Iterable[bytes]) -> None:
        self.left += b"".join(pieces)

    async def receive_pieces(self, _room: int) -> list[bytes]:
        piece, self.left = self.left[: self.step], self.left[self.step :]
        self.reads += 1
        return [piece]


@given(
    strategies.lists(strategies.tuples(strategies.binary(), strategies.binary()), min_size=1),
    strategies.integers(1, 100),
)
def test_they_come_whole_and_it_is_known_whether_the_next_has_to_be_waited_for(
    sent: list[tuple[bytes, bytes]], step: int
) -> None:
    async def test() -> None:
        stream = Loop(step)
        frames = Frames(cast(TlsStream, stream))
        for frame in sent[:-1]:
            frames.put(*frame)
        await frames.send(*sent[-1])
        for frame in sent:
            promised, reads = frames.has_more, stream.reads
            assert await frames.receive() == frame
            assert promised == (stream.reads == reads)
        with pytest.raises(HungUp):
            await frames.receive()

    trio.run(test)
