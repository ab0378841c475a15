"""A Windows node in a farm of Linux nodes. It runs under Wine: docs/design/platforms.md lists what that cannot show."""

from __future__ import annotations

import hashlib
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import pytest
from PIL import Image

from mesh.api.bodies.machines import MachineRequest
from mesh.control.client import Client
from mesh.model.status import JobState
from tests.support import real_nodes
from tests.support.gltf_builder import little_room
from tests.support.real_nodes import PATIENCE, is_done
from tests.support.web_requests import WebUser
from tools.harness.processes import LOOPBACK, NodeProcess, start_node
from tools.harness.system_blender import blender_mesh
from tools.wine.machine import WindowsMachine, blender_python
from tools.wine.nodes import connect, has_ended, programs_of

FRAMES = 30
LINUX = MachineRequest(("ada", "grace"))
SETTINGS = r"""
threads = 1
unconfined = true

[engines.blender]
programs = ['{blender}']

[engines.command.copy]
run = ['python', '-S', '-c', 'import shutil, sys; shutil.copy(*sys.argv[1:])', '{{scene}}', '{{output}}']
output = ".bin"
"""

# Programs start several times more slowly under Wine, and the first node after a boot starts five Blenders to probe them.
wait_for = partial(real_nodes.wait_for, seconds=3 * PATIENCE)
run_on_linux = partial(subprocess.run, check=True, timeout=3 * PATIENCE)


@dataclass
class MixedFarm:
    windows: WindowsMachine
    ada: NodeProcess
    client: Client
    """Of the Linux node ada, which is the admin."""
    node: NodeProcess

    def mesh(self, *arguments: str) -> str:
        """Run a command on the Windows machine, and return its output."""
        done = self.windows.run("mesh", *arguments, environment={"MESH_HOME": str(self.node.home)})
        assert done.returncode == 0, f"{done.stdout}{done.stderr}\n{self.node.log()}"
        return done.stdout

    def job(self, name: str) -> str:
        status = wait_for(self.client, lambda status: any(job.name == name for job in status.jobs))
        return next(job.job for job in status.jobs if job.name == name)

    def renderers(self, job: str) -> set[str]:
        return {entry.node for entry in self.client.results(job, 0).entries}


@pytest.fixture(scope="module")
def farm(
    windows: WindowsMachine, blender: Path, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[MixedFarm]:
    home = windows.drive_c / "Zoë's data"
    home.mkdir()
    (home / "mesh.toml").write_text(SETTINGS.format(blender=blender_python()), "utf-8")
    with (
        blender_mesh(tmp_path_factory.mktemp("linux"), blender, LINUX.names) as linux,
        linux["ada"].connect() as client,
    ):
        node = start_node("win", home, *LOOPBACK, code=client.invite(1, 1.0), python=windows.python)
        farm = MixedFarm(windows, linux["ada"], client, node)
        try:
            connect(node).close()
            wait_for(
                client, lambda status: any(one.name == "win" and not one.exploring for one in status.nodes)
            )
            yield farm
        finally:
            farm.node.end()


def digests(folder: Path) -> dict[str, str]:
    return {file.name: hashlib.sha256(file.read_bytes()).hexdigest() for file in folder.glob("f.*")}


def test_a_command_template_passes_every_byte_on(farm: MixedFarm) -> None:
    data = bytes(range(256)) * 600 + b"\r\n\n"
    (farm.windows.drive_c / "input.bin").write_bytes(data)
    farm.mesh("submit", "input.bin", "--engine", "command", "--template", "copy", "-o", r"copies\f.####.bin")
    assert (farm.windows.drive_c / "copies/f.0001.bin").read_bytes() == data
    assert farm.renderers(farm.job("input")) == {"win"}


def test_built_in_frames_have_the_digests_of_linux(farm: MixedFarm, tmp_path: Path) -> None:
    scene = farm.windows.drive_c / "room.glb"
    scene.write_bytes(little_room().glb())
    options = ("--frames=1-2", "--resolution=48x32", "--samples=4", "--environment=sky", "--aov=all")
    farm.mesh("submit", r"C:\room.glb", *options, "--on", "win", "-o", r"C:\room\f.####.exr")
    assert farm.renderers(farm.job("room")) == {"win"}
    # Another farm, because this one could reuse the pixels.
    run_on_linux(
        (sys.executable, "-m", "mesh.cli", "submit", scene, *options, "-o", tmp_path / "f.####.exr"),
        env={**farm.ada.environment, "MESH_HOME": str(tmp_path / "home")},
    )
    assert len(digests(tmp_path)) == 2
    assert digests(farm.windows.drive_c / "room") == digests(tmp_path)


def test_it_serves_the_web_page(farm: MixedFarm) -> None:
    with connect(farm.node) as client:
        user = WebUser.of(client, shared=False).logged_in()
    page = user.get("/")
    assert (page.status, page.headers.get_content_type()) == (200, "text/html")
    assert {node["name"] for node in user.get("/v1/status").json["nodes"]} == {"ada", "grace", "win"}


def test_it_submits_and_renders_a_blend_file_and_delivers_every_frame_after_a_kill(
    farm: MixedFarm, blender: Path
) -> None:
    disk, client = farm.windows.drive_c, farm.client
    assert "blender" in {name for name, *_ in client.node("win").builds}, farm.node.log()
    for path, color in (("Shared Textures/red.png", "red"), ("film/maps/grün.png", "lime")):
        (disk / path).parent.mkdir(parents=True)
        Image.new("RGB", (4, 4), color).save(disk / path)
    script = Path(__file__).with_name("textured_scene.py")
    run_on_linux((blender, "-I", script, disk / "film"))

    # The Linux nodes wait, because they would finish before Blender has started under Wine.
    client.drain_machines(LINUX)
    output = ("--deliver", "--allow-outside", "-o", r"C:\film\renders\f.####.png")
    farm.mesh("submit", r"C:\film\shot.blend", "--frames", f"1-{FRAMES}", *output)
    job = farm.job("shot")
    wait_for(client, lambda _status: "win" in farm.renderers(job))

    programs = programs_of(farm.windows, farm.node.home)
    assert any("start.py" in " ".join(program.cmdline()) for program in programs), "Blender is among them"
    farm.node.kill()
    wait_for(client, lambda _status: all(map(has_ended, programs)))
    farm.node.end()
    assert client.job(job).status.state is not JobState.DONE

    client.resume_machines(LINUX)
    wait_for(client, is_done(job))
    assert farm.renderers(job) > {"win"}

    farm.node = start_node("win", farm.node.home, *LOOPBACK, python=farm.windows.python)
    frames = [disk / f"film/renders/f.{number:04d}.png" for number in range(1, FRAMES + 1)]
    with connect(farm.node) as restarted:
        wait_for(restarted, lambda _status: all(frame.exists() for frame in frames))
    for frame in frames:
        with Image.open(frame) as image:
            assert image.convert("RGB").getcolors() == [(32 * 24, (255, 255, 0))], (
                f"{frame.name} has both textures"
            )
