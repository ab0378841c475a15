"""The request for a job that replaces another. `tests/journeys/test_revisions.py` runs the command on real nodes."""

from __future__ import annotations

from dataclasses import replace

from mesh.api.bodies.jobs import ResubmitRequest
from mesh.api.terms import JobTerms
from mesh.control.client import Client
from mesh.model.ids import JobId
from mesh.model.policy import FrameOrder, JobPolicy
from mesh.sched.events import EditJobRegister
from mesh.services.jobs.successor import current_terms, successor_request
from mesh.wire.jobs import EditName
from tests.support.sched_bench import A, Bench
from tools.sim.farm import manifest

pytest_plugins = ("tests.support.cli_fixtures",)


def test_it_is_the_same_scene_rendered_alike_and_some_of_its_frames_may_be_enough(mesh, node, home):
    mesh("submit", "triangle.gltf", "--frames", "1-4", "--seed", "7", "--detach")
    (first,) = node.requests
    with Client.connect(home) as client:
        plan = client.plan("triangle")

    assert successor_request(plan, first.terms, ResubmitRequest(), node.status()) == first
    some = successor_request(plan, first.terms, ResubmitRequest("3-4", "eve@desk"), node.status())
    assert some == replace(first, frames=(3, 4), submitter="eve@desk")


def test_it_is_scheduled_as_the_old_job_was_after_its_edits_and_is_not_paused():
    bench, layout = Bench(), JobId(b"l" * 32)
    policy = JobPolicy(tags=("gpu",), on=(A,), order=FrameOrder.SCATTERED, after=(layout,), paused=True)
    job = bench.submit(manifest(), policy)
    bench.tell(EditJobRegister(job, EditName.PRIORITY, number=4))
    old = bench.machine.views.job(job)

    assert current_terms(old, old.after) == JobTerms(
        priority=4, tags=("gpu",), on=(A.hex(),), order=FrameOrder.SCATTERED, after=(layout.hex(),)
    )
