"""The remaining time of a job whose frame takes longer than the others did."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from mesh.model.queues import QueueStatus
from mesh.model.units import Unit
from mesh.node.status.time_left import queue_of, time_left
from mesh.sched.view_types import ActivityView, ShareView
from tests.support.sched_bench import ME


def last_frame(**changes):
    """Three frames took a minute each, and the fourth reports that it is at 99.9 %."""
    activity = ActivityView(b"job", ME, Unit(4, 0, 1), 1, 0.999)
    return SimpleNamespace(
        activities=(replace(activity, **changes),),
        shares=(ShareView(ME, 3, 3, 180.0, 0, 0),),
        manifest=SimpleNamespace(picture=SimpleNamespace(files=("*.png",))),
        queue=QueueStatus(1, 2, False, "", seconds_left=0.06),
        eta=60.0,
        still=None,
        buckets_total=4,
        buckets_done=3,
        buckets_failed=0,
    )


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({"age": 60.0}, None), ({"age": 300.0}, 240.0), ({"age": 900.0, "stalled_for": 800.0}, None)],
)
def test_an_overdue_frame_never_has_no_time_left(changes, expected):
    view = last_frame(**changes)
    assert time_left(view) == queue_of(view).seconds_left == expected


def test_a_frame_that_is_on_time_keeps_its_estimate():
    assert time_left(last_frame(age=30.0, fraction=0.5)) == 30.0


def test_a_frame_that_may_hang_leaves_no_estimate_unless_the_other_frames_take_longer():
    view = last_frame(age=700.0, is_late=True, fraction=0.0)
    assert time_left(view) is None
    view.eta = 5000.0
    assert time_left(view) == 5000.0
