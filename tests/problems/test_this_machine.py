"""What the cases cannot show: exit codes, the reach of buttons, and problems that arise after a job has finished."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from functools import partial
from types import SimpleNamespace
from unittest.mock import patch

import pytest
import trio

from mesh.api.bodies.core import Nothing
from mesh.api.errors import RefusedByNode
from mesh.config.paths import Paths
from mesh.model.problems.fix import FixRole
from mesh.model.status import JobState
from mesh.model.verdict import Verdict
from mesh.node.rendering import input_space
from mesh.services.delivery.written import FollowUp
from mesh.system import resources
from tests.problems.cases.deliveries import paused_job, render_onto_troubled_drive, wait_until_written
from tests.problems.cases.remote_deliveries import the_submitter_is_invited_again
from tests.problems.cases.requests import large_scene
from tests.problems.drives import begin, new_drive, shrink_disk
from tests.problems.job_steps import wait_for_problem
from tests.problems.lab import Lab, linux_only, new_lab, until
from tests.problems.watcher import JOB_FILE, watch
from tests.support.one_process import fibers
from tests.week.model import DESK, RACK

pytestmark = linux_only


@pytest.fixture
def lab(tmp_path) -> Iterator[Lab]:
    with new_lab(tmp_path) as running:
        yield running


def film_with_a_huge_shot(lab: Lab) -> str:
    """Return the text of its job file."""
    shrink_disk(lab, 1_000_000)
    (lab.folder / "huge.txt").write_text(large_scene(3_000_000))
    (lab.folder / "small.txt").write_text("1")
    entries = (JOB_FILE.replace("scene", name) + f'output = "out/{name}"\n' for name in ("huge", "small"))
    return "update = true\n" + "".join(f"[[job]]\n{entry}" for entry in entries)


@pytest.mark.parametrize("options", [(), ("--deliver",)])
def test_an_update_fails_if_a_scene_can_never_fit_and_renders_its_other_shots(lab, options):
    file = lab.folder / "film.toml"
    file.write_text(film_with_a_huge_shot(lab))

    done = lab.run(DESK, "submit", file, *options)

    assert (done.returncode, "Free some space" in done.stdout + done.stderr) == (1, True), done
    assert wait_for_problem(lab, None, "request-scene-too-large").subject.name == "huge"
    wait_until_written(lab, "small")


def test_a_watched_shot_that_can_never_fit_needs_a_person(lab):
    (lab.folder / "film.toml").write_text(film_with_a_huge_shot(lab))
    watch(lab, lab.folder)
    assert wait_for_problem(lab, None, "request-scene-too-large").subject.name == "huge"


def test_a_command_that_waits_for_its_files_fails_if_they_can_never_fit(lab):
    shrink_disk(lab, 1_000_000)
    file = lab.folder / "shot.toml"
    file.write_text(f'{JOB_FILE}output = "out"\nwait-for-files = true\n')

    def arrive() -> None:
        until(lab.client().jobs, lambda: "nothing was submitted")
        (lab.folder / "scene.txt").write_text(large_scene(3_000_000))

    fibers.start(partial(trio.to_thread.run_sync, arrive))
    done = lab.run(DESK, "submit", file)

    assert (done.returncode, "will not help" in done.stdout + done.stderr) == (1, True), done


def test_a_movie_whose_frames_can_never_fit_stops_and_says_why(lab):
    def no_space(path):
        return resources.disk_usage(path)._replace(free=0)

    def in_a_bare_store(store, *arguments):
        """The disk has room for the frames in the store, but not for their copies."""
        bare = SimpleNamespace(get=store.get, folder=store.folder, usage=lambda: SimpleNamespace(bytes=0))
        with patch.object(input_space, "resources", SimpleNamespace(disk_usage=no_space)):
            return input_space.why_inputs_never_fit(bare, *arguments)

    with patch("mesh.node.rendering.executor.why_inputs_never_fit", in_a_bare_store):
        shot = lab.submit("--movie", lab.folder / "shot.mp4", "--fps", 24)
        problem = wait_for_problem(lab, None, "job-no-machine")
    assert "too little disk space" in problem.sentence
    lab.mesh(*next(fix for fix in problem.fixes if fix.action == "retry").arguments)
    (movie,) = lab.client().job(shot).movies
    wait_until_written(lab, movie.job)


def test_the_replace_button_covers_only_the_frames_that_were_asked_for(lab):
    job, _ = paused_job(lab)
    folder = lab.farm.new_folder("local")
    lab.mesh("collect", job, "--deliver", "--frames", "1-2", "-o", folder / "f.####.png")
    asked_for, other = folder / "f.0002.png", folder / "f.0003.png"
    for file in (asked_for, other):
        file.write_text("older")
    lab.mesh("resume", job)
    _keep, replace = wait_for_problem(lab, None, "delivery-file-in-the-way").fixes
    assert replace.role is FixRole.OWNER, "the page of this machine may not write to folders"
    assert replace.request.confirm

    lab.client()._post(Nothing, replace.request.path, replace.request.body)

    until(lambda: lab.client().job(job).status.verdict is Verdict.RENDERED, lab.client().jobs)
    assert (asked_for.read_bytes()[1:4], other.read_bytes()) == (b"PNG", b"older")


def test_a_finished_job_is_listed_when_its_drive_hangs(lab):
    drive, run, may_check = new_drive(lab), FollowUp.run, [False]

    async def check_later(follow_up, record, frames):
        if may_check[0]:
            await follow_up._in_thread(drive.mount.exists)
        return min(await run(follow_up, record, frames), trio.current_time() + 5)

    with patch.object(FollowUp, "run", check_later):
        job = lab.submit()
        wait_until_written(lab, job)
        assert not lab.client().problems()
        begin(lab, drive.troubled("hangs"))
        may_check[0] = True
        assert wait_for_problem(lab, None, "delivery-drive-silent").subject.id == job


def test_collecting_problems_touches_no_drive(lab):
    drive = new_drive(lab)
    job, _ = paused_job(lab)
    begin(lab, drive.troubled("hangs"))
    lab.mesh("resume", job, on=RACK)
    wait_for_problem(lab, None, "drive-silent")
    drive.touched.clear()
    assert lab.client().status().problems
    assert not drive.touched


def test_drives_lists_a_server_that_hangs_without_waiting_for_it(lab):
    _, mount, _ = render_onto_troubled_drive(lab, "hangs")
    assert f"{mount}: no answer within 10 s" in lab.mesh("drives")


def test_drives_lists_those_that_only_the_deliveries_know(lab):
    """A node of 0.4.0 keeps no list of drives."""
    drive = new_drive(lab)
    wait_until_written(lab, lab.submit())
    shutil.rmtree(Paths.locate(lab.farm.environment(DESK)).drives)
    assert f"{drive.mount}: mounted" in lab.mesh("drives")


@pytest.mark.parametrize("mount", ["/no/such/drive", "", "a\0b"])
def test_the_route_that_forgets_a_drive_refuses_an_unknown_one(lab, mount):
    with pytest.raises(RefusedByNode, match="No results were written"):
        lab.client()._post(Nothing, "/v1/drives/forget", {"mount": mount})


def test_a_submitter_that_was_invited_again_delivers_its_job(lab):
    job = the_submitter_is_invited_again.provoke(lab).subject
    wait_until_written(lab, job)
    assert lab.client().job(job).status.frames_delivered == 3
    assert not lab.client().problems()
    assert lab.client(RACK).job(job).status.verdict is Verdict.RENDERED
    for machine in (DESK, RACK):
        assert "not delivered" not in lab.mesh("jobs", on=machine)
    assert "was removed" not in lab.mesh("jobs")


@pytest.mark.parametrize("is_running", [False, True])
def test_a_shot_can_be_submitted_again_right_after_it_was_cancelled(lab, is_running):
    lab.break_frames(1, 2, 3)
    job = lab.submit(hangs=True) if is_running else lab.submit("--paused")
    lab.wait_for_state(job, JobState.RUNNING if is_running else JobState.PAUSED)
    lab.mesh("cancel", job)
    lab.mesh(*lab.last_submit)
