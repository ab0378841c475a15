"""Results leave the caches once they are delivered, and are then read from their files. The nodes run in this process."""

from __future__ import annotations

import json
import random
import shutil
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path
from unittest.mock import patch

import pytest
from PIL import Image

from mesh.blocks.delivered import DeliveredIndex
from mesh.control.client import Client
from mesh.model.frames import parse_frames
from tests.support.one_process import one_process
from tests.support.one_process.disks import bytes_in, evicting_at_once, small_disks
from tests.support.real_nodes import job_in, wait_for
from tools.harness import fork_server
from tools.harness.processes import NodeProcess, running_mesh

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")

FRAME = 100_000
rendered: list[int] = []


def content(scene: str, frame: int) -> bytes:
    return random.Random(f"{scene} {frame}").randbytes(1000 if scene == "small" else FRAME)


def render(scene: str, frame: str, output: str) -> None:
    rendered.append(int(frame))
    if output.endswith(".png"):
        time.sleep(3)  # of the virtual clock
        Image.frombytes("RGB", (160, 160), content(scene, int(frame))).save(output)
    else:
        Path(output).write_bytes(content(Path(scene).read_text(), int(frame)))


@dataclass
class Farm:
    """`desk` submits, and `rack` renders."""

    nodes: dict[str, NodeProcess]
    clients: dict[str, Client]
    sizes: dict[Path, int]
    folder: Path = field(default_factory=Path)

    def run(self, machine: str, *words: object) -> str:
        done = fork_server.run_mesh(self.nodes[machine].environment, *words, timeout=600)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    def submit(self, name: str, frames: int, *words: object) -> str:
        (self.folder / name).write_text(name)
        options = (
            "--engine",
            "command",
            "--template",
            "noise",
            "--resolution",
            "8x8",
            "--frames",
            f"1-{frames}",
        )
        self.run("desk", "submit", self.folder / name, *options, *words)
        return self.clients["desk"].jobs()[0].job

    def wait(self, job: str, is_there):
        return job_in(wait_for(self.clients["desk"], lambda mesh: is_there(job_in(mesh, job)), 600), job)

    def delivered(self, name: str, frames: int, *words: object) -> str:
        job = self.submit(name, frames, "-o", self.folder / "out" / "#.bin", *(words or ("--deliver",)))
        self.wait(job, lambda status: status.delivery == "delivered")
        time.sleep(6)  # of the virtual clock, in which the nodes do all that is due
        return job

    def resize(self, **frames: int) -> None:
        """Give machines disks with room for so many frames."""
        self.sizes.update({self.nodes[machine].home: count * FRAME + 50 for machine, count in frames.items()})
        time.sleep(2.5)

    def cached_frames(self, machine: str) -> int:
        return bytes_in(self.nodes[machine].home) // FRAME

    def has_files(self, folder: str, name: str, frames: int) -> bool:
        files = {int(file.stem): file.read_bytes() for file in (self.folder / folder).glob("*.bin")}
        return files == {frame: content(name, frame) for frame in range(1, frames + 1)}


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    root, sizes = tmp_path_factory.mktemp("eviction"), {}
    fork_server.enable()
    for machine in ("desk", "rack"):
        (root / machine).mkdir()
        run = json.dumps([sys.executable, "-IS", __file__, "{scene}", "{frame}", "{output}"])
        (root / machine / "mesh.toml").write_text(
            f'slots = {int(machine == "rack")}\n[engines.command.noise]\nrun = {run}\noutput = ".bin"\n'
            f'[engines.command.grey]\nrun = {run}\noutput = ".png"\n'
        )
    with (
        one_process(scripts={__file__: render}),
        small_disks(sizes),
        running_mesh(root, ("desk", "rack")) as nodes,
    ):
        clients = {name: node.connect() for name, node in nodes.items()}
        wait_for(clients["desk"], lambda mesh: not any(node.exploring for node in mesh.nodes))
        yield Farm(nodes, clients, sizes)
        for client in clients.values():
            client.close()


@pytest.fixture
def farm(running, tmp_path):
    running.folder = tmp_path
    rendered.clear()
    yield running
    if jobs := running.clients["desk"].jobs():
        running.clients["desk"].delete_jobs(*(job.job for job in jobs))
    running.resize(desk=0, rack=0)
    running.resize(desk=1000, rack=1000)


@pytest.mark.parametrize("mode", ["--deliver", "--wait"])
def test_a_job_that_is_larger_than_all_disks_arrives(farm, mode):
    farm.resize(desk=5, rack=8)
    farm.delivered("shot", 16, mode if mode == "--deliver" else "--overwrite")
    assert farm.has_files("out", "shot", 16)
    assert sorted(rendered) == list(range(1, 17))


def test_delivered_frames_stay_in_a_cache_that_has_room(farm):
    job = farm.delivered("shot", 3)
    shutil.rmtree(farm.folder / "out")
    farm.run("desk", "collect", job, "-o", farm.folder / "again" / "#.bin")
    assert farm.has_files("again", "shot", 3)
    assert sorted(rendered) == [1, 2, 3]


@pytest.mark.parametrize("machine", ["desk", "rack"])
def test_an_evicted_frame_is_read_from_its_delivered_file(farm, machine):
    with evicting_at_once():
        job = farm.delivered("shot", 3)
    assert (farm.cached_frames("desk"), farm.cached_frames("rack")) == (0, 0)
    farm.run(machine, "collect", job, "-o", farm.folder / "again" / "#.bin")
    assert farm.has_files("again", "shot", 3)
    assert sorted(rendered) == [1, 2, 3]


def test_frames_that_are_delivered_to_another_disk_are_read_from_there(farm):
    with evicting_at_once():
        job = farm.delivered("shot", 3)
        farm.run("desk", "collect", job, "--deliver", "-o", farm.folder / "moved" / "#.bin")
        time.sleep(6)
    shutil.rmtree(farm.folder / "out")
    farm.resize(desk=0)
    assert farm.cached_frames("desk") == 0
    farm.run("rack", "collect", job, "-o", farm.folder / "again" / "#.bin")
    assert farm.has_files("again", "shot", 3)
    assert sorted(rendered) == [1, 2, 3]


@pytest.mark.parametrize("machine", ["desk", "rack"])
def test_an_evicted_frame_is_rendered_again_if_its_file_is_gone_changed_or_a_link(farm, machine):
    with evicting_at_once():
        job = farm.delivered("shot", 4)
    out = farm.folder / "out"
    (out / "1.bin").unlink()
    (out / "2.bin").write_bytes(bytes(FRAME))
    (out / "3.bin").rename(farm.folder / "elsewhere")
    (out / "3.bin").symlink_to(farm.folder / "elsewhere")

    said = farm.run(machine, "collect", job, "-o", farm.folder / "again" / "#.bin")

    assert farm.has_files("again", "shot", 4)
    assert sorted(rendered[4:]) == [1, 2, 3]
    assert said.index("rendered again") < said.index("frame 1 written")
    assert (out / "2.bin").read_bytes() == bytes(FRAME)


def test_a_movie_says_first_that_an_evicted_frame_is_rendered_again(farm):
    with evicting_at_once():
        job = farm.delivered(
            "shot", 3, "--deliver", "--template=grey", "--resolution=160x160", "-o", farm.folder / "#.png"
        )
    (farm.folder / "2.png").unlink()
    farm.resize(desk=0, rack=0)  # thumbnails have read the frames again
    farm.resize(desk=1000, rack=1000)
    said = farm.run("desk", "encode", job, "--fps=24", "-o", farm.folder / "shot.mp4")
    assert rendered[3:] == [2]
    assert said.index("are rendered again") < said.index("is written to")


def test_a_job_whose_scene_was_evicted_can_be_encoded_and_other_commands_name_the_remedy(farm):
    farm.resize(desk=1000, rack=1000)
    job = farm.delivered(
        "comp", 2, "--deliver", "--template=grey", "--resolution=160x160", "-o", farm.folder / "#.png"
    )
    with patch("mesh.blocks.disk_cache._WEAK_SHARE", sys.maxsize):
        farm.resize(desk=-1000, rack=-1000)  # no room even for the blocks in the index
    farm.resize(desk=1000, rack=1000)
    farm.run("desk", "encode", job, "--fps=24", "-o", farm.folder / "comp.mp4")
    for words in (("archive", job, farm.folder / "comp.zip"), ("resubmit", job)):
        done = fork_server.run_mesh(farm.nodes["desk"].environment, *words, timeout=600)
        assert "submit its scene file again" in " ".join(done.stderr.split()), done.stderr


def test_a_job_that_is_larger_than_all_disks_can_be_collected_after_its_files_were_moved(farm):
    farm.resize(desk=5, rack=8)
    with evicting_at_once():
        job = farm.delivered("shot", 12)
    shutil.rmtree(farm.folder / "out")
    farm.run("desk", "collect", job, "-o", farm.folder / "again" / "#.bin")
    assert farm.has_files("again", "shot", 12)


def test_a_frame_whose_file_was_kept_instead_of_written_is_not_evicted(farm):
    (farm.folder / "out").mkdir()
    job = farm.submit("shot", 2, "--detach")
    farm.wait(job, lambda status: status.state == "done")
    (farm.folder / "out" / "1.bin").write_bytes(content("shot", 2))
    with evicting_at_once():
        farm.run("desk", "collect", job, "--deliver", "--skip-existing", "-o", farm.folder / "out" / "#.bin")
        time.sleep(6)
    assert (farm.cached_frames("desk"), farm.cached_frames("rack")) == (1, 1)


def test_undelivered_frames_stop_their_job_but_not_a_small_one_and_the_remedy_works(farm):
    farm.resize(desk=3, rack=8)
    with evicting_at_once():
        job = farm.submit("shot", 12, "--detach")
        status = farm.wait(job, lambda status: "disk space" in status.waiting)
        assert status.waiting.startswith("rack has no disk space for more frames")
        time.sleep(10)
        assert farm.cached_frames("rack") == len(rendered) < 7
        single = len(parse_frames(farm.clients["desk"].job(job).single_copy))
        assert single == len(rendered) - farm.cached_frames("desk") > 0
        assert "there is only one copy of frames" in " ".join(farm.run("desk", "show", job).split())

        small = farm.submit("small", 3, "--detach")
        farm.wait(small, lambda status: status.state == "done")

        command = status.waiting.partition(": mesh ")[2].replace("FOLDER", str(farm.folder / "out" / "#.bin"))
        farm.run("desk", *command.split())
        farm.wait(job, lambda status: status.delivery == "delivered")
    assert farm.has_files("out", "shot", 12)
    assert len(rendered) == 12 + 3
    assert "one copy" not in farm.run("desk", "show", job)


def test_a_job_warns_once_if_the_rest_will_not_fit_at_its_destination(farm):
    farm.sizes[farm.folder / "out"] = 5 * FRAME
    job = farm.submit("shot", 20, "--deliver", "--paused", "-o", farm.folder / "out" / "#.bin")
    farm.run("desk", "edit", job, "--frames", "1-4")
    farm.run("desk", "resume", job)
    (warning,) = farm.wait(job, lambda status: status.frames_delivered == 4 and status.warnings).warnings
    assert "at the destination" in warning and str(farm.folder) not in warning
    command = warning.partition("with: mesh ")[2].replace("FOLDER", str(farm.folder / "large" / "#.bin"))
    farm.run("desk", *command.split())
    farm.run("desk", "edit", job, "--frames", "all")
    assert farm.wait(job, lambda status: status.delivery == "delivered").warnings == (warning,)


def test_the_files_of_a_deleted_job_are_served_no_more(farm):
    job = farm.delivered("shot", 1)
    index = DeliveredIndex(next(farm.nodes["desk"].home.rglob("index-delivered.sqlite")), print)
    (result,) = farm.clients["desk"].results(job, 0).entries
    assert index.read(result.pixels)
    farm.clients["desk"].delete_jobs(job)
    time.sleep(5)
    assert index.read(result.pixels) is None
    index.close()
