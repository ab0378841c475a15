"""When a scene stops coming to a node. Whole sites behind slow links are in `tools/sim/farm_links.py`."""

from __future__ import annotations

from dataclasses import replace

from mesh.model.ids import Boot, NodeId
from mesh.model.policy import JobPolicy
from mesh.sched.events import PeerInfo, PeerUp
from mesh.wire.effects import BlobComing, DropBlob, Fetch
from mesh.wire.jobs import Edit, EditName, JobOffer
from mesh.wire.ledger import JobSummary
from tests.support.sched_bench import Bench
from tools.sim.farm import job_id, manifest

ADA = NodeId(b"A" * 32)
KEEPERS = Edit(EditName.KEEPERS, b"", 1, ADA, nodes=(ADA,))


def test_a_scene_stops_coming_when_the_last_job_that_needs_it_is_over() -> None:
    bench = Bench()
    bench.peer(ADA)
    first = manifest(frames=1, buckets=1)
    second = replace(manifest(frames=2, buckets=1), name="another", scene_root=first.scene_root)
    for of in (first, second):
        bench.hear(ADA, JobOffer(job_id(of), of, JobPolicy(), ADA, b"", (KEEPERS,)))

    assert DropBlob(first.scene_root) not in bench.hear(ADA, JobSummary(job_id(first), 1, 0, True, ()))
    assert DropBlob(first.scene_root) in bench.hear(ADA, JobSummary(job_id(second), 2, 0, True, ()))


def test_a_scene_that_would_come_too_late_stops_and_goes_on_once_the_job_takes_longer() -> None:
    bench = Bench()
    bench.tell(PeerUp(PeerInfo(ADA, Boot(1), site="far away")))
    of = manifest(frames=100, buckets=1)
    bench.hear(ADA, JobOffer(job_id(of), of, JobPolicy(), ADA, b"", (KEEPERS,)))
    summary = JobSummary(job_id(of), 1, 0, False, (), seconds_left=30.0)
    bench.hear(ADA, summary)

    assert DropBlob(of.scene_root) in bench.tell(BlobComing(of.scene_root, 60.0))
    assert not any(isinstance(effect, Fetch) for effect in bench.wait(10.0))
    bench.hear(ADA, replace(summary, seconds_left=90.0))
    assert any(isinstance(effect, Fetch) for effect in bench.wait(4.0))


def test_a_scene_is_asked_for_again_after_a_mistake_of_ours() -> None:
    """Which may have come before it was asked for at all."""
    bench = Bench()
    bench.peer(ADA)
    of = manifest(frames=1, buckets=1)
    bench.hear(ADA, JobOffer(job_id(of), of, JobPolicy(), ADA, b"", (KEEPERS,)))
    effects = bench.machine.restart_after_error(bench.now) + bench.wait(1.0)
    assert any(isinstance(effect, Fetch) for effect in effects)
