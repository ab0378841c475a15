"""What commands say beside the problems, for a job that stands still without being in trouble."""

import time
from pathlib import Path

import pytest

from mesh.model.status import JobState
from mesh.node.status.obstacles import _template
from tests.problems.job_steps import status_of
from tests.problems.lab import linux_only, new_lab, until
from tests.week.model import DESK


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
