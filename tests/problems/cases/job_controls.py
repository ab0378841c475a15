"""Jobs that a user holds back, or that wait for their turn."""

from __future__ import annotations

import time

from mesh.model.problems.kinds import job_controls as kinds
from mesh.model.status import JobState
from tests.problems.lab import Lab
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK

WITHOUT_CASE = {"job-files-taken-over", "job-queued-after-failure"}


@case(kinds.paused)
def paused(lab: Lab) -> Situation:
    return Situation(lab.submit("--paused"))


@case(kinds.paused)
def paused_job_that_only_another_machine_may_resume(lab: Lab) -> Situation:
    return Situation(lab.submit("--paused", on=RACK), seen_on=DESK)


@case(kinds.awaits_review)
def scout_frames_rendered(lab: Lab) -> Situation:
    return Situation(lab.submit("--scout", 1))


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


@case(kinds.awaits_turn)
def machine_is_working_on_another_job(lab: Lab) -> Situation:
    lab.break_frames(1)
    first = lab.submit(frames="1", hangs=True, on=RACK)
    lab.wait_for_state(first, JobState.RUNNING)
    return Situation(lab.submit(frames="4"), otherwise=lambda: lab.mesh("cancel", first, on=RACK))
