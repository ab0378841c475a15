"""Deliveries, as the machine that writes the frames sees them."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path

from mesh.config.paths import Paths
from mesh.model.problems.kinds import deliveries as kinds
from mesh.model.status import JobState
from mesh.model.verdict import Verdict
from tests.problems.drives import begin, new_drive
from tests.problems.lab import Lab, until
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK

WITHOUT_CASE = {
    "delivery-frames-unavailable",
    "delivery-package-written-while-off",
    "delivery-writing-package",
}


def paused_job(lab: Lab) -> tuple[str, Path]:
    """Return a job, and the file of its second frame."""
    job = lab.submit("--paused")
    file = Path(lab.client().job(job).status.destination.replace("####", "0002"))
    file.parent.mkdir(parents=True, exist_ok=True)
    return job, file


def wait_until_written(lab: Lab, job: str) -> None:
    until(lambda: lab.client().job(job).status.verdict is Verdict.CURRENT, lab.client().jobs)


def render_onto_troubled_drive(lab: Lab, trouble: str) -> tuple[str, str, Callable[[], None]]:
    """Return the job, the mount point, and a function that ends the trouble."""
    drive = new_drive(lab)
    job, _ = paused_job(lab)
    end = begin(lab, drive.swapped() if trouble == "is swapped" else drive.troubled(trouble))
    lab.mesh("resume", job, on=RACK)
    return job, str(drive.mount), end


def _another_folder(lab: Lab) -> dict[str, Path]:
    return {"FOLDER": lab.farm.new_folder("local")}


@case(kinds.cannot_write)
def a_file_has_the_name_of_the_folder(lab: Lab) -> Situation:
    job, file = paused_job(lab)
    shutil.rmtree(file.parent)
    file.parent.touch()
    lab.mesh("resume", job)
    return Situation(job, otherwise=file.parent.unlink, values=_another_folder(lab))


@case(kinds.drive_absent)
def the_drive_of_a_delivery_is_unplugged(lab: Lab) -> Situation:
    job, _, plug_in = render_onto_troubled_drive(lab, "is unplugged")
    return Situation(job, otherwise=plug_in, values=_another_folder(lab))


@case(kinds.other_drive)
def the_drive_of_a_delivery_is_swapped(lab: Lab) -> Situation:
    job, _, swap_back = render_onto_troubled_drive(lab, "is swapped")
    return Situation(job, otherwise=swap_back)


@case(kinds.drive_silent)
def the_drive_of_a_delivery_hangs(lab: Lab) -> Situation:
    job, _, recover = render_onto_troubled_drive(lab, "hangs")
    return Situation(job, otherwise=recover)


@case(kinds.file_in_use)
def a_viewer_has_a_frame_open(lab: Lab) -> Situation:
    drive = new_drive(lab)
    job, file = paused_job(lab)
    lab.mesh("collect", job, "--deliver", "--overwrite")
    file.write_text("open in a viewer")
    drive.open_files.add(file)
    lab.mesh("resume", job)
    return Situation(job, otherwise=drive.open_files.clear)


@case(kinds.file_in_the_way)
def a_file_appears_under_the_name_of_a_frame(lab: Lab) -> Situation:
    job, file = paused_job(lab)
    file.write_text("somebody else's")
    lab.mesh("resume", job)
    lab.wait_for_state(job, JobState.DONE)
    return Situation(job)


@case(kinds.written_while_off)
def a_frame_is_written_while_the_node_is_off(lab: Lab) -> Situation:
    lab.is_spent = True
    job, file = paused_job(lab)
    lab.mesh("collect", job, "--deliver", "--overwrite")
    lab.stop(DESK)
    file.write_text("from a newer job")
    lab.farm.pass_night()
    lab.start(DESK)
    lab.mesh("resume", job)
    lab.wait_for_state(job, JobState.DONE)
    return Situation(job)


@case(kinds.files_kept)
def a_frame_is_retouched_while_its_update_renders(lab: Lab) -> Situation:
    job = lab.submit("--update", "--paused")
    file = Path(lab.client().job(job).status.destination.replace("####", "0002"))
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text("retouched")
    lab.mesh("resume", job)
    lab.wait_for_state(job, JobState.DONE)
    return Situation(job)


@case(kinds.destination_lost)
def the_record_of_a_delivery_is_lost(lab: Lab) -> Situation:
    job, _ = paused_job(lab)
    until(lambda: lab.client().job(job).status.durable, lab.client().jobs)
    lab.stop(DESK)
    shutil.rmtree(Paths.locate(lab.farm.environment(DESK)).deliveries)
    lab.start(DESK)
    return Situation(job, values=_another_folder(lab))
