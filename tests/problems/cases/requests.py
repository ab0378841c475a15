"""Requests that are not jobs yet."""

from __future__ import annotations

import random
import shutil
import time
from collections.abc import Callable
from pathlib import Path
from unittest.mock import patch

from mesh.jobs.planning.planner import Planner
from mesh.model.problems.kinds import drives as drive_kinds
from mesh.model.problems.kinds import requests as kinds
from tests.problems.cases.deliveries import paused_job, wait_until_written
from tests.problems.drives import begin, new_drive, shrink_disk
from tests.problems.job_steps import wait_for_problem
from tests.problems.lab import Lab, until
from tests.problems.registry import Situation, case
from tests.problems.watcher import JOB_FILE, watch
from tests.week.painter import HEIGHT, WIDTH


def request(lab: Lab, *options: object, scene: Path | None = None) -> tuple[str, Path]:
    """Submit a shot whose scene does not exist yet, and return its ID and that file."""
    folder = lab.farm.new_folder("local")
    scene, output = scene or folder / "scene.txt", lab.folder / "out" / folder.name
    template = ("--engine", "command", "--template", "paint", "--resolution", f"{WIDTH}x{HEIGHT}")
    shot = ("--name", folder.name, "--frames", "1", "-o", output, "--deliver", "--wait-for-files")
    lab.mesh("submit", scene, *template, *shot, *options)
    return next(job.job for job in lab.client().jobs() if job.name == folder.name), scene


def request_after(lab: Lab, first: str) -> str:
    job, scene = request(lab, "--after", first)
    scene.write_text("1")
    return job


def request_for_troubled_drive(lab: Lab, *, is_swapped: bool) -> tuple[str, Callable[[], None]]:
    drive = new_drive(lab)
    output = drive.mount / "reused"
    wait_until_written(lab, lab.submit("-o", output))
    job, scene = request(lab, "-o", output)
    end = begin(lab, drive.swapped() if is_swapped else drive.troubled("is unplugged"))
    scene.write_text("1")
    return job, end


@case(kinds.queued)
def a_request_after_another(lab: Lab) -> Situation:
    first, scene = request(lab)
    return Situation(request_after(lab, first), otherwise=lambda: scene.write_text("1"))


@case(kinds.inspecting)
def a_scene_takes_long_to_inspect(lab: Lab) -> Situation:
    job, scene = request(lab)
    gate, place = [False], Planner.place

    def slowly(*arguments, **options):
        until(lambda: gate[0], lambda: "the planner was not released")
        return place(*arguments, **options)

    lab.keep(patch.object(Planner, "place", slowly))
    scene.write_text("1")
    time.sleep(90)  # its drive answers, so this is no hang
    return Situation(job, otherwise=lambda: gate.insert(0, True))


@case(kinds.files_awaited)
def a_scene_has_not_arrived(lab: Lab) -> Situation:
    job, scene = request(lab)
    return Situation(job, otherwise=lambda: scene.write_text("1"))


@case(kinds.file_misnamed)
def a_scene_arrives_in_another_letter_case(lab: Lab) -> Situation:
    job, scene = request(lab)
    export = scene.with_name(scene.name.upper())
    export.write_text("1")
    return Situation(job, otherwise=lambda: export.rename(scene))


@case(kinds.file_misnamed)
def the_folder_of_a_scene_has_another_letter_case(lab: Lab) -> Situation:
    export = lab.farm.new_folder("local") / "Export"
    job, scene = request(lab, scene=export.with_name("export") / "scene.txt")
    export.mkdir()
    (export / scene.name).write_text("1")
    return Situation(job, otherwise=lambda: export.rename(scene.parent))


@case(kinds.drive_absent)
def the_drive_of_an_awaited_scene_is_unplugged(lab: Lab) -> Situation:
    drive = new_drive(lab)
    wait_until_written(lab, lab.submit("-o", drive.mount / "earlier"))
    job, _ = request(lab, "-o", lab.farm.new_folder("local"), scene=drive.mount / "scene.txt")
    return Situation(job, otherwise=begin(lab, drive.troubled("is unplugged")))


@case(kinds.no_space)
def another_job_fills_the_disk(lab: Lab) -> Situation:
    first, first_scene = request(lab, "--paused")
    job, scene = request(lab)
    shrink_disk(lab, 5_000_000)
    first_scene.write_text(large_scene(3_000_000))
    until(lambda: not lab.client().job(first).status.is_request, lab.client().jobs)
    scene.write_text(large_scene(3_000_000))
    return Situation(job, otherwise=lambda: lab.mesh("delete", first))


@case(kinds.scene_too_large)
def a_scene_is_larger_than_the_disk(lab: Lab) -> Situation:
    job, scene = request(lab)
    sizes = shrink_disk(lab, 1_000_000)
    scene.write_text(large_scene(3_000_000))
    return Situation(job, otherwise=sizes.clear)


def large_scene(size: int) -> str:
    """The painter ignores white space, which is random so that the store cannot compress it away."""
    return "1" + "".join(random.choices(" \t\n\x0b\x0c\x1c\x1d\x1e", k=size))


@case(kinds.cannot_start)
def a_file_has_the_name_of_a_requests_folder(lab: Lab) -> Situation:
    job, scene = request(lab)
    folder = lab.folder / "out" / scene.parent.name
    shutil.rmtree(folder, ignore_errors=True)
    folder.parent.mkdir(exist_ok=True)
    folder.touch()
    scene.write_text("1")
    return Situation(job, otherwise=folder.unlink)


@case(kinds.cannot_start)
def an_old_frame_is_in_a_requests_way(lab: Lab) -> Situation:
    job, scene = request(lab)
    old = lab.folder / "out" / scene.parent.name / f"{scene.parent.name}.0001.png"
    old.parent.mkdir(parents=True, exist_ok=True)
    old.touch()
    scene.write_text("1")
    problem = wait_for_problem(lab, job, kinds.cannot_start.name)
    assert problem.sentence.endswith("To add an option, cancel this job and submit it again")
    return Situation(job, otherwise=old.unlink)


@case(kinds.refused)
def the_job_before_an_update_is_deleted(lab: Lab) -> Situation:
    first = lab.submit("--paused")
    job, _ = request(lab, "--update")
    lab.mesh("edit", job, "--after", first)
    lab.mesh("delete", first)
    return Situation(job)


@case(kinds.job_file)
def the_job_file_of_a_paused_shot_is_removed(lab: Lab) -> Situation:
    folder = lab.farm.new_folder("local")
    file, text = folder / "shot.toml", JOB_FILE + "wait-for-files = true\n"
    file.write_text(text)
    watch(lab, folder)
    (row,) = until(lab.client().jobs, lab.client().problems)
    lab.mesh("pause", row.job)
    file.unlink()
    return Situation(row.job, otherwise=lambda: file.write_text(text))


@case(kinds.after_paused)
def a_request_after_a_paused_job(lab: Lab) -> Situation:
    return Situation(request_after(lab, lab.submit("--paused")))


@case(kinds.after_blocked)
def a_request_after_a_held_delivery(lab: Lab) -> Situation:
    first, file = paused_job(lab)
    file.write_text("somebody else's")
    job = request_after(lab, first)
    lab.mesh("resume", first)
    return Situation(job, otherwise=file.unlink)


@case(kinds.after_stopped)
def a_request_after_a_cancelled_job(lab: Lab) -> Situation:
    first = lab.submit("--paused")
    job = request_after(lab, first)
    lab.mesh("cancel", first)
    return Situation(job)


@case(kinds.after_deleted)
def a_request_after_a_deleted_job(lab: Lab) -> Situation:
    first = lab.submit("--paused")
    job = request_after(lab, first)
    lab.mesh("delete", first)
    return Situation(job)


@case(kinds.drive_absent)
def the_drive_of_a_request_is_unplugged(lab: Lab) -> Situation:
    job, plug_in = request_for_troubled_drive(lab, is_swapped=False)
    return Situation(job, otherwise=plug_in)


@case(kinds.other_drive)
def the_drive_of_a_request_is_swapped(lab: Lab) -> Situation:
    job, swap_back = request_for_troubled_drive(lab, is_swapped=True)
    return Situation(job, otherwise=swap_back)


@case(kinds.drive_silent)
def the_drive_of_a_requests_scene_hangs(lab: Lab) -> Situation:
    drive = new_drive(lab)
    scene = drive.mount / "scene.txt"
    job, _ = request(lab, "-o", lab.folder / "frames", scene=scene)
    scene.write_text("1")
    recover = begin(lab, drive.troubled("hangs"))
    wait_for_problem(lab, str(drive.mount), drive_kinds.silent.name)

    def recover_and_render() -> None:
        recover()
        wait_until_written(lab, job)

    return Situation(job, otherwise=recover_and_render)
