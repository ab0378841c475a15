"""Jobs that lack machines."""

from __future__ import annotations

from mesh.model.problems.kinds import job_machines as kinds
from tests.problems.lab import Lab
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK

WITHOUT_CASE = {
    "job-machines-removed",
    "job-build-gone",
    "job-needs-newer-release",
    "job-machines-lack-software",
    "job-disks-full",
    "job-disks-full-uncollected",
    "job-disks-full-delivering",
    "job-site-unreachable",
    "job-outside-transfer-hours",
}


def _changed(lab: Lab, command: str, *options: str) -> str:
    job = lab.submit("--paused")
    lab.mesh(command, job, *options)
    lab.mesh("resume", job)
    return job


@case(kinds.no_machine)
def no_machine_has_its_tag(lab: Lab) -> Situation:
    return Situation(_changed(lab, "edit", "--tags", "gpu"))


@case(kinds.no_machine)
def its_only_machine_is_excluded(lab: Lab) -> Situation:
    return Situation(_changed(lab, "exclude", RACK))


@case(kinds.too_large)
def needs_more_memory_than_any_machine_has(lab: Lab) -> Situation:
    return Situation(lab.submit("--memory", "900 GB"))


@case(kinds.machines_do_not_render)
def restricted_to_a_machine_that_only_submits(lab: Lab) -> Situation:
    return Situation(_changed(lab, "edit", "--on", DESK))


@case(kinds.machines_off)
def its_only_machine_is_off(lab: Lab) -> Situation:
    job = lab.submit("--paused")
    lab.stop(RACK)
    lab.mesh("resume", job)
    return Situation(job, otherwise=lambda: lab.start(RACK))


@case(kinds.machines_drained)
def drained_machine_as_an_artist_sees_it(lab: Lab) -> Situation:
    lab.mesh("machine", "drain", RACK, on=RACK)
    return Situation(lab.submit())


@case(kinds.machines_drained)
def drained_machine_as_an_admin_sees_it(lab: Lab) -> Situation:
    lab.mesh("machine", "drain", RACK, on=RACK)
    return Situation(lab.submit(), seen_on=RACK)


@case(kinds.machines_held)
def its_machine_is_busy_for_an_hour(lab: Lab) -> Situation:
    lab.mesh("busy", "--for", "1h", on=RACK)
    return Situation(lab.submit(), otherwise=lambda: lab.mesh("free", on=RACK))
