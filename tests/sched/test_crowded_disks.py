"""Which scenes a node with a crowded disk needs, and what becomes of those that it postpones."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.features import SUPPORTED
from mesh.model.ids import Boot, Digest, NodeId
from mesh.model.policy import JobPolicy
from mesh.model.scene_parts import SceneParts
from mesh.sched.events import EditJobRegister, PeerInfo, PeerUp, SubmitJob
from mesh.sched.fairness.needed_scenes import Need
from mesh.wire.copies import CopyParts, CopyScene, SceneCopied
from mesh.wire.effects import BlobFailed, BlobReady, Fetch
from mesh.wire.jobs import Edit, EditName, JobOffer
from mesh.wire.stealing import WorkReturned
from tests.support.sched_bench import ME, A, B, Bench, sent
from tools.sim.farm import job_id, manifest
from tools.sim.scenarios import play

SHOTS = FIRST, SECOND, THIRD = [
    replace(manifest(frames=2, buckets=1), scene_root=Digest(bytes([number]) * 32), submitted_ms=number)
    for number in (1, 2, 3)
]
PEERS = A, B, NodeId(b"z" * 32)


def worker(last_priority=0):
    bench = Bench()
    bench.peer(A)
    keepers = Edit(EditName.KEEPERS, b"", 1, A, nodes=(A, ME))
    for shot in SHOTS:
        policy = JobPolicy(priority=JobPolicy().priority + last_priority * (shot is THIRD))
        bench.hear(A, JobOffer(job_id(shot), shot, policy, A, b"", (keepers,)))
    return bench


def needs(bench):
    return [bench.machine.views.need_for(shot.scene_root) for shot in SHOTS]


@pytest.mark.parametrize(("priority", "last"), [(0, Need.LATER), (1, Need.INSTEAD)])
def test_other_scenes_can_wait_only_while_the_node_has_work_that_goes_first(priority, last):
    bench = worker(priority)
    assert needs(bench).index(Need.NOW) == 2 * priority

    bench.tell(BlobReady(SECOND.scene_root))
    assert needs(bench) == [Need.INSTEAD, Need.NOW, Need.INSTEAD]

    bench.hear(A, WorkReturned(job_id(SECOND), (0, 2)))
    bench.wait(2.0)
    assert needs(bench) == [Need.INSTEAD, Need.NOW, last]


def test_the_scene_of_a_job_that_is_moved_to_the_front_is_needed_first():
    bench = worker()
    bench.tell(EditJobRegister(job_id(THIRD), EditName.FIRST))
    assert needs(bench) == [Need.INSTEAD, Need.INSTEAD, Need.NOW]


def test_a_restarted_keeper_does_not_fetch_the_scenes_of_all_jobs_whose_frames_it_owns():
    assert play("farm-crowded", 12, check_every=0)["scenes"] == 1


def test_postponed_scenes_are_reported_and_tried_again_in_their_order():
    bench = worker()
    bench.hear(A, CopyScene(job_id(THIRD)))
    for shot in reversed(SHOTS):
        bench.tell(BlobFailed(shot.scene_root, "no room", is_postponed=True))

    assert sent(bench.effects, SceneCopied) == [SceneCopied(job_id(THIRD), copied=False)]
    for shot in SHOTS:
        assert [one.root for one in bench.wait(3.1) if isinstance(one, Fetch)] == [shot.scene_root]


@pytest.mark.parametrize(
    ("edited", "register", "number", "fetched"),
    [
        (THIRD, EditName.FIRST, 0, THIRD),
        (FIRST, EditName.CANCELLED, 1, SECOND),
        (FIRST, EditName.PAUSED, 1, SECOND),
    ],
)
def test_a_postponed_scene_is_fetched_as_soon_as_it_is_next(edited, register, number, fetched):
    bench = worker()
    for shot in SHOTS:
        bench.tell(BlobFailed(shot.scene_root, "no room", is_postponed=True))

    effects = bench.tell(EditJobRegister(job_id(edited), register, number=number))

    assert [one.root for one in effects + bench.wait(0.1) if isinstance(one, Fetch)] == [fetched.scene_root]


def test_a_postponed_scene_is_fetched_when_the_job_ahead_is_demoted():
    bench = worker(last_priority=1)
    for shot in SHOTS:
        bench.tell(BlobFailed(shot.scene_root, "no room", is_postponed=True))

    effects = bench.tell(EditJobRegister(job_id(THIRD), EditName.PRIORITY, number=JobPolicy().priority))

    assert [fetch.root for fetch in effects + bench.wait(0.1) if isinstance(fetch, Fetch)] == [
        FIRST.scene_root
    ]


def test_a_postponed_scene_is_fetched_when_the_job_ahead_begins_to_wait_for_another():
    bench = worker()
    for shot in SHOTS:
        bench.tell(BlobFailed(shot.scene_root, "no room", is_postponed=True))

    effects = bench.tell(EditJobRegister(job_id(FIRST), EditName.AFTER, words=(job_id(THIRD).hex(),)))

    assert SECOND.scene_root in [
        fetch.root for fetch in effects + bench.wait(0.1) if isinstance(fetch, Fetch)
    ]


def test_a_postponed_scene_is_fetched_when_its_job_stops_waiting_for_another():
    bench = worker()
    bench.tell(EditJobRegister(job_id(THIRD), EditName.AFTER, words=(job_id(FIRST).hex(),)))
    bench.tell(BlobFailed(THIRD.scene_root, "no room", is_postponed=True))

    effects = bench.tell(EditJobRegister(job_id(FIRST), EditName.CANCELLED, number=1)) + bench.wait(0.1)

    assert [one.root for one in effects if isinstance(one, Fetch)] == [THIRD.scene_root]


@pytest.mark.parametrize(("kind", "parts"), [(CopyScene, None), (CopyParts, SceneParts(((1, 2),), 1))])
def test_a_postponed_copy_is_asked_of_another_node(kind, parts):
    bench = Bench()
    for node in PEERS:
        bench.tell(PeerUp(PeerInfo(node, Boot(1), features=SUPPORTED)))
    bench.tell(SubmitJob(job_id(FIRST), FIRST, ME, b"", parts=parts))

    def asked():
        bench.wait(20.0)
        return {node for node in PEERS if sent(bench.effects, kind, node)}

    before = asked()
    bench.hear(min(before), SceneCopied(job_id(FIRST), copied=False))

    assert len(asked()) == len(before) + 1
