"""A scene that is split by frame: who fetches which parts, and where their safety copies go."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.features import SUPPORTED
from mesh.model.ids import Boot
from mesh.model.policy import JobPolicy
from mesh.model.scene_parts import ALL_PARTS, FileSelection, SceneParts
from mesh.sched.events import PeerInfo, PeerUp, SubmitJob
from mesh.sched.notifications import UnitFailed
from mesh.wire.copies import CopyScene, SceneCopied
from mesh.wire.effects import BlobFailed, BlobReady, Fetch, Render, RenderFailed
from mesh.wire.jobs import Edit, EditName, JobOffer
from mesh.wire.stealing import StealRequest, WorkReturned
from tests.support.sched_bench import ME, A, Bench, sent, told
from tests.support.soak import few
from tools.sim.farm import IMPATIENT, farm, job_id, manifest

SHOT = manifest(frames=6, buckets=1)
ONE_EACH = SceneParts(tuple((frame, frame) for frame in range(1, 7)))


def key(part):
    return FileSelection(SHOT.scene_root, A, part).key


def fetched(effects):
    return [one.selection.part for one in effects if isinstance(one, Fetch) and one.selection]


def rendered(effects):
    return [(one.unit.frame, one.parts) for one in effects if isinstance(one, Render)]


def worker(parts=ONE_EACH, features=SUPPORTED):
    """A node that has the common files and no work."""
    bench = Bench()
    bench.tell(PeerUp(PeerInfo(A, Boot(1), features=features)))
    keepers = Edit(EditName.KEEPERS, b"", 1, A, nodes=(A, ME))
    bench.hear(A, JobOffer(job_id(SHOT), SHOT, JobPolicy(), A, b"", (keepers,)))
    bench.tell(BlobReady(SHOT.scene_root, parts))
    return bench


def with_all_frames(bench):
    return bench.hear(A, WorkReturned(job_id(SHOT), (0, 6)))


def test_a_frame_starts_when_its_own_files_are_here_and_only_the_next_two_are_fetched_ahead() -> None:
    bench = worker()

    effects = with_all_frames(bench)

    assert (fetched(effects), rendered(effects)) == ([0, 1, 2], [])
    assert rendered(bench.tell(BlobReady(key(0)))) == [(1, 0b1)]


def test_frames_whose_files_no_node_sends_wait_without_failing_and_others_go_first() -> None:
    bench = worker()
    with_all_frames(bench)
    bench.tell(BlobReady(key(1)))

    assert rendered(bench.tell(BlobFailed(key(0), "nobody has it"))) == [(2, 0b10)]
    bench.finish(bench.render())
    assert 0 in fetched(bench.wait(4.0))
    assert not told(bench.effects, UnitFailed)


def test_a_node_does_not_steal_more_of_a_job_while_its_files_cannot_be_had() -> None:
    bench = worker(SceneParts(((1, 6),)))
    with_all_frames(bench)

    effects = bench.tell(BlobFailed(key(0), "nobody has it")) + bench.wait(2.0)

    assert not [request for request in sent(effects, StealRequest) if request.wants]


def test_a_frame_that_read_another_frame_s_file_is_rendered_again_with_all_files() -> None:
    bench = worker(replace(ONE_EACH, here=0b111))
    with_all_frames(bench)
    first = bench.render()

    effects = bench.tell(RenderFailed(first.job, first.unit, first.attempt, "", needs_all=True))

    assert (fetched(effects), rendered(effects), told(effects, UnitFailed)) == ([3, 4, 5], [], [])
    assert [rendered(bench.tell(BlobReady(key(part)))) for part in (3, 4, 5)] == [[], [], [(1, ALL_PARTS)]]


def test_a_copy_for_release_0_1_0_is_confirmed_only_when_every_part_is_here() -> None:
    assert sent(worker().hear(A, CopyScene(job_id(SHOT))), SceneCopied)
    bench = worker(replace(ONE_EACH, here=0b11111), features=0)

    effects = bench.hear(A, CopyScene(job_id(SHOT)))

    assert (fetched(effects), sent(effects, SceneCopied)) == ([5], [])
    assert sent(bench.tell(BlobReady(key(5))), SceneCopied, to=A)


def test_a_submission_is_not_durable_while_only_its_common_files_are_copied() -> None:
    bench = Bench(slots=0)
    bench.peer(A)
    bench.tell(SubmitJob(job_id(SHOT), SHOT, ME, b"", parts=replace(ONE_EACH, here=0b111111)))

    bench.hear(A, SceneCopied(job_id(SHOT), copied=True))

    assert not bench.machine.views.job(job_id(SHOT)).durable


def split_farm(seed, nodes, frames, policy=None):
    """Each file is read by its frame and both neighbours."""
    made, shot = (
        farm(seed, nodes, config=IMPATIENT, bucket_seconds=lambda *_: 1.0, check_every=50),
        manifest(frames=frames, buckets=1),
    )
    made.world.steps = 1
    made.world.split[shot.scene_root] = tuple((frame - 1, frame + 1) for frame in range(1, frames + 1))
    made.start_all()
    job = made.submit(0, shot, policy)
    made.simulation.run(8.0)
    assert made.scheduler(0).views.job(job).durable
    return made, shot, job


def holdings(made, shot):
    return [made.world.parts(host, shot.scene_root).here for host in made.hosts[1:] if host.running]


def copies(made, shot):
    return [sum(parts >> number & 1 for parts in holdings(made, shot)) for number in range(len(shot.frames))]


@pytest.mark.parametrize("seed", few(range(10), 1))
def test_each_of_four_nodes_holds_a_part_of_the_cache_and_every_file_has_a_copy(seed) -> None:
    made, shot, job = split_farm(seed, 5, 100)
    assert min(copies(made, shot)) == 1

    made.run_until_done(job, 60.0)

    assert max(parts.bit_count() for parts in holdings(made, shot)) <= 40


@pytest.mark.parametrize("seed", few(range(10), 1))
def test_the_job_survives_its_submitter_and_then_another_node(seed) -> None:
    made, shot, job = split_farm(seed, 4, 70)

    made.kill(0)
    made.simulation.run(made.simulation.now + 10.0)
    assert min(copies(made, shot)) == 2
    made.kill(1)

    made.run_until_done(job, 90.0)
    made.check_results(job, shot)


def test_copies_of_a_paused_job_are_spread_evenly_and_replaced_when_their_holder_dies() -> None:
    made, shot, _ = split_farm(1, 7, 30, JobPolicy(paused=True))
    assert (set(copies(made, shot)), {parts.bit_count() for parts in holdings(made, shot)}) == ({2}, {10})

    made.kill(1)
    made.kill(4)
    made.simulation.run(made.simulation.now + 10.0)

    assert min(copies(made, shot)) >= 1
