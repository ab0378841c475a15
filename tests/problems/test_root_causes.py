"""A job that waits for others shows the cause and the fix of the first one."""

from unittest.mock import patch

from mesh.engines.contract import FailedHere
from mesh.model.ids import short
from tests.problems.job_steps import wait_for_problem
from tests.problems.lab import linux_only, new_lab

pytestmark = linux_only


def test_the_last_job_of_a_chain_offers_to_resume_the_first(tmp_path):
    with new_lab(tmp_path) as lab:
        first = lab.submit("--paused")
        third = lab.submit("--after", lab.submit("--after", first))
        problem, root = wait_for_problem(lab, third, "job-after-paused"), short(bytes.fromhex(first))
        assert problem.sentence.endswith(f"depends on shot1 ({root}), and that job is waiting: it is paused")
        assert problem.fixes[0].command == f"mesh resume {root}"
        assert f"mesh resume {root}" in lab.run("desk", "logs", third).stderr
        assert f"mesh resume {root}" in lab.run("desk", "doctor").stdout


def test_a_movie_has_the_error_of_its_segments_in_its_problem_and_its_logs(tmp_path):
    error = FailedHere(reason="frame 2 is 128x72")
    with (
        new_lab(tmp_path) as lab,
        patch("mesh.engines.movie.session.MovieSession.process", side_effect=error),
    ):
        shot = lab.submit("--movie", lab.folder / "shot.mp4", "--fps", 24)
        (movie,) = lab.client().job(shot).movies
        problem = wait_for_problem(lab, movie.job, "job-input-failed")
        assert problem.sentence.startswith("its encoding failed") and "128x72" in problem.sentence
        assert "128x72" in lab.mesh("logs", movie.job)
