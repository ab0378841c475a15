"""What commands say beside the problems, for a job that stands still without being in trouble."""

import time
from pathlib import Path
from unittest.mock import patch

import pytest

from mesh.control.fixes import post_fix
from mesh.jobs.results.client_delivery import ClientDelivery
from mesh.model.status import JobState
from mesh.node.orders.agent import OrderAgent
from mesh.node.status.obstacles import _template
from mesh.orders.book import OrderBook, Receipt
from mesh.orders.local import LocalOrders
from tests.problems.job_steps import let_desk_render, status_of, wait_for_problem
from tests.problems.lab import linux_only, new_lab, until
from tests.problems.machine_steps import kill
from tests.week.model import DESK, RACK


@linux_only
def test_frames_that_nothing_writes_have_a_command_that_fills_their_output(tmp_path):
    with new_lab(tmp_path) as lab:
        job = lab.submit("-o", lab.folder / "left", delivers=False)
        lab.wait_for_state(job, JobState.DONE)
        status = status_of(lab, job)
        command = f"mesh collect {status.short} --deliver"
        assert command in lab.mesh("show", job)
        assert command in lab.run(DESK, "jobs").stderr

        lab.mesh(*command.split()[1:])

        until(lambda: status_of(lab, job).frames_delivered == 3, lab.client().jobs)
        assert Path(status.destination.replace("####", "0003")).exists()
        assert command not in lab.run(DESK, "jobs").stderr


@linux_only
def test_an_edit_says_what_it_has_removed_and_that_failed_frames_need_a_retry(tmp_path):
    with new_lab(tmp_path) as lab:
        lab.break_frames(2)
        next_week = time.strftime("%Y-%m-%dT%H:%M", time.localtime(time.time() + 7 * 86400))
        job = lab.submit("--start-at", next_week, "--max-nodes", "3")
        assert "it now has no start time. Policy: at most 3" in lab.mesh("edit", job, "--start-at", "now")
        lab.wait_for_state(job, JobState.FAILED)
        edited = lab.run(DESK, "edit", job, "--max-nodes", "none")
        assert "it now has no limit on machines." in edited.stdout
        assert "1 failed frame; try again with: mesh retry" in edited.stderr


@linux_only
def test_files_that_a_killed_command_has_not_reported_are_not_in_the_way(tmp_path):
    with new_lab(tmp_path) as lab:
        job = lab.submit("-o", lab.folder / "left", delivers=False)
        lab.wait_for_state(job, JobState.DONE)
        with patch.object(ClientDelivery, "_report"):
            lab.mesh("collect", job, "-o", lab.folder / "left", "--frames", "1-2")
        first = Path(status_of(lab, job).destination.replace("####", "0001"))
        rendered = first.read_bytes()

        first.write_bytes(b"painted over")
        assert lab.run(DESK, "collect", job, "--deliver").returncode != 0

        first.write_bytes(rendered)
        lab.mesh("collect", job, "--deliver")
        until(lambda: status_of(lab, job).frames_delivered == 3, lab.client().jobs)


@linux_only
def test_exclude_and_resume_say_that_no_machine_is_left_and_the_doctor_groups_such_jobs(tmp_path):
    with new_lab(tmp_path) as lab:
        for job in [lab.submit("--paused") for _ in range(4)]:
            for words in (("exclude", job, RACK), ("resume", job)):
                note = lab.run(DESK, *words).stderr
                assert "0 of 1 machine can render it" in note and "mesh include" in note, note
        until(lambda: len(lab.client().problems()) == 4, lab.client().problems)
        report = lab.run(DESK, "doctor").stdout
        assert report.count("mesh include") == 1 and "3 more jobs have this kind of problem" in report


@linux_only
def test_a_job_does_not_take_a_machine_that_has_stopped_answering_for_switched_off(tmp_path):
    with new_lab(tmp_path) as lab, patch("mesh.node.status.machine_problems.diagnose", return_value=None):
        job = lab.submit("--paused")
        kill(lab, RACK)
        lab.mesh("resume", job)
        assert "off or frozen" in wait_for_problem(lab, job, "job-machines-off").message


@linux_only
def test_a_machine_confirms_its_own_restart_or_gives_the_reason_against_it(tmp_path):
    with new_lab(tmp_path) as lab:
        with patch.object(OrderAgent, "restart_obstacle", return_value="The port is taken."):
            refused = lab.run(RACK, "machine", "restart", RACK)
        assert refused.returncode and "The port is taken" in refused.stdout + refused.stderr
        # The node's own check has no effect, because a real restart would replace this process.
        with (
            patch.object(LocalOrders, "restart_checked", return_value=""),
            patch.object(OrderBook, "receipt", return_value=Receipt.PENDING),
        ):
            assert f"{RACK} restarts now" in lab.mesh("machine", "restart", RACK, on=RACK)


@pytest.mark.parametrize(
    ("build", "words"),
    [
        ("vray", "the command template vray"),
        ("vray 6.2", "version 6.2 of the command template vray"),
        ("povray shipped", "the command template povray"),
        ("povray shipped+3.8", "version 3.8 of the command template povray"),
    ],
)
def test_a_template_that_a_machine_lacks_is_named_with_its_version(build, words):
    assert _template(build) == words


@linux_only
def test_a_limit_that_leaves_a_machine_idle_and_a_cancelled_job_have_a_next_step(tmp_path):
    with new_lab(tmp_path) as lab:
        let_desk_render(lab)
        job = lab.submit("--paused", "--max-nodes", "1")
        (lift,) = until(lambda: status_of(lab, job).machines.fixes, lab.client().jobs)
        assert lift.command in lab.mesh("show", job)
        assert not post_fix(lab.client(), lift.request)
        assert (status_of(lab, job).max_nodes, status_of(lab, job).machines.fixes) == (0, ())
        lab.mesh("cancel", job)
        assert "mesh resubmit" in lab.mesh("show", job)
