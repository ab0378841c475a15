"""An answer goes out without waiting for its turn, and is a message like any other all the same."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from mesh.model.ids import Digest, NodeId
from mesh.net.transport.frames import Frames
from mesh.wire import codec
from mesh.wire.blocks import BlockMissing
from mesh.wire.messages import decode_all, encode
from tests.support.net_nodes import Node, control, make_mesh, network, raw_connection, run

QUESTION = codec.bundle([encode(control(0))]), b""


@asynccontextmanager
async def asker(folder: Path) -> AsyncIterator[tuple[Node, NodeId, Frames]]:
    """A node, and a member whose frames the test writes itself."""
    ann_identity, bob = make_mesh(folder, "ann", "bob")
    async with network() as net:
        ann = await net.start(ann_identity)
        async with raw_connection(ann, bob) as (frames, _):
            yield ann, bob.node_id, frames


async def ask(node: Node, frames: Frames) -> None:
    frames.put(QUESTION)
    await node.inbox.receive()


def test_it_goes_alone_and_what_follows_it_together(tmp_path: Path) -> None:
    async def test() -> None:
        async with asker(tmp_path) as (ann, bob, frames):
            await ask(ann, frames)
            for number in (1, 2, 3):
                ann.links.send(bob, control(number))

            for expected in ((control(1),), (control(2), control(3))):
                ((data, _),) = await frames.receive()
                assert decode_all(data, len(data)) == expected

    run(test)


def test_it_comes_back_where_the_connection_ends_before_it_is_confirmed(tmp_path: Path) -> None:
    async def test() -> None:
        async with asker(tmp_path) as (ann, bob, frames):
            await ask(ann, frames)
            ann.links.send(bob, control(1))
            await frames.close()

            assert await ann.failed.receive() == (bob, control(1))

    run(test)


def test_who_asks_and_never_reads_fills_no_more_than_the_queue(tmp_path: Path) -> None:
    long = BlockMissing((Digest(b"d" * 32),) * 64)

    async def test() -> None:
        async with asker(tmp_path) as (ann, bob, frames):
            while not ann.failed.statistics().current_buffer_used:
                await ask(ann, frames)
                ann.links.send(bob, long)

            assert ann.links.connected(bob)

    run(test)
