"""Which jobs of a long queue the journal checks at each poll."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from mesh.node.journal.job_watch import JobWatch


@pytest.mark.parametrize(("stalled", "polls"), [(2, 1), (80, 10)])
def test_stalled_jobs_do_not_wait_behind_the_queue_and_cost_a_bounded_time(stalled, polls):
    node, jobs = Mock(), range(450)
    node.core.scheduler.views.jobs.return_value = ()
    watch = JobWatch(node, Mock())
    watch._waiting = dict.fromkeys(jobs)
    watch._stalled_since = dict.fromkeys(jobs[-stalled:], 0)

    for _ in range(polls):
        watch.poll()

    assert set(jobs[-stalled:]) <= set(watch._changed)
    watch._changed.clear()
    watch.poll()
    assert len(watch._changed) <= 12
