"""Which jobs count as work for cloud machines, and how much."""

from dataclasses import replace

import pytest

from mesh.config.cloud import CloudConfig
from mesh.model.policy import JobPolicy
from mesh.model.status import JobState
from mesh.sched.view_types import ShareView, WaitView
from mesh.services.cloud.survey import _demand, _may_use_cloud
from tests.support.sched_bench import A, Bench
from tools.sim.farm import manifest


@pytest.fixture(scope="module")
def job():
    """100 frames of 4 buckets, of which 10 took a minute each."""
    bench = Bench()
    view = bench.machine.views.job(bench.submit(manifest(frames=100, buckets=4)))
    return replace(view, buckets_done=40, shares=(ShareView(A, 10, 40, 600.0, 0, 0),))


def test_the_work_is_estimated_from_the_rendered_frames_and_respects_a_frame_limit(job):
    assert (_demand(job).frames, _demand(job).seconds) == (90, 5400.0)
    assert _demand(replace(job, limit="1-20,30")).seconds == 21 * 60


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, True),
        ({"tags": ("gpu",)}, True),
        ({"tags": ("gpu", "licence")}, False),
        ({"on": (A,)}, False),
        ({"state": JobState.PAUSED}, False),
        ({"waits": WaitView(after=(b"j" * 32,))}, False),
        ({"policy": JobPolicy(site="paris")}, False),
        ({"policy": JobPolicy(site="cloud")}, True),
    ],
)
def test_only_jobs_that_the_machines_may_render_count(job, changes, expected):
    assert _may_use_cloud(replace(job, **changes), CloudConfig(tags=("gpu",))) is expected
