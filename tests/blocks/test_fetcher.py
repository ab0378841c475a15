"""The fetcher in a swarm: what it asks of whom, and what it makes of slowness, silence, lies and death."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from mesh.blocks.compression import to_form
from mesh.blocks.config import FetchConfig
from mesh.blocks.events import (
    BlockConnectionLost,
    BlockRejected,
    BlockStored,
    BlockUnusable,
    PeerDown,
    PeerLocated,
    StoreChecked,
)
from mesh.blocks.recipe import BlobKind, BlockRef, RecipeEntry, build_recipes, digest_of
from mesh.blocks.tree import TreeEntry, encode_tree
from mesh.blocks.walk import open_recipe
from mesh.blocks.wants import BlobFetch, BlobState, IllegalMove, PeerState, WantedBlock, WantState
from mesh.model.ids import Digest
from mesh.wire.blocks import BlockData, BlockForm, BlockMissing, BlockRequest
from mesh.wire.effects import (
    BlobFailed,
    BlobReady,
    DropBlob,
    Fetch,
    MessageReceived,
    SendFailed,
    TimerFired,
)
from tests.support.soak import few
from tests.support.swarm_lab import ME, Holder, Shelf, World, blob_of, node, scene_on

# --- the plain case -----------------------------------------------------------------------------------


def test_a_scene_is_fetched_whole_and_every_block_once() -> None:
    full = Shelf()
    root = scene_on(full)
    world = World({node(1): Holder(full)})
    world.fetch(root)
    assert world.run() == [BlobReady(root)]
    assert world.shelf == full
    assert set(world.saves.values()) == {1}
    assert set(world.holders[node(1)].served.values()) == {1}


def test_a_blob_that_is_here_is_ready_without_a_word_to_anybody() -> None:
    world = World({node(1): Holder(Shelf())})
    root = blob_of(world.shelf, 10)
    world.fetch(root)
    assert world.run() == [BlobReady(root)]
    assert not world.holders[node(1)].served


def test_only_what_is_missing_is_asked_for() -> None:
    full = Shelf()
    root = blob_of(full, 200)
    world = World({node(1): Holder(full)})
    lost = sorted(full)[::7]
    world.shelf.update({digest: data for digest, data in full.items() if digest not in lost})
    world.fetch(root)
    assert world.run() == [BlobReady(root)]
    assert set(world.holders[node(1)].served) == set(lost)


def test_the_work_is_spread_over_the_holders() -> None:
    full = Shelf()
    root = blob_of(full, 400)
    world = World({node(n): Holder(full) for n in range(1, 5)})
    world.fetch(root)
    assert world.run() == [BlobReady(root)]
    shares = [holder.served.total() for holder in world.holders.values()]
    assert min(shares) > 0.6 * max(shares)


def test_even_a_few_blocks_are_spread() -> None:
    full = Shelf()
    root = blob_of(full, 12)
    world = World({node(n): Holder(full) for n in range(1, 5)})
    world.fetch(root)
    assert world.run() == [BlobReady(root)]
    assert max(holder.served.total() for holder in world.holders.values()) <= FetchConfig().batch + 1


def test_blobs_that_share_blocks_fetch_them_once() -> None:
    full = Shelf()
    rng = random.Random(1)
    common = [rng.randbytes(5000) for _ in range(50)]
    roots = [full.put_blob([*common, rng.randbytes(5000)]) for _ in range(3)]
    world = World({node(1): Holder(full), node(2): Holder(full)})
    for root in roots:
        world.fetch(root)
    assert sorted(end.root for end in world.run()) == sorted(roots)
    assert set(world.saves.values()) == {1}


def test_a_second_fetch_only_adds_holders() -> None:
    full = Shelf()
    root = blob_of(full, 30)
    world = World({node(1): Holder(Shelf()), node(2): Holder(full)})
    world.fetch(root, node(1))
    world.fetch(root, node(2))
    assert world.run() == [BlobReady(root)]


# --- trouble ------------------------------------------------------------------------------------------


def test_nobody_to_ask_is_a_failure_at_once() -> None:
    world = World({})
    world.fetch(digest_of(b"?"), ME)
    (end,) = world.run()
    assert isinstance(end, BlobFailed)
    assert "no reachable node" in end.reason
    assert world.now < 0.01


def test_a_block_that_no_holder_has_fails_the_blob_and_a_later_try_may_succeed() -> None:
    full = Shelf()
    root = blob_of(full, 30)
    part = Shelf({digest: data for digest, data in full.items() if digest != sorted(full)[3]})
    world = World({node(1): Holder(part), node(2): Holder(part)})
    world.fetch(root)
    (end,) = world.run()
    assert isinstance(end, BlobFailed)
    assert "none of the 2 nodes" in end.reason
    world.holders[node(2)].shelf = full
    world.fetch(root)
    assert world.run()[-1] == BlobReady(root)


def test_halves_at_two_holders_make_a_whole() -> None:
    full = Shelf()
    root = blob_of(full, 100)
    halves = [Shelf({d: full[d] for n, d in enumerate(sorted(full)) if n % 2 == side}) for side in (0, 1)]
    world = World({node(n): Holder(half) for n, half in enumerate(halves)})
    world.fetch(root)
    assert world.run() == [BlobReady(root)]


def test_a_liar_is_banned_and_the_others_serve() -> None:
    full = Shelf()
    root = blob_of(full, 100)
    world = World({node(1): Holder(full, lies=1.0), node(2): Holder(full, delay=0.05)})
    world.fetch(root)
    assert world.run() == [BlobReady(root)]
    assert world.holders[node(1)].served.total() <= FetchConfig().initial_window


def test_only_a_liar_is_a_failure() -> None:
    full = Shelf()
    root = blob_of(full, 10)
    world = World({node(1): Holder(full, lies=1.0)})
    world.fetch(root)
    (end,) = world.run(until=1.0)
    assert isinstance(end, BlobFailed)


def test_a_silent_holder_costs_little_where_another_answers() -> None:
    full = Shelf()
    root = blob_of(full, 100)
    world = World({node(1): Holder(full, silence=1.0), node(2): Holder(full)})
    world.fetch(root)
    while not world.ended:
        world.run(world.now + 0.5)
        world.now += 0.5
    assert world.ended == [BlobReady(root)]
    assert world.now < 3 * FetchConfig().soft_timeout


def test_the_last_blocks_of_a_slow_holder_are_asked_of_a_quick_one() -> None:
    full = Shelf()
    root = blob_of(full, 30)
    world = World({node(1): Holder(full, delay=1.0), node(2): Holder(full)})
    world.fetch(root)
    world.run(until=3.0)
    assert world.ended == [BlobReady(root)]


def test_what_comes_late_is_as_good_as_any() -> None:
    full = Shelf()
    root = blob_of(full, 1)
    world = World({node(1): Holder(full, silence=1.0)})
    world.fetch(root)
    while root in world.fetcher._swarm.peers[node(1)].asked or not world.now:
        world.run(world.heap[0][0])
    form, data = to_form(full[root])
    world.give(MessageReceived(node(1), BlockData(root, form, data)))
    world.holders[node(1)].silence = 0.0
    assert world.run() == [BlobReady(root)]
    assert not world.holders[node(1)].served[root]


def test_only_silence_is_a_failure_in_the_end() -> None:
    world = World({node(1): Holder(Shelf(), silence=1.0)})
    world.fetch(digest_of(b"?"))
    (end,) = world.run()
    assert isinstance(end, BlobFailed)


def test_a_dead_holder_is_left_at_once() -> None:
    full = Shelf()
    root = blob_of(full, 300)
    world = World({node(1): Holder(full, dies_at=0.2), node(2): Holder(full)})
    world.fetch(root)
    world.later(0.3, PeerDown(node(1)))
    world.run(FetchConfig().soft_timeout - 0.01)
    assert world.ended == [BlobReady(root)]


def test_a_full_disk_fails_the_blob_with_its_sentence() -> None:
    full = Shelf()
    root = blob_of(full, 100)
    world = World({node(1): Holder(full)}, full_after=20)
    world.fetch(root)
    assert world.run() == [BlobFailed(root, "the disk is full")]


def test_a_blob_that_nobody_wants_any_more_is_dropped_in_silence() -> None:
    full = Shelf()
    root = blob_of(full, 300)
    world = World({node(1): Holder(full)})
    world.give(Fetch(root, (node(1),), tentative=True))
    world.later(0.1, DropBlob(root))
    assert world.run() == []
    assert world.holders[node(1)].served.total() < 100
    world.fetch(root)
    assert world.run() == [BlobReady(root)]


def test_a_blob_that_somebody_else_waits_for_is_not_dropped() -> None:
    full = Shelf()
    root = blob_of(full, 30)
    world = World({node(1): Holder(full)})
    world.fetch(root)
    world.give(Fetch(root, (node(1),), tentative=True))
    world.give(DropBlob(root))
    assert world.run() == [BlobReady(root)]


def test_of_a_slow_blob_it_is_told_when_it_will_be_here() -> None:
    full = Shelf()
    root = blob_of(full, 100)
    world = World({node(1): Holder(full, 0.75)})
    world.give(Fetch(root, (node(1),), tentative=True))
    seconds = next(until for until in range(1000) if world.run(until))
    assert len(world.forecasts) >= 2
    assert world.forecasts == pytest.approx([seconds] * len(world.forecasts), rel=0.3)


def test_a_holder_that_is_gone_is_not_waited_for_while_a_far_one_is_there() -> None:
    full = Shelf()
    root = blob_of(full, 5)
    world = World({node(1): Holder(full, unreachable=1.0), node(2): Holder(full)})
    world.give(PeerLocated(node(2), "berlin"))
    world.fetch(root)
    assert world.run(until=0.5) == [BlobReady(root)]


def test_a_blob_goes_on_coming_from_a_holder_that_turns_out_to_be_elsewhere() -> None:
    full = Shelf()
    root = blob_of(full, 300)
    world = World({node(1): Holder(full)})
    world.fetch(root)
    world.later(0.05, PeerLocated(node(1), "berlin"))
    assert world.run() == [BlobReady(root)]


def test_what_was_lost_with_a_connection_is_asked_for_again_at_once() -> None:
    full = Shelf()
    root = blob_of(full, 5)
    world = World({node(1): Holder(full, silence=1.0)})
    world.fetch(root)
    assert not world.run(until=0.1)
    world.holders[node(1)].silence = 0.0
    world.give(BlockConnectionLost(node(1)))
    assert world.run(until=0.5) == [BlobReady(root)]


@pytest.mark.parametrize(("round_trip", "window"), [(0.04, 64), (0.4, 256)])
def test_more_is_asked_for_at_once_over_a_long_line(round_trip: float, window: int) -> None:
    config = FetchConfig()
    peer = PeerState(config.initial_window)
    for queued in [0.0, *[0.2] * 500]:
        peer.record_delivery(round_trip + queued, config)
    assert peer.window == window


@pytest.mark.parametrize(("round_trip", "mebibytes"), [(0.001, 16), (0.4, 64)])
@pytest.mark.parametrize("size", [256 << 10, 1 << 20])
def test_a_window_of_large_blocks_holds_no_more_bytes(round_trip: float, mebibytes: int, size: int) -> None:
    config = FetchConfig()
    peer = PeerState(config.initial_window)
    for _ in range(1000):
        peer.record_delivery(round_trip, config, size=size)
    assert peer.window - (mebibytes << 20) // size in (0, 1)  # it is rounded up


@pytest.mark.parametrize(("only_route", "window"), [(False, 2), (True, 64)])
def test_a_busy_peer_is_asked_for_little_unless_it_is_the_only_way(only_route: bool, window: int) -> None:
    config = FetchConfig()
    peer = PeerState(config.initial_window)
    for waited in [0.04, *[1.2] * 20]:
        peer.record_delivery(waited, config, only_route=only_route)
    assert peer.window == window


def test_a_recipe_that_lies_fails_its_blob_but_bans_nobody() -> None:
    full = Shelf()
    good = blob_of(full, 20)
    leaf = full.put(b"x" * 5000)
    (recipe,) = build_recipes([RecipeEntry(leaf, 5001)])
    bad = full.put(recipe)
    world = World({node(1): Holder(full)})
    world.fetch(bad)
    world.fetch(good)
    failed, ready = sorted(world.run(), key=lambda end: isinstance(end, BlobReady))
    assert isinstance(failed, BlobFailed)
    assert ready == BlobReady(good)


def test_a_disk_that_loses_what_it_stores_is_given_up() -> None:
    full = Shelf()
    root = blob_of(full, 3)
    world = World({node(1): Holder(full)}, config=FetchConfig(max_store_checks=5))
    lost = min(digest for digest in full if digest != root)
    world.fetch(root)
    while world.heap:
        world.run(world.heap[0][0])
        world.shelf.pop(lost, None)
    (end,) = world.ended
    assert isinstance(end, BlobFailed)


def test_answers_and_timers_that_nobody_expects_change_nothing() -> None:
    full = Shelf()
    root = blob_of(full, 20)
    world = World({node(1): Holder(full)})
    stray = BlockData(digest_of(b"stray"), BlockForm.PLAIN, b"stray")
    for event in (
        MessageReceived(node(1), stray),
        MessageReceived(node(9), stray),
        MessageReceived(node(1), BlockMissing((root,))),
        SendFailed(node(1), BlockRequest((root,))),
        TimerFired("somebody else's"),
        StoreChecked(root, ()),
        BlockStored(root),
        BlockRejected(root, node(1)),
        BlockUnusable(root, "?"),
        PeerDown(node(9)),
        DropBlob(root),
    ):
        assert world.fetcher.handle(event, 0.0) == []
        world.fetcher.check()
    world.fetch(root)
    assert world.run() == [BlobReady(root)]


def test_an_illegal_move_raises() -> None:
    with pytest.raises(IllegalMove):
        BlobFetch(digest_of(b""), {}).move(BlobState.CHECKING)
    with pytest.raises(IllegalMove):
        WantedBlock(BlockRef(digest_of(b"")), {}, WantState.SAVING).move(WantState.ASKED)


# --- by seed ------------------------------------------------------------------------------------------


def stormy(seed: int) -> tuple[World, list[Digest]]:
    """Several scenes, of which one honest holder has everything, amid nine that have parts and fail at will."""
    rng = random.Random(seed)
    full = Shelf()
    roots = [scene_on(full, rng.randint(1, 4), rng.randint(1, 60)) for _ in range(2)]
    roots += [blob_of(full, rng.randint(1, 200), 100 + n) for n in range(2)]
    holders = {node(0): Holder(full, delay=0.02, silence=0.02, unreachable=0.02)}
    for number in range(1, 10):
        part = Shelf({digest: data for digest, data in full.items() if rng.random() < 0.7})
        holders[node(number)] = Holder(
            part,
            delay=rng.choice((0.001, 0.02, 0.3)),
            lies=rng.choice((0.0, 0.0, 0.1)),
            silence=rng.choice((0.0, 0.1, 1.0)),
            unreachable=rng.choice((0.0, 0.2)),
            dies_at=rng.choice((1e9, 0.5)),
        )
    world = World(holders, seed)
    for root in roots:
        world.later(rng.random(), Fetch(root, tuple(holders)))
    for number in range(1, 10):
        if rng.random() < 0.3:
            world.later(rng.random() * 3, PeerDown(node(number)))
    return world, roots


@pytest.mark.parametrize("seed", few(range(20), 4))
def test_one_good_holder_amid_a_storm_is_enough(seed: int) -> None:
    world, roots = stormy(seed)
    assert sorted(world.run(), key=repr) == sorted((BlobReady(root) for root in set(roots)), key=repr)
    assert set(world.saves.values()) == {1}
    assert not world.heap


def test_the_same_seed_gives_the_same_run() -> None:
    logs = []
    for _ in range(2):
        world, _ = stormy(7)
        world.run()
        logs.append(world.log)
    assert logs[0] == logs[1]


@pytest.mark.parametrize(("small_block", "limit"), [(1000, 10), (6000, 30)])
def test_a_small_window_grows_with_every_block_and_is_never_passed(small_block: int, limit: int) -> None:
    full = Shelf()
    root = blob_of(full, 300)
    config = replace(
        FetchConfig(), initial_window=2, max_window=10, max_window_small_blocks=30, small_block=small_block
    )
    world = World({node(1): Holder(full)}, config=config)
    world.fetch(root)
    most = []
    while world.heap:
        world.run(world.heap[0][0])
        most.append(len(world.fetcher._swarm.peers[node(1)].asked) if world.fetcher._swarm.peers else 0)
    assert world.ended == [BlobReady(root)]
    assert max(most[:5]) <= 4
    assert limit - 1 <= max(most) <= limit  # one block may be on its way to the disk


def test_a_window_that_grew_on_recipes_is_not_filled_with_large_blocks() -> None:
    full = Shelf()
    root = blob_of(full, 300)
    config = replace(FetchConfig(), initial_window=2, max_window=2, batch=1, small_block=1000)
    world = World({node(1): Holder(full)}, config=config)
    world.fetch(root)
    swarm, windows, large = world.fetcher._swarm, [], []
    while world.heap:
        world.run(world.heap[0][0])
        for peer in swarm.peers.values():
            windows.append(peer.window)
            large.append(sum(not swarm.wants[digest].part.is_recipe for digest in peer.asked))
    assert max(windows) > 6
    assert max(large) <= config.max_window + config.batch


# --- large scenes -------------------------------------------------------------------------------------


def test_a_large_scene_is_scheduled_a_few_blocks_at_a_time_and_reports_its_progress() -> None:
    full = Shelf()
    roots = [blob_of(full, 6, seed) for seed in range(20)]
    files = [
        TreeEntry(str(number), root, open_recipe(full, BlockRef(root)).size)
        for number, root in enumerate(roots)
    ]
    root, size = full.put_blob([encode_tree(files)], BlobKind.TREE), sum(file.size for file in files)
    world = World({node(1): Holder(full)}, config=FetchConfig(max_open=5))
    world.give(Fetch(root, (node(1),), tentative=True))
    seen = set()
    while world.heap:
        world.run(until=world.heap[0][0])
        assert len(world.fetcher._swarm.wants) <= 5
        seen.add(world.fetcher.progress())
    assert world.ended == [BlobReady(root)]
    assert world.shelf == full
    assert set(world.saves.values()) == {1}
    assert {None, (root, 0, size)} < seen
    assert {received + missing for _, received, missing in seen - {None}} == {size}
    assert max(received for _, received, _ in seen - {None}) > 0.9 * size


@pytest.mark.parametrize("file", range(3))
def test_a_scene_does_not_fetch_again_what_has_arrived_for_an_early_batch(file: int) -> None:
    full = Shelf()
    batch = full.put_blob([encode_tree([TreeEntry("0", blob_of(full, 200, file), 0)])], BlobKind.TREE)
    scene = scene_on(full, files=3, blocks=200)
    world = World({node(1): Holder(full)}, config=FetchConfig(max_open=20))
    world.shelf.update({digest: data for digest, data in full.items() if data.startswith(b"MRC1")})  # recipes
    world.fetch(batch)
    world.run(until=0.1)
    world.fetch(scene)
    assert set(world.run()) == {BlobReady(batch), BlobReady(scene)}
    assert world.saves.total() == len(world.saves)
