"""A machine that was removed from the farm learns why, and finishes its deliveries when it is invited again."""

from __future__ import annotations

import math
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

from mesh.model.status import JobState
from mesh.model.verdict import Verdict
from mesh.services.delivery.dispatcher import Dispatcher
from tests.problems.cases.deliveries import wait_until_written
from tests.problems.cases.remote_deliveries import the_submitter_is_removed_before_it_writes
from tests.problems.job_steps import status_of
from tests.problems.lab import linux_only, new_lab, until
from tests.week.model import DESK, RACK
from tools.harness.processes import LOOPBACK

pytestmark = linux_only


def test_a_job_that_returns_from_other_nodes_is_delivered(tmp_path):
    with new_lab(tmp_path) as lab:
        job = the_submitter_is_removed_before_it_writes.provoke(lab).subject
        lab.run(DESK, "join", "--headless", *LOOPBACK)  # it learns that it was removed
        for file in lab.farm.nodes[DESK].home.glob("records.sqlite*"):
            file.unlink()
        with patch.object(Dispatcher, "dispatch", return_value=math.inf):
            lab.start(DESK, code=lab.client(RACK).invite(1, 1.0))
            lab.wait_for_state(job, JobState.DONE)
            assert status_of(lab, job).verdict is not Verdict.CURRENT
        lab.submit("--paused")  # any news wakes the dispatcher
        wait_until_written(lab, job)
        assert len(list(Path(status_of(lab, job).destination).parent.glob("*.png"))) == 3


def test_a_machine_that_was_removed_while_off_is_told_that_its_new_code_is_still_good(tmp_path):
    with new_lab(tmp_path) as lab:
        job = the_submitter_is_removed_before_it_writes.provoke(lab).subject
        code = lab.client(RACK).invite(1, 1.0)
        assert "run the same command again" in lab.run(DESK, "join", code, "--headless", *LOOPBACK).stderr
        lab.start(DESK, code=code)
        lab.wait_for_state(job, JobState.DONE)
        wait_until_written(lab, job)


def test_a_reinstalled_machine_knows_no_more_about_its_old_jobs_than_the_others(tmp_path):
    with new_lab(tmp_path) as lab:
        job = the_submitter_is_removed_before_it_writes.provoke(lab).subject
        node = lab.start_namesake(DESK, "reinstalled", code=lab.client(RACK).invite(1, 1.0))
        with closing(node.connect()) as client:
            until(lambda: any(status.frames_done == 3 for status in client.jobs()), client.jobs)
            assert client.job(job).status.verdict_ms == status_of(lab, job, RACK).verdict_ms > 0
