"""Frames come out as they went in, however the stream cuts them."""

from __future__ import annotations

from collections.abc import Iterable
from typing import cast

import pytest
import trio
from hypothesis import given, strategies

from mesh.net.frames import Frame, Frames
from mesh.net.tls_stream import TlsStream
from mesh.net.websocket import Dismissed, HungUp


class Loop:
    """A stream that gives back what was sent, so many bytes at a time."""

    def __init__(self, step: int) -> None:
        self.step, self.left, self.reads = step, b"", 0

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

    trio.run(test)


def test_those_that_have_come_together_are_given_together_and_before_a_goodbye_behind_them() -> None:
    async def test() -> None:
        stream = Loop(1000)
        frames = Frames(cast(TlsStream, stream))
        frames.put((b"one", b""), (b"two", b"block"))
        await frames.close(b"proof")

        assert await frames.receive(9) == [(b"one", b""), (b"two", b"block")]
        with pytest.raises(Dismissed):
            await frames.receive(9)
        assert stream.reads == 1

    trio.run(test)
