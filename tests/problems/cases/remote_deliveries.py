"""Deliveries, as other machines than the submitter see them."""

from __future__ import annotations

import shutil
from pathlib import Path

from mesh.model.problems.kinds import remote_deliveries as kinds
from mesh.model.status import JobState
from tests.problems.job_steps import wait_until_copied
from tests.problems.lab import Lab
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK
from tools.harness.processes import LOOPBACK


@case(kinds.submitter_removed)
def the_submitter_is_removed_before_it_writes(lab: Lab) -> Situation:
    lab.is_spent = True
    job = lab.submit("--paused")
    wait_until_copied(lab, job)
    lab.stop(DESK)
    lab.mesh("resume", job, on=RACK)
    lab.wait_for_state(job, JobState.DONE, on=RACK)
    lab.mesh("remove", DESK, on=RACK)
    return Situation(job, seen_on=RACK)


@case(kinds.submitter_rejoined)
def the_submitter_is_invited_again(lab: Lab) -> Situation:
    job = the_submitter_is_removed_before_it_writes.provoke(lab).subject
    lab.run(DESK, "join", "--headless", *LOOPBACK)  # it learns that it was removed
    lab.start(DESK, code=lab.client(RACK).invite(1, 1.0))
    return Situation(job, seen_on=RACK, otherwise=lambda: lab.mesh("delete", job, on=RACK))


@case(kinds.held_elsewhere)
def a_file_is_in_the_way_on_the_submitter(lab: Lab) -> Situation:
    job = lab.submit("--paused")
    folder = Path(lab.client().job(job).status.destination).parent
    shutil.rmtree(folder, ignore_errors=True)
    folder.parent.mkdir(exist_ok=True)
    folder.touch()
    lab.mesh("resume", job)
    return Situation(job, seen_on=RACK, otherwise=folder.unlink)


@case(kinds.submitter_off)
def frames_are_rendered_while_the_submitter_is_off(lab: Lab) -> Situation:
    job = lab.submit("--paused")
    wait_until_copied(lab, job)
    lab.stop(DESK)
    lab.mesh("resume", job, on=RACK)
    lab.wait_for_state(job, JobState.DONE, on=RACK)
    fetched = {"collect": lambda: len(list(Path.cwd().rglob("*.png"))) == 3}
    return Situation(job, seen_on=RACK, otherwise=lambda: lab.start(DESK), workarounds=fetched)
