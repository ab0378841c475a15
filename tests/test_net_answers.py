"""An answer goes out without waiting for its turn, and is a message like any other all the same."""

from __future__ import annotations

from pathlib import Path

from mesh.model.ids import Digest
from mesh.wire import codec
from mesh.wire.blocks import BlockMissing
from mesh.wire.messages import decode_all, encode
from tests.net_nodes import control, make_mesh, network, raw_connection, run

QUESTION = codec.bundle([encode(control(0))]), b""


def test_it_goes_alone_and_what_follows_it_together(tmp_path: Path) -> None:
    ann_identity, bob = make_mesh(tmp_path, "ann", "bob")

    async def test() -> None:
        async with network() as net:
            ann = await net.start(ann_identity)
            async with raw_connection(ann, bob) as (frames, _):
                frames.put(QUESTION)
                await ann.inbox.receive()
                for number in (1, 2, 3):
                    ann.links.send(bob.node_id, control(number))

                for expected in ((control(1),), (control(2), control(3))):
                    ((data, _),) = await frames.receive()
                    assert decode_all(data, len(data)) == expected

    run(test)


def test_it_comes_back_where_the_connection_ends_before_it_is_confirmed(tmp_path: Path) -> None:
    ann_identity, bob = make_mesh(tmp_path, "ann", "bob")

    async def test() -> None:
        async with network() as net:
            ann = await net.start(ann_identity)
            async with raw_connection(ann, bob) as (frames, _):
                frames.put(QUESTION)
                await ann.inbox.receive()
                ann.links.send(bob.node_id, control(1))

            assert await ann.failed.receive() == (bob.node_id, control(1))

    run(test)


def test_who_asks_and_never_reads_fills_no_more_than_the_queue(tmp_path: Path) -> None:
    ann_identity, bob = make_mesh(tmp_path, "ann", "bob")
    long = BlockMissing((Digest(b"d" * 32),) * 64)

    async def test() -> None:
        async with network() as net:
            ann = await net.start(ann_identity)
            async with raw_connection(ann, bob) as (frames, _):
                while not ann.failed.statistics().current_buffer_used:
                    frames.put(QUESTION)
                    await ann.inbox.receive()
                    ann.links.send(bob.node_id, long)

                assert ann.links.connected(bob.node_id)

    run(test)
