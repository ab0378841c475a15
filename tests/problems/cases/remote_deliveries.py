"""Deliveries, as other machines than the submitter see them."""

from __future__ import annotations

import shutil
from pathlib import Path

from mesh.model.problems.kinds import remote_deliveries as kinds
from tests.problems.lab import Lab
from tests.problems.registry import Situation, case
from tests.week.model import RACK

WITHOUT_CASE = {"delivery-submitter-removed", "delivery-submitter-off"}


@case(kinds.held_elsewhere)
def a_file_is_in_the_way_on_the_submitter(lab: Lab) -> Situation:
    job = lab.submit("--paused")
    folder = Path(lab.client().job(job).status.destination).parent
    shutil.rmtree(folder, ignore_errors=True)
    folder.parent.mkdir(exist_ok=True)
    folder.touch()
    lab.mesh("resume", job)
    return Situation(job, seen_on=RACK, otherwise=folder.unlink)
