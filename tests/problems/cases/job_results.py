"""Frames that have failed, have stalled or are outdated."""

from __future__ import annotations

from mesh.model.problems.kinds import job_results as kinds
from mesh.model.status import JobState
from tests.problems.lab import Lab, until
from tests.problems.registry import Situation, case

WITHOUT_CASE = {
    "job-frame-stalled",
}


@case(kinds.frames_failed)
def a_frame_fails(lab: Lab) -> Situation:
    lab.break_frames(2)
    job = lab.submit()
    lab.wait_for_state(job, JobState.FAILED)
    return Situation(job, prepare=lab.break_frames)


def _rendered_chain(lab: Lab, length: int) -> list[str]:
    """Render jobs that each come after the one before, and then a frame of the first again."""
    jobs = [lab.submit()]
    while len(jobs) < length:
        jobs.append(lab.submit("--after", jobs[-1]))
    lab.wait_for_state(jobs[-1], JobState.DONE)
    until(
        lambda: not lab.client().problems(), lab.client().problems
    )  # the collector now counts them as finished
    lab.mesh("rerender", jobs[0], "--frames", "1")
    return jobs


@case(kinds.outdated)
def the_job_before_is_rendered_again(lab: Lab) -> Situation:
    _, comp = _rendered_chain(lab, 2)
    return Situation(comp, otherwise=lambda: lab.mesh("resubmit", comp))


@case(kinds.depends_on_outdated)
def the_job_before_is_outdated(lab: Lab) -> Situation:
    *_, grade = _rendered_chain(lab, 3)
    return Situation(grade, otherwise=lambda: lab.mesh("resubmit", grade))
