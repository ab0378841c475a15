"""Jobs that a user holds back, or that wait for their turn."""

from __future__ import annotations

import time

from mesh.model.problems.kinds import job_controls as kinds
from mesh.model.status import JobState
from tests.problems.job_steps import status_of, wait_for_problem
from tests.problems.lab import Lab, until
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK


@case(kinds.paused)
def paused(lab: Lab) -> Situation:
    return Situation(lab.submit("--paused"))


@case(kinds.paused)
def paused_job_that_only_another_machine_may_resume(lab: Lab) -> Situation:
    return Situation(lab.submit("--paused", on=RACK), seen_on=DESK)


@case(kinds.awaits_review)
def scout_frames_rendered(lab: Lab) -> Situation:
    return Situation(lab.submit("--scout", 1))


@case(kinds.files_taken_over)
def a_job_overwrites_one_that_awaits_review(lab: Lab) -> Situation:
    job = lab.submit("--scout", 1)
    wait_for_problem(lab, job, kinds.awaits_review.name)
    (lab.folder / status_of(lab, job).name / "scene.txt").write_text("2")
    lab.mesh(*lab.last_submit, "--overwrite")
    return Situation(job)


@case(kinds.starts_later)
def starts_in_two_hours(lab: Lab) -> Situation:
    return Situation(lab.submit("--start-at", time.strftime("%H:%M", time.localtime(time.time() + 7200))))


@case(kinds.frames_limited)
def limited_to_one_frame(lab: Lab) -> Situation:
    return _limited(lab, lab.submit("--paused"))


@case(kinds.scouts_limited)
def limit_leaves_out_the_scout_frame(lab: Lab) -> Situation:
    return _limited(lab, lab.submit("--paused", "--scout", 1))


def _limited(lab: Lab, job: str) -> Situation:
    lab.mesh("edit", job, "--frames", "1")
    lab.mesh("resume", job)
    return Situation(job)


@case(kinds.queued)
def second_in_its_queue(lab: Lab) -> Situation:
    lab.break_frames(1, 2, 3)
    first = lab.submit("--in-order", hangs=True)
    lab.wait_for_state(first, JobState.RUNNING)
    return Situation(lab.submit("--in-order", frames="4"), otherwise=lambda: lab.mesh("cancel", first))


@case(kinds.queued_after_failure)
def queued_behind_a_job_after_its_first_frame_has_failed(lab: Lab) -> Situation:
    lab.break_frames(1, 2, 3, 4)
    first = lab.submit("--in-order", "--paused", hangs=True)
    second = lab.submit("--in-order", "--paused", frames="4-5")
    lab.mesh("edit", second, "--frames", "4")
    lab.mesh("resume", second)
    until(lambda: status_of(lab, second).frames_failed, lab.client().jobs)
    lab.mesh("resume", first)
    lab.wait_for_state(first, JobState.RUNNING)
    lab.mesh("edit", second, "--frames", "all")
    return Situation(second, otherwise=lambda: lab.mesh("cancel", first))


@case(kinds.awaits_turn)
def outranked_by_another_job(lab: Lab) -> Situation:
    """A higher priority does not interrupt the running frame, so the problem stays."""
    lab.break_frames(1)
    first = lab.submit("--priority", 4, frames="1", hangs=True, on=RACK)
    lab.wait_for_state(first, JobState.RUNNING)
    job = lab.submit(frames="4")
    is_raised = {"edit": lambda: status_of(lab, job).priority == 4}
    return Situation(job, otherwise=lambda: lab.mesh("cancel", first, on=RACK), workarounds=is_raised)


@case(kinds.awaits_turn)
def machine_is_working_on_another_job(lab: Lab) -> Situation:
    lab.break_frames(1)
    first = lab.submit(frames="1", hangs=True, on=RACK)
    lab.wait_for_state(first, JobState.RUNNING)
    return Situation(lab.submit(frames="4"), otherwise=lambda: lab.mesh("cancel", first, on=RACK))


@case(kinds.awaits_turn)
def a_frame_of_another_job_hangs(lab: Lab) -> Situation:
    lab.break_frames(1)
    first = lab.submit(frames="1", hangs=True, on=RACK)
    lab.wait_for_state(first, JobState.RUNNING)
    job = lab.submit(frames="4")
    until(lambda: "on rack for over 1 minute" in status_of(lab, job).waiting, lab.client().jobs)
    assert f"mesh logs {status_of(lab, first).short} 1 --follow" in lab.mesh("logs", first)
    return Situation(job, otherwise=lambda: lab.mesh("cancel", first, on=RACK))


@case(kinds.awaits_turn)
def an_urgent_job_waits_for_a_long_frame(lab: Lab) -> Situation:
    lab.break_frames(1)
    first = lab.submit(frames="1", hangs=True)
    lab.wait_for_state(first, JobState.RUNNING)
    job = lab.submit("--priority", 10, frames="4")
    until(lambda: "on rack for over 1 minute" in status_of(lab, job).waiting, lab.client().jobs)
    assert f"mesh exclude {status_of(lab, first).short}" in status_of(lab, job).waiting
    return Situation(job)
