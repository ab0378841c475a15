"""A file that was not uploaded never goes unnoticed. One node submits and renders nothing, and another renders."""

from __future__ import annotations

import json
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from mesh.api.bodies.missing import MissingState
from mesh.api.terms import JobTerms
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Wish
from mesh.jobs.submission import JobWish, engine_of, prepare, submit
from mesh.model.status import JobState, JobStatus
from tests.integration.test_commands import mesh_command
from tests.support.real_nodes import is_done, job_in, wait_for
from tests.system.test_blender import planned, same
from tools.harness.processes import LOOPBACK, NodeProcess, running_mesh, start_node

SCRIPT = Path(__file__).with_name("blender_missing.py")
SCANNED = (
    *("multires_external", "bare_relative", "wrong_case", "colon_name", "seq_jp2", "strip_keyed_mute"),
    *("nested_scene", "hidden_instance_cache", "gn_import_input"),
)


@dataclass
class Farm:
    cases: Path
    desk: NodeProcess
    grace: NodeProcess

    def scene(self, case: str) -> Path:
        return self.cases / case / "film" / "shots" / "010" / "shot.blend"

    def run(self, *words: object) -> subprocess.CompletedProcess[str]:
        return mesh_command(self.desk.paths.home, *map(str, words))

    def render(self, case: str, output: Path, *more: object) -> tuple[str, JobStatus]:
        """Submit a case and compare its frames with Blender's own. Returns all that was printed, and the job."""
        done = self.run("submit", self.scene(case), "--name", case, "-o", output / "shot.####", *more)
        assert done.returncode == 0, done.stdout + done.stderr
        self.compare(case, output)
        with self.desk.connect() as client:
            return done.stdout + done.stderr, client.status().jobs[0]

    def compare(self, case: str, output: Path) -> None:
        references = sorted((self.cases / case).glob("alone.*.png"))
        assert references
        for alone in references:
            assert same(output / alone.name.replace("alone", "shot"), alone), alone.name

    def reports(self, job: str) -> list[str]:
        with self.desk.connect() as client:
            return [one.failure for one in client.attempts(job).attempts if one.failure]

    def waiting(self, case: str) -> tuple[JobStatus, list[list[str]]]:
        """Submit a case whose frames wait for the user. Returns the job, and the commands that `mesh files` proposes."""
        submitted = self.run("submit", self.scene(case), "--allow-scripts", "--detach", "--json")
        job = json.loads(submitted.stdout)["job"]
        with self.desk.connect() as client:

            def is_left_to_user(_status: object) -> bool:
                files = client.missing_files(job)
                return any(one.state is not MissingState.CHECKING and one.frames == "1-2" for one in files)

            wait_for(client, is_left_to_user)
            status = client.job(job).status
        lines = self.run("files", job).stdout.splitlines()
        return status, [shlex.split(line.partition(" mesh ")[2]) for line in lines if " mesh " in line]

    def collect(self, case: str, job: str, output: Path) -> None:
        done = self.run("collect", job, "-o", output / "shot.####")
        assert done.returncode == 0, done.stdout + done.stderr
        self.compare(case, output)


@pytest.fixture(scope="module")
def farm(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Farm]:
    cases, folder = tmp_path_factory.mktemp("cases"), tmp_path_factory.mktemp("mesh")
    built = subprocess.run([blender, "-I", SCRIPT, "--", cases], capture_output=True, text=True, check=False)
    assert built.returncode == 0, built.stdout[-2000:] + built.stderr
    for name, settings in (("grace", ""), ("desk", "slots = 0\n")):
        (folder / name).mkdir()
        (folder / name / "mesh.toml").write_text(f'{settings}[engines.blender]\nprograms = ["{blender}"]\n')
    with running_mesh(folder, ("grace", "desk"), environments={"grace": {"MESH_TEST_LIAR": "1"}}) as nodes:
        farm = Farm(cases, nodes["desk"], nodes["grace"])
        yield farm
        farm.desk.end()


@pytest.mark.parametrize("case", SCANNED)
def test_the_scan_finds_every_file_and_no_renderer_raises_an_alarm(
    farm: Farm, tmp_path: Path, case: str
) -> None:
    # The node keeps its Blender for scenes that are submitted from the same path.
    shutil.rmtree(farm.cases / "current", ignore_errors=True)
    shutil.copytree(farm.cases / case, farm.cases / "current")

    printed, job = farm.render("current", tmp_path)

    assert (farm.reports(job.job), job.warnings) == ([], ())
    assert ("letter case or Unicode form" in printed) == (case == "wrong_case")


def test_brushes_are_not_uploaded_and_need_not_exist(farm: Farm, blender: Path) -> None:
    plan = planned(blender, farm.scene("sculpt_mode"))

    assert ([file.name for file in plan.files], plan.problems) == (["shot.blend"], ())


def test_a_gap_in_a_sequence_is_reported_at_submit(farm: Farm, tmp_path: Path) -> None:
    gap = farm.scene("seq_gap").parent / "plate" / "plate_0002.png"

    refused = farm.run("submit", farm.scene("seq_gap"), "--detach")
    printed, job = farm.render("seq_gap", tmp_path, "--allow-missing")

    assert refused.returncode == 4
    assert f"A file is missing: {gap}." in refused.stderr
    assert f"without these missing files: {gap}" in printed
    assert farm.reports(job.job) == []


def test_a_file_that_the_submitters_blender_asks_for_too_is_uploaded(farm: Farm, tmp_path: Path) -> None:
    first, second, third = (
        farm.scene("computed_path").with_name(f"part{number}.obj") for number in (1, 2, 3)
    )

    printed, job = farm.render("computed_path", tmp_path)

    assert f"not uploaded: {first}" in printed
    assert any(str(third) in report for report in farm.reports(job.job))
    assert job.has_added_files
    assert job.warnings == (f"grace: Blender looked for these files and rendered without them: {second}",)


def test_a_scripts_modules_and_data_are_uploaded(farm: Farm, tmp_path: Path) -> None:
    printed, job = farm.render("script_data_file", tmp_path, "--allow-scripts")

    assert f"uploaded {farm.scene('script_data_file').with_name('track.csv')}" in printed
    assert job.warnings == ()


def test_one_confirmed_file_of_a_series_brings_those_of_the_jobs_other_frames(
    farm: Farm, tmp_path: Path
) -> None:
    printed, job = farm.render("script_series", tmp_path, "--allow-scripts")

    with farm.desk.connect() as client:
        uploaded = {file.path for file in client.plan(job.job).files}
    assert uploaded == {"shot.blend", *(f"steps/x00{frame}.txt" for frame in range(1, 6))}
    assert printed.count(": uploaded ") == 1
    assert job.warnings == ()


def test_files_can_be_added_by_hand(farm: Farm, tmp_path: Path) -> None:
    library = farm.cases / "library"

    _, job = farm.render("script_outside", tmp_path, "--allow-scripts", "--with", library)

    assert (farm.reports(job.job), job.warnings) == ([], ())


def test_a_file_outside_the_project_waits_for_permission(farm: Farm, tmp_path: Path) -> None:
    path = farm.cases / "library" / "track.csv"

    job, (upload, _) = farm.waiting("script_outside")
    refused = farm.run("files", job.short, "--upload", path)

    assert (job.frames_done, job.frames_failed, job.missing, job.has_added_files) == (
        0,
        0,
        (str(path),),
        False,
    )
    assert f"not uploaded: {path}; " in job.waiting
    assert job.waiting.endswith(f"see the files with: mesh files {job.short}")
    assert (refused.returncode, "--allow-outside" in refused.stderr) == (4, True)
    assert farm.run(*upload).returncode == 0
    farm.collect("script_outside", job.job, tmp_path)


def test_a_path_that_only_another_node_reports_is_uploaded_only_if_the_user_says_so(
    farm: Farm, tmp_path: Path
) -> None:
    path = farm.scene("script_on_one_node").with_name("salaries1.csv")

    job, (upload, _) = farm.waiting("script_on_one_node")

    with farm.desk.connect() as client:
        (missing,) = client.missing_files(job.job)
        assert (missing.path, missing.nodes, missing.state) == (
            str(path),
            ("grace",),
            MissingState.UNCONFIRMED,
        )
        assert {file.path for file in client.plan(job.job).files} == {"shot.blend"}
    assert farm.run(*upload).returncode == 0
    farm.collect("script_on_one_node", job.job, tmp_path)


def test_while_the_submitter_is_off_only_frames_wait_whose_files_it_has(
    farm: Farm, blender: Path, tmp_path: Path
) -> None:
    def submit_paused(case: str) -> str:
        wish = Wish(farm.scene(case), Options(allow_scripts=True), settings={"programs": [str(blender)]})
        job = JobWish(engine_of(wish.scene), wish, terms=JobTerms(paused=True))
        with farm.desk.connect() as client:
            name = submit(client, prepare(job)).job.hex()
            wait_for(client, lambda status: job_in(status, name).durable)
        return name

    free, held = submit_paused("script_optional"), submit_paused("script_on_one_node")
    farm.desk.end()
    assert mesh_command(farm.grace.paths.home, "resume", free, held).returncode == 0
    with farm.grace.connect() as client:
        warnings = job_in(wait_for(client, is_done(free)), free).warnings
        waiting = job_in(wait_for(client, lambda status: bool(job_in(status, held).missing)), held)

    assert waiting.state in (JobState.WAITING, JobState.RUNNING)
    assert [("ZeroDivisionError in track.py, line 3" in one, "override.csv" in one) for one in warnings] == [
        (True, False),
        (False, True),
    ]
    farm.desk = start_node("desk", farm.desk.paths.home, *LOOPBACK)
    with farm.desk.connect() as client:
        farm.collect("script_optional", free, tmp_path)
        wait_for(client, lambda status: bool(job_in(status, held).missing))
        assert farm.run("files", held, "--without", waiting.missing[0]).returncode == 0
        assert "FileNotFoundError" in job_in(wait_for(client, is_done(held)), held).warnings[0]
