"""A farm of the oldest compatible release is upgraded one machine at a time, while it renders."""

from __future__ import annotations

import subprocess
import sys
import zipfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

import mesh
from mesh.engines.builtin.self_check import SCENE
from mesh.model.status import JobState, JobStatus, MeshStatus, NodeState
from tests.support.real_nodes import PATIENCE, job_in, wait_for
from tests.system.test_addon import addon, channels, press
from tests.system.test_blender import same
from tests.system.test_lowest_versions import run
from tools.harness.processes import LOOPBACK, NodeProcess, start_node, wait_for_members

NEW = Path(sys.executable)
FRAMES, SAMPLES, SIZE = 8, "3", "48x32"
WORKERS = ("ada", "grace", "linus")


class Farm:
    """Machines that each run their own release, for the node and for commands."""

    def __init__(self, folder: Path, blender: Path, stack: ExitStack) -> None:
        self.folder, self.blender, self.stack = folder, blender, stack
        self.nodes: dict[str, NodeProcess] = {}
        self.pythons: dict[str, Path] = {}
        self.settings: dict[str, str] = {}

    def start(self, name: str, python: Path, *flags: str, code: str | None = None) -> None:
        home = self.folder / name
        home.mkdir(exist_ok=True)
        (home / "mesh.toml").write_text(
            f'threads = 1\n[engines.blender]\nprograms = ["{self.blender}"]\n' + self.settings.get(name, "")
        )
        node = start_node(name, home, *LOOPBACK, *flags, code=code, python=python)
        self.stack.callback(node.end)
        self.nodes[name], self.pythons[name] = node, python

    def upgrade(self, name: str) -> None:
        assert self.release(name) == "0.1.0"
        self.nodes[name].end()
        self.start(name, NEW)
        assert self.release(name) == mesh.__version__

    def release(self, name: str) -> str:
        with self.nodes[name].connect() as client:
            return client.program().version

    def run(self, name: str, *arguments: str | Path) -> str:
        return run(self.pythons[name], self.nodes[name], *arguments)

    def submit(self, name: str, *arguments: str | Path) -> str:
        """Return the id of the job, once every worker knows it."""
        with self.nodes[name].connect() as client:
            before = {job.job for job in client.status().jobs}
            self.run(name, "submit", *arguments, "--detach")
            (job,) = {job.job for job in client.status().jobs} - before
        self.wait(lambda status: job_in(status, job) is not None)
        return job

    def wait(self, wanted: Callable[[MeshStatus], bool]) -> None:
        """Wait until every worker has a status that is as wanted."""
        for name in WORKERS:
            with self.nodes[name].connect() as client:
                wait_for(client, wanted, 2 * PATIENCE)  # the old release may have to compile its renderer

    def wait_for_job(self, job: str, wanted: Callable[[JobStatus], bool]) -> None:
        self.wait(lambda status: (found := job_in(status, job)) is not None and wanted(found))

    def collect(self, name: str, job: str) -> list[Path]:
        self.wait_for_job(job, lambda found: found.state is JobState.DONE)
        self.run(name, "collect", job, "-o", self.folder / job)
        return sorted(file for file in (self.folder / job).iterdir() if file.suffix in (".png", ".exr"))


@pytest.fixture
def farm(old: Path, blender: Path, tmp_path: Path) -> Iterator[Farm]:
    """Three old workers, of which ada and linus are admins, and an idle machine of each release."""
    with ExitStack() as stack:
        farm = Farm(tmp_path, blender, stack)
        farm.start("ada", old, "--found")
        with farm.nodes["ada"].connect() as client:
            code = client.invite(4, 1.0)
        farm.start("grace", old, code=code)
        farm.start("linus", old, code=code)
        farm.start("old-laptop", old, "--no-render", code=code)
        farm.start("new-laptop", NEW, "--no-render", code=code)
        for node in farm.nodes.values():
            wait_for_members(node, len(farm.nodes))
        with farm.nodes["ada"].connect() as client:
            client.grant("linus")
        farm.wait(lambda status: any((node.name, node.role) == ("linus", "admin") for node in status.nodes))
        farm.wait(lambda status: not any(node.exploring for node in status.nodes))
        yield farm


def all_same(found: list[Path], expected: list[Path]) -> bool:
    assert [file.name for file in found] == [file.name for file in expected] != []
    return all(map(same, found, expected))


def cancel_across_releases(farm: Farm, scene: Path, submitter: str, admin: str) -> str:
    assert farm.release(submitter) != farm.release(admin)
    job = farm.submit(submitter, scene, "--engine", "sleep", "--paused")
    farm.run(admin, "cancel", job)
    farm.wait_for_job(job, lambda found: found.state is JobState.CANCELLED)
    return job


def remove_across_releases(farm: Farm, machine: str, admin: str) -> None:
    assert farm.release(machine) != farm.release(admin)
    with farm.nodes[admin].connect() as client:
        client.remove(machine)
    # The node stops by itself once it has verified its removal. No worker may merely take it for dead.
    farm.nodes[machine].process.wait(150)
    assert "removed" in farm.nodes[machine].log()
    for name in WORKERS:
        with farm.nodes[name].connect() as client:
            wait_for(client, lambda status: all(node.name != machine for node in status.nodes))


def test_a_farm_is_upgraded_one_machine_at_a_time_and_loses_nothing(
    farm: Farm, blender: Path, tmp_path: Path
) -> None:
    script = Path(__file__).with_name("blender_upgrade_scene.py")
    subprocess.run([blender, script, str(FRAMES), SAMPLES, SIZE, tmp_path], check=True, capture_output=True)
    expected = sorted((tmp_path / "expected").iterdir())
    shot = (tmp_path / "shot.blend", "--blender", "4.5", "--samples", SAMPLES, "--resolution", SIZE)
    gltf = (SCENE, "--frames", "1-2", "--samples", "4", "--resolution", "32x32", "--aov", "all")

    # Given two unfinished jobs of the old release. Frame limits keep them unfinished on a machine of any speed.
    blender_job = farm.submit("ada", *shot, "--paused")
    builtin_job = farm.submit("grace", *gltf, "--paused", "--on", "grace")
    for name, job, limit in (("ada", blender_job, "1-2"), ("grace", builtin_job, "1")):
        farm.run(name, "edit", job, "--frames", limit)
        farm.run(name, "resume", job)
    farm.wait_for_job(builtin_job, lambda job: job.frames_done == 1)
    farm.wait_for_job(blender_job, lambda job: job.frames_done == 2)

    def upgrade_while_rendering(name: str, last_frame: int) -> None:
        farm.run("linus", "edit", blender_job, "--frames", f"1-{last_frame}")
        farm.upgrade(name)
        farm.wait_for_job(blender_job, lambda job: job.frames_done == last_frame)
        farm.wait(lambda status: all(node.state is NodeState.ALIVE for node in status.nodes))

    # When the submitter is upgraded, the releases cooperate in both directions.
    upgrade_while_rendering("ada", 4)
    farm.wait(lambda status: not any(node.exploring for node in status.nodes))
    on_old_node = farm.submit("ada", *shot, "--frames", "5", "--on", "linus")
    assert all_same(farm.collect("grace", on_old_node), expected[4:5])
    cancelled = [
        cancel_across_releases(farm, SCENE, submitter="grace", admin="ada"),
        cancel_across_releases(farm, SCENE, submitter="ada", admin="linus"),
    ]
    remove_across_releases(farm, "old-laptop", admin="ada")
    remove_across_releases(farm, "new-laptop", admin="linus")

    # When the others follow, both jobs finish with the right pixels.
    upgrade_while_rendering("grace", 5)
    upgrade_while_rendering("linus", 7)
    farm.run("ada", "edit", blender_job, "--frames", f"1-{FRAMES}")
    farm.run("grace", "edit", builtin_job, "--frames", "1-2")

    assert all_same(farm.collect("linus", blender_job), expected)
    all_new = farm.submit("grace", *gltf, "--on", "grace")
    assert all_same(farm.collect("ada", builtin_job), farm.collect("ada", all_new))
    for job in cancelled:
        farm.wait_for_job(job, lambda found: found.state is JobState.CANCELLED)
    farm.wait(lambda status: sorted(node.name for node in status.nodes) == list(WORKERS))
    for name in WORKERS:
        assert "Traceback" not in farm.nodes[name].log()


def test_the_released_add_on_works_with_this_release(old: Path, blender: Path, tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    (home / "mesh.toml").write_text(
        "[listen]\nhost = '127.0.0.1'\nport = 0\n[discovery]\nenabled = false\n"
        f"[engines.blender]\nprograms = ['{blender}']\n"
    )
    # After an upgrade in place, the path that the old add-on has stored leads to the new program.
    source, archive, location = old.parents[1] / "source", tmp_path / "old.zip", "render_mesh/installed.json"
    with zipfile.ZipFile(addon(home, tmp_path)) as current, zipfile.ZipFile(archive, "w") as released:
        released.writestr(location, current.read(location))
        for file in (source / "mesh" / "addon" / "render_mesh").iterdir():
            released.write(file, f"render_mesh/{file.name}")

    result = press([blender, source / "tests" / "system" / "addon_press.py", archive, tmp_path], tmp_path, {})

    assert result["frame"]["trouble"] == result["animation"]["trouble"] == ""
    assert channels(tmp_path / "meshed.exr") == channels(tmp_path / "alone.exr") != {}
    assert [Path(path).is_file() for path in result["expected"]] == [True] * 3
