"""Jobs that wait for other jobs."""

from __future__ import annotations

import time

from mesh.model.problems.kinds import job_dependencies as kinds
from mesh.model.status import JobState
from tests.problems.lab import Lab
from tests.problems.registry import Situation, case

WITHOUT_CASE = {
    "job-after-unknown",
    "job-input-pending",
    "job-input-rendered-again",
    "job-input-cancelled",
    "job-input-mixed",
    "job-input-unknown",
}


@case(kinds.after_running)
def after_a_running_job(lab: Lab) -> Situation:
    lab.break_frames(1)
    first = lab.submit(frames="1", hangs=True)
    second = lab.submit("--after", first)
    return Situation(second, otherwise=lambda: lab.mesh("edit", second, "--after", "none"))


@case(kinds.after_waiting)
def after_a_job_that_starts_later(lab: Lab) -> Situation:
    first = lab.submit("--start-at", time.strftime("%H:%M", time.localtime(time.time() + 7200)))
    return Situation(lab.submit("--after", first))


@case(kinds.after_blocked)
def after_a_job_that_no_machine_can_render(lab: Lab) -> Situation:
    first = lab.submit("--paused")
    lab.mesh("edit", first, "--tags", "gpu")
    lab.mesh("resume", first)
    return Situation(lab.submit("--after", first))


@case(kinds.after_blocked)
def third_in_a_chain_whose_first_is_cancelled(lab: Lab) -> Situation:
    first = lab.submit("--paused")
    third = lab.submit("--after", lab.submit("--after", first))
    lab.mesh("cancel", first)
    return Situation(third)


@case(kinds.after_failed)
def after_a_failed_job(lab: Lab) -> Situation:
    lab.break_frames(2)
    first = lab.submit("--paused")
    second = lab.submit("--after", first)
    lab.mesh("resume", first)
    return Situation(second, prepare=lab.break_frames)


@case(kinds.after_cancelled)
def after_a_paused_and_a_cancelled_job(lab: Lab) -> Situation:
    paused, cancelled = lab.submit("--paused"), lab.submit("--paused")
    job = lab.submit("--after", f"{paused},{cancelled}")
    lab.mesh("cancel", cancelled)
    return Situation(job)


@case(kinds.input_failed)
def a_frame_of_a_movies_shot_fails(lab: Lab) -> Situation:
    lab.break_frames(2)
    movie_file = lab.farm.new_folder("local") / "shot.mp4"
    shot = lab.submit("--movie", movie_file, "--fps", 24)
    lab.wait_for_state(shot, JobState.FAILED)
    (movie,) = lab.client().job(shot).movies
    return Situation(movie.job, prepare=lab.break_frames)
