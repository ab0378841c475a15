"""A real node of 03456bd shares a farm with a release that has new fields and enum values (`tests/support/future_release.py`)."""

from __future__ import annotations

from contextlib import ExitStack

from mesh.api.bodies.core import JobAction
from mesh.model.status import JobState
from tests.releases.test_future import PARTS, act
from tests.security.people import does, ended, is_over, job_once, submit
from tests.support import future_release
from tools.harness.processes import LOOPBACK, start_node, wait_for_members


def test_a_node_of_03456bd_is_sent_nothing_that_it_cannot_read(old, tmp_path):
    with ExitStack() as stack:
        later = start_node(
            "later", tmp_path / "later", *LOOPBACK, "--found", "--no-render", program=future_release.__name__
        )
        stack.callback(later.end)
        with later.connect() as client:
            code = client.invite(1, 1.0)
        released = start_node("released", tmp_path / "released", *LOOPBACK, code=code, python=old)
        stack.callback(released.end)
        wait_for_members(later, 2)
        assert " 0.1.0 " in does(later, "nodes")

        # Given a job that needs a new feature, one with a new field, a new register and a new kind of statement.
        needing = submit(later, b"scene", PARTS, category="later")
        noted = submit(later, b"scene", PARTS, category="noted")
        waiting = submit(later, b"scene", PARTS, tags=("absent",))
        job_once(released, waiting)
        act(later, waiting, JobAction.PAUSE)
        does(later, "rotate-key")
        job_once(later, needing, lambda job: "which no render machine has" in job.waiting)

        # The old node still renders ordinary jobs, and a cancel reaches it behind all of that.
        ordinary = submit(later, b"scene", PARTS, frames=2)
        assert job_once(later, ordinary, is_over).state is JobState.DONE
        act(later, waiting, JobAction.CANCEL)
        job_once(released, waiting, lambda job: job.state is JobState.CANCELLED)
        with released.connect() as client:
            status = client.status()
        assert {job.job for job in status.jobs} == {waiting, ordinary}
        assert job_once(later, noted).frames_done == 0
        assert not [event.text for event in status.events if "refused" in event.kind]

        with later.connect() as client:
            client.remove("released")
        log = ended(released)
        assert "removed" in log
        assert "connection closed" not in log
