"""Which jobs of a long queue the journal checks at each poll, and which of them count as stalled."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from mesh.model.problems.actions import JobRef
from mesh.model.problems.kinds import (
    job_controls,
    job_data,
    job_dependencies,
    job_machines,
    remote_deliveries,
)
from mesh.model.status import JobState
from mesh.node.journal import job_watch
from mesh.node.journal.job_watch import JobWatch

JOB, BEFORE = JobRef(bytes(32), "hall"), JobRef(b"b" * 32, "sky")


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


def is_stalled(monkeypatch, state, *, wait=None, delivery=None, full=()):
    monkeypatch.setattr(job_watch, "reasons", Mock())
    monkeypatch.setattr(job_watch, "wait_problem", Mock(return_value=wait))
    monkeypatch.setattr(job_watch, "delivery_problem", Mock(return_value=delivery))
    view = Mock(state=state, unlisted=False, activities=(), waits=Mock(full=full))
    return JobWatch._obstacle(Mock(), view) is not None


@pytest.mark.parametrize(
    ("wait", "expected"),
    [
        (job_dependencies.after_paused(JOB, before=BEFORE, cause=None), False),
        (job_dependencies.after_blocked(JOB, before=BEFORE, cause=None), False),
        (job_dependencies.after_cancelled(JOB, before=BEFORE), True),
        (job_machines.site_unreachable(JOB, sites="berlin"), True),
        (job_data.frames_offline_for_now(JOB, count=2, machines="ada", away_seconds=9, seconds_left=9), True),
    ],
    ids=lambda value: getattr(value, "kind", value),
)
def test_a_wait_is_a_stall_if_it_was_one_in_release_0_5_0(monkeypatch, wait, expected):
    assert is_stalled(monkeypatch, JobState.WAITING, wait=wait) == expected


@pytest.mark.parametrize("kind", [job_controls.frames_limited, job_controls.scouts_limited])
def test_a_job_that_is_limited_to_some_frames_is_not_stalled(monkeypatch, kind):
    assert not is_stalled(monkeypatch, JobState.WAITING, wait=kind(JOB, limit="1"))


@pytest.mark.parametrize(
    ("state", "full", "expected"),
    [
        (JobState.DONE, (), True),
        (JobState.PAUSED, (), False),
        (JobState.WAITING, (), False),
        (JobState.WAITING, (bytes(32),), True),
    ],
)
def test_a_held_delivery_is_a_stall_only_if_it_stops_the_job(monkeypatch, state, full, expected):
    held = remote_deliveries.held_elsewhere(JOB, submitter="ada")
    assert is_stalled(monkeypatch, state, delivery=held, full=full) == expected
