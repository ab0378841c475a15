"""What a node sends of blocks that have just passed through it."""

from __future__ import annotations

import random
import shutil
from pathlib import Path

import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from mesh.blocks.events import SaveBlock, ServeBlocks
from mesh.blocks.memory_cache import MemoryCache
from mesh.blocks.recipe import BlockRef, FilePosition, digest_of
from mesh.blocks.store import BlockStore
from mesh.node.storage.block_exchange import SERVING, BlockExchange
from mesh.wire.blocks import BlockData, BlockForm, BlockMissing, BlockRequest, PullThrough
from tests.support.swarm_lab import node

SIZE = 20_000


def block(seed: int) -> BlockData:
    data = random.Random(seed).randbytes(SIZE)
    return BlockData(digest_of(data), BlockForm.PLAIN, data)


def test_true_blocks_are_handed_on_from_memory_for_a_while(tmp_path: Path) -> None:
    true, false = block(1), BlockData(block(2).digest, BlockForm.PLAIN, block(3).data)
    request, clock = BlockRequest((true.digest, false.digest)), MockClock()
    sent: list[BlockData | BlockMissing] = []

    async def send(message: BlockData | BlockMissing) -> None:
        sent.append(message)

    async def test(store: BlockStore) -> None:
        saved = trio.Event()
        exchange = BlockExchange(store, trio.CapacityLimiter(1), lambda _: saved.set(), print)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(exchange.run)
            for each in (true, false):
                exchange.save(SaveBlock(BlockRef(each.digest, 0), node(1), each))
            await saved.wait()
            shutil.rmtree(tmp_path / "blocks")
            await exchange.serve(node(2), request, send)
            clock.jump(60)
            await wait_all_tasks_blocked()
            await exchange.serve(node(2), request, send)
            nursery.cancel_scope.cancel()

    with BlockStore(tmp_path, 1 << 20) as store:
        trio.run(test, store, clock=clock)

    assert sent == [true, BlockMissing((false.digest,)), BlockMissing(request.digests)]


def test_only_slow_links_get_compressed_blocks_even_after_a_fast_one_was_served(tmp_path: Path) -> None:
    data = b"vertex " * SIZE
    digest, sent = digest_of(data), []

    async def send(message: BlockData | BlockMissing) -> None:
        sent.append(message)

    async def test(store: BlockStore) -> None:
        exchange = BlockExchange(store, trio.CapacityLimiter(1), print, print)
        for fast in (True, False, False):
            await exchange.serve(node(2), BlockRequest((digest,)), send, fast)

    with BlockStore(tmp_path, 1 << 20) as store:
        store.add_placed([(FilePosition(digest, len(data)), digest, data)])
        trio.run(test, store)

    assert [each.form for each in sent] == [BlockForm.PLAIN, BlockForm.ZSTD, BlockForm.ZSTD]
    assert sent[2] is sent[1], "it is compressed only once"


def test_the_oldest_make_room() -> None:
    recent, blocks = MemoryCache(SIZE * 5 // 2), [block(seed) for seed in range(3)]

    recent.add([*blocks, blocks[2]])

    assert [recent.get(each.digest) for each in blocks] == [None, *blocks[1:]]


def test_who_asks_and_never_reads_has_nothing_fetched_for_it(tmp_path: Path) -> None:
    told: list[object] = []
    refused = trio.Event()

    async def send(message: BlockData | BlockMissing) -> None:
        if isinstance(message, BlockData):
            await trio.sleep_forever()
        refused.set()

    def tell(event: object) -> None:
        told.append(event)
        refused.set()

    async def test(store: BlockStore) -> None:
        exchange, digest = BlockExchange(store, trio.CapacityLimiter(1), tell, print), store.put(b"here")
        async with trio.open_nursery() as nursery:
            for _ in range(SERVING + 1):
                nursery.start_soon(
                    exchange.pull, ServeBlocks(node(1), PullThrough(digest, (digest,), ())), send
                )
            await refused.wait()
            nursery.cancel_scope.cancel()

    with BlockStore(tmp_path, 1 << 20) as store:
        trio.run(test, store)

    assert told == []
