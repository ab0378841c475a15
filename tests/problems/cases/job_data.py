"""Jobs whose scene or frames are out of reach."""

from __future__ import annotations

import time

from mesh.model.problems.kinds import job_data as kinds
from mesh.model.status import JobState
from tests.problems.lab import Lab
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK

WITHOUT_CASE = {
    "job-forgotten",
    "job-files-missing",
    "job-scene-offline",
    "job-scene-removed",
    "job-scene-lost",
    "job-frames-on-removed-machines",
    "job-frames-offline",
    "job-frames-offline-irreplaceable",
    "job-frames-offline-for-now",
}


@case(kinds.may_run_elsewhere)
def another_machines_job_after_a_restart_alone(lab: Lab) -> Situation:
    lab.break_frames(1)
    job = lab.submit(frames="1", hangs=True)
    lab.wait_for_state(job, JobState.RUNNING, on=RACK)
    time.sleep(120)  # virtual time, in which the node saves its list of other machines
    lab.stop(RACK, kill=True)
    lab.stop(DESK, kill=True)
    lab.start(RACK)
    return Situation(job, seen_on=RACK, otherwise=lambda: lab.start(DESK))
