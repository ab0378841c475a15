"""What the submitter lets holders evict, and what holders do about it."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.delivery import DeliveryState
from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import Boot, Digest, NodeId
from mesh.model.inputs import Inputs
from mesh.model.progressive import Progressive
from mesh.model.traits import Traits
from mesh.model.units import Unit
from mesh.sched.config import SchedConfig
from mesh.sched.events import (
    DeleteJob,
    FreeSpaceMeasured,
    PeerChanged,
    PeerInfo,
    RerenderFrames,
    Restore,
    ResultsDelivered,
    RetryJob,
    Start,
    WantFrames,
)
from mesh.sched.ledger.delivery import delivery_words
from mesh.sched.storage.eviction import FETCH_SECONDS
from mesh.wire.copies import CopyPixels, EvictionAllowed, EvictionRequest, PixelsCopied
from mesh.wire.effects import BlobFailed, BlobReady, Fetch, Pin, Unpin
from mesh.wire.jobs import Edit, EditName, JobEdits
from mesh.wire.ledger import AwayFact, Entry, LedgerDelta, ResultFact, SceneFact
from tests.support.sched_bench import ME, A, B, Bench, log_run, on_disk, sent
from tests.support.soak import few
from tools.sim.farm import manifest
from tools.sim.small_disks import small

ONE, TWO, THREE = (Digest(bytes([number]) * 32) for number in (1, 2, 3))
SIZE = 1000


def shot(*, files=("*.exr",), frames=2, **changes):
    of = manifest(
        frames=frames, buckets=changes.pop("buckets", 1), has_last_step=changes.pop("is_cut", False)
    )
    return replace(of, picture=replace(of.picture, files=files), **changes)


def whole(frame, pixels, **more):
    return Entry(result=ResultFact(Unit(frame, 0, 1), pixels, SIZE, 1.0, **more))


class Submitter(Bench):
    """It does not render. A has rendered the results."""

    def __init__(self, of, *entries, config=None):
        super().__init__(slots=0, config=config)
        self.tell(Start(0))
        self.peer(A)
        self.of, self.job, self._heights = of, self.submit(of), {}
        self.learn(*(entries or (whole(1, ONE), whole(2, TWO))))

    def learn(self, *entries, job=None, author=A):
        first = self._heights.get((job, author), 1)
        self._heights[job, author] = first + len(entries)
        self.hear(author, LedgerDelta(job or self.job, (log_run(author, Boot(1), first, entries),), ()))

    def deliver(self, *roots, written=(1, 2)):
        return self.tell(ResultsDelivered(self.job, roots, written))

    def allows(self, *roots, shortage=0, holder=A):
        answers = sent(self.hear(holder, EvictionRequest(self.job, roots, shortage)), EvictionAllowed)
        return [root for answer in answers for root in answer.roots]


def unpinned(effects, job):
    return [one.root for one in effects if isinstance(one, Unpin) and one.job == job]


def test_only_delivered_results_may_go_and_the_submitter_becomes_their_holder():
    desk = Submitter(shot())
    assert desk.allows(ONE, TWO, THREE, shortage=10**9) == []
    assert unpinned(desk.deliver(ONE), desk.job) == [ONE]
    assert desk.allows(ONE, TWO, THREE) == [ONE]
    assert ME in desk.machine.views.result_of(desk.job, ONE).holders


def test_a_second_result_of_a_delivered_frame_may_go_but_not_its_retake():
    desk = Submitter(shot(), whole(1, ONE), whole(1, TWO))
    desk.deliver(ONE)
    assert desk.allows(TWO) == [TWO]
    desk.tell(RerenderFrames(desk.job, "1"))
    desk.learn(whole(1, THREE, epoch=desk.machine.views.rerenders(desk.job)[0].epoch))
    assert desk.allows(THREE) == []


def test_an_undelivered_result_that_a_retake_replaces_goes_for_lack_of_room():
    desk = Submitter(shot())
    desk.tell(RerenderFrames(desk.job, "1"))
    assert (desk.allows(ONE, TWO), desk.allows(ONE, TWO, shortage=10**9)) == ([], [ONE])


def test_a_progressive_still_has_its_copies_and_a_result_to_confirm():
    of = shot(frames=1, buckets=16, traits=Traits(samples=4), progressive=Progressive(step=4))
    sums, picture = ResultFact(Unit(1, 0, 4), ONE, SIZE, 1.0), ResultFact(Unit(1, 4, 5), TWO, SIZE, 1.0, (B,))
    desk = Submitter(of, Entry(result=sums), Entry(result=picture))
    views = desk.machine.views
    desk.peer(B)
    assert (list(views.ended_frames(desk.job)[0]), list(views.single_copies(desk.job))) == ([1], [])
    assert [result.pixels for result in views.final_results(desk.job, 1)] == [TWO]
    desk.deliver(TWO)
    assert desk.allows(ONE, TWO) == [TWO]


def test_a_node_corrects_a_lack_of_room_that_it_has_reported_in_an_earlier_run():
    bench = Bench(boot=2)
    bench.peer(A)
    job = bench.offered(shot(), by=A)
    bench.hear(A, LedgerDelta(job, (log_run(ME, Boot(1), 1, [Entry(has_room=False)]),), ()))
    assert bench.machine.views.ledger_checksum(job)[0] == 3, "its scene, the old entry and the correction"
    assert not bench.machine.views.frame_ledger(job).facts.nodes_without_space


def test_a_retake_that_the_submitter_has_not_heard_of_stays():
    desk = Submitter(shot(), whole(1, ONE), whole(1, TWO, epoch=5))
    desk.deliver(ONE)
    assert desk.allows(TWO, shortage=10**9) == []


def test_pixels_that_two_frames_share_stay_until_both_are_written():
    desk = Submitter(shot(), whole(1, ONE), whole(2, ONE))
    desk.deliver(ONE, written=(1,))
    assert desk.allows(ONE, shortage=10**9) == []
    desk.deliver()
    assert desk.allows(ONE) == [ONE]


def rendered_again(again):
    desk = Submitter(shot())
    desk.deliver(ONE)
    desk.tell(BlobFailed(ONE, "its file is gone", (ME, A)))
    desk.tell(WantFrames(desk.job, 1))
    desk.wait(2)
    desk.tell(BlobFailed(ONE, "this node has checked", (ME,)))
    desk.learn(whole(1, again), author=B)
    return desk


@pytest.mark.parametrize("again", [ONE, THREE], ids=["the same pixels", "others"])
def test_a_frame_that_is_rendered_again_for_a_client_goes_for_lack_of_room_or_after_minutes(again):
    desk = rendered_again(again)
    desk.peer(B)
    assert (desk.allows(again), desk.allows(again, shortage=1)) == ([], [again])
    desk.wait(FETCH_SECONDS + 5)
    assert desk.allows(again) == [again]


def test_a_delivered_file_that_is_back_counts_again_when_its_substitute_is_missed():
    desk = rendered_again(THREE)
    desk.learn(Entry(away=AwayFact((THREE,), (B,))))
    assert Fetch(ONE, ()) in desk.wait(2)
    desk.tell(BlobReady(ONE))
    assert [one.pixels for one in desk.machine.views.final_results(desk.job, 1)] == [ONE]


def test_a_copy_on_a_machine_that_is_offline_is_no_second_copy():
    desk = Submitter(shot(), whole(1, ONE, holders=(B,)))
    assert list(desk.machine.views.single_copies(desk.job)) == [1]
    desk.peer(B)
    assert not desk.machine.views.single_copies(desk.job)


def test_a_retry_leaves_the_delivered_frames_that_only_a_preview_has_missed():
    desk = Submitter(shot())
    desk.hear(A, report(desk.job, ME))
    desk.tell(BlobFailed(ONE, "nobody has it", (ME, A)))
    desk.tell(RetryJob(desk.job))
    assert list(desk.machine.views.ended_frames(desk.job)[0]) == [1, 2]


def test_the_pieces_of_a_finished_frame_may_go_before_it_is_delivered():
    pieces = (
        Entry(result=ResultFact(Unit(1, at, at + 1), root, SIZE, 1.0)) for at, root in enumerate((ONE, TWO))
    )
    desk = Submitter(shot(frames=1, buckets=2, is_cut=True), *pieces)
    assert desk.allows(ONE, TWO) == []
    desk.learn(Entry(result=ResultFact(Unit(1, 2, 3), THREE, SIZE, 1.0)))
    assert desk.allows(ONE, TWO, THREE) == [ONE, TWO]


def test_a_frame_that_a_movie_has_not_read_goes_only_for_lack_of_room():
    desk = Submitter(shot())
    movie = desk.submit(replace(manifest("movie", 2, 1), inputs=Inputs(desk.job, (1, 2), desk.of.picture)))
    desk.deliver(ONE, TWO)
    assert desk.allows(ONE, TWO) == []
    assert desk.allows(ONE, TWO, shortage=1) == [ONE]
    desk.learn(whole(2, THREE), job=movie)
    assert desk.allows(ONE, TWO) == [TWO]


def test_the_last_copy_of_pixels_goes_only_for_lack_of_room():
    desk = Submitter(shot(files=()))
    desk.tell(FreeSpaceMeasured(100 * SIZE))
    desk.hear(A, report(desk.job, ME))
    assert unpinned(desk.deliver(ONE, TWO) + desk.wait(60), desk.job) == []
    assert desk.allows(ONE, TWO) == [ONE, TWO]
    assert unpinned(desk.tell(FreeSpaceMeasured(0)) + desk.wait(1.1), desk.job) == [ONE]


def test_a_bake_stays_whole_for_as_long_as_its_shot():
    config = replace(SchedConfig(), retain_seconds=100.0)
    desk = Submitter(
        shot(frames=1, traits=Traits(chained=True)), whole(1, ONE, pieces=bytes(32)), config=config
    )
    desk.deliver(ONE)
    assert desk.allows(ONE, shortage=10**9) == []
    reader = desk.submit(replace(manifest("shot", 1, 1), inputs=Inputs(desk.job, (1,), desk.of.picture)))
    desk.wait(90)
    desk.learn(whole(1, TWO), job=reader)
    desk.wait(90)
    assert set(desk.machine.views.jobs()) == {desk.job, reader}
    desk.tell(DeleteJob(reader))
    desk.wait(90)
    assert desk.machine.views.jobs() == ()


def test_two_other_nodes_keep_the_scene_of_a_finished_job():
    desk, nodes = Submitter(shot(), whole(1, ONE)), [NodeId(bytes([letter]) * 32) for letter in b"abcd"]
    for node in nodes:
        desk.peer(node)
        desk.learn(Entry(scene=SceneFact(held=True)), author=node)
    assert not any(desk.allows(desk.of.scene_root, holder=node) for node in nodes)
    desk.learn(whole(2, TWO))
    assert sum(not desk.allows(desk.of.scene_root, holder=node) for node in nodes) == 2


def test_a_frame_is_rendered_again_only_if_its_holders_lack_it():
    desk = Submitter(shot())
    desk.tell(BlobFailed(ONE, "this disk is full"))
    desk.tell(BlobFailed(TWO, "nobody has it", (ME, A)))
    for frame in (1, 2):
        desk.tell(WantFrames(desk.job, frame))
    desk.tell(RetryJob(desk.job))
    assert list(desk.machine.views.ended_frames(desk.job)[0]) == [1]


# --- holders --------------------------------------------------------------------------------------------


def report(job, author):
    words = delivery_words(DeliveryState.PENDING, (1,))
    return JobEdits(job, (Edit(EditName.DELIVERED, b"", 10_000, author, 1, words),))


def holder(features=SUPPORTED):
    """It holds a copy for B, of a job that A has submitted."""
    bench = Bench(slots=0)
    bench.peer(A)
    bench.peer(B)
    bench.tell(PeerChanged(PeerInfo(A, Boot(1), features=features)))
    job = bench.offered(shot(), by=A)
    bench.hear(B, CopyPixels(job, ONE, SIZE, (B,), entry=False))
    bench.tell(BlobReady(ONE))
    bench.hear(A, report(job, A))
    return bench, job


def test_a_holder_asks_at_once_about_a_copy_that_a_restarted_node_sends_late():
    bench, job = holder()
    bench.wait(300)
    bench.hear(B, CopyPixels(job, TWO, SIZE, (B,), entry=True))
    bench.tell(BlobReady(TWO))
    assert [one.roots for one in sent(bench.wait(2), EvictionRequest, to=A)] == [(TWO,)]


def test_a_holder_asks_until_the_submitter_itself_allows_it():
    bench, job = holder()
    assert 3 < len(sent(bench.wait(300), EvictionRequest, to=A)) < 12
    assert unpinned(bench.hear(B, EvictionAllowed(job, (ONE,))), job) == []
    assert unpinned(bench.hear(A, EvictionAllowed(job, (ONE, TWO))), job) == [ONE]
    assert sent(bench.wait(3600), EvictionRequest) == []


def test_a_node_that_refuses_a_copy_is_not_asked_for_each_of_the_others():
    bench = Bench()
    job = bench.submit(shot(frames=40))
    for frame in range(40):
        bench.finish(bench.render(), bytes([frame]))
    bench.peer(A)
    asked = sent(bench.wait(1.0), CopyPixels, to=A)
    for request in asked:
        asked += sent(bench.hear(A, PixelsCopied(job, request.pixels, copied=False)), CopyPixels, to=A)
    assert len(asked) == SchedConfig().copies_at_once
    assert list(bench.machine.views.single_copies(job)) == list(range(1, 41))


def test_nothing_is_evicted_of_a_job_whose_submitter_cannot_read_its_files():
    bench, _ = holder(SUPPORTED & ~Feature.EVICTION)
    assert sent(bench.wait(60), EvictionRequest) == []


def test_an_evictable_copy_is_neither_pinned_nor_fetched_after_a_restart():
    bench, job = holder()
    bench.wait(2)
    bench.hear(A, EvictionAllowed(job, (ONE,)))
    again = Bench(slots=0, boot=2)
    again.tell(Restore(on_disk(bench.effects)))
    again.tell(Start(0))
    again.peer(B)
    again.wait(60)
    assert not [one for one in again.effects if isinstance(one, Pin | Fetch) and one.root == ONE]


def test_a_node_asks_about_the_scene_of_a_finished_job_only_until_it_is_released():
    bench = Bench()
    bench.tell(Start(0))
    bench.peer(A)
    job = bench.offered(of := shot(), by=A)
    bench.hear(A, JobEdits(job, (Edit(EditName.CANCELLED, b"", 10_000, A, 1),)))
    assert sent(bench.wait(2), EvictionRequest)[0].roots == (of.scene_root,)
    assert Unpin(job, of.scene_root, expires=False) in bench.hear(A, EvictionAllowed(job, (of.scene_root,)))
    again = Bench(boot=2)
    again.tell(Restore(on_disk(bench.effects)))
    again.tell(Start(0))
    again.peer(A)
    assert sent(again.wait(60), EvictionRequest) == []


def test_an_answer_does_not_apply_to_a_newer_result_with_the_same_pixels():
    bench, job = holder()
    bench.wait(2)
    bench.hear(B, CopyPixels(job, ONE, SIZE, (B,), entry=False))
    assert unpinned(bench.hear(A, EvictionAllowed(job, (ONE,))), job) == []
    bench.wait(10)
    bench.hear(A, EvictionAllowed(job, (ONE,)))
    effects = bench.hear(B, CopyPixels(job, ONE, SIZE, (B,), entry=False))
    assert Fetch(ONE, (B,)) in effects and not sent(effects, PixelsCopied)


@pytest.mark.parametrize("seed", few(range(1000), 6))
def test_a_job_flows_through_small_disks(seed):
    small(seed, 4, None, 50)


def delivery(job, state):
    return JobEdits(job, (Edit(EditName.DELIVERED, b"", 10_000, A, 2, delivery_words(state, (1, 2))),))


def rendered_for_a(of):
    bench = Bench()
    bench.tell(Start(0))
    bench.peer(A)
    job = bench.offered(of, by=A)
    bench.hear(A, LedgerDelta(job, (log_run(A, Boot(1), 1, (whole(1, ONE), whole(2, TWO))),), ()))
    return bench, job


@pytest.mark.parametrize("state", DeliveryState)
def test_a_scene_gives_way_only_once_its_job_has_nothing_left_to_write(state):
    bench, job = rendered_for_a(of := shot())
    bench.hear(A, delivery(job, state))
    is_idle = state in (DeliveryState.DELIVERED, DeliveryState.REPLACED)
    assert bench.machine.finished_scenes() == ({(job, of.scene_root)} if is_idle else set())


def test_finished_scenes_are_listed_again_only_after_a_job_has_changed():
    bench, job = rendered_for_a(shot())
    assert not bench.machine.finished_scenes()
    bench.hear(A, delivery(job, DeliveryState.DELIVERED))
    assert (finished := bench.machine.finished_scenes())
    assert bench.machine.finished_scenes() is finished


def test_a_retake_keeps_the_scene_and_checks_what_is_left_of_it():
    desk = Submitter(shot())
    effects = desk.tell(RerenderFrames(desk.job, "1"))
    assert desk.machine.finished_scenes() == set()
    assert desk.of.scene_root in [one.root for one in effects if isinstance(one, Fetch)]


def test_a_submitter_that_has_restarted_also_checks_the_scene_for_a_retake():
    desk, again = Submitter(shot()), Bench(slots=0, boot=2)
    again.tell(Restore(on_disk(desk.effects)))
    again.tell(Start(0))
    again.peer(A)
    effects = again.tell(RerenderFrames(desk.job, "1"))
    assert desk.of.scene_root in [one.root for one in effects if isinstance(one, Fetch)]
