"""What a job can and cannot do with a shared volume. `desk` submits, `grace` has the volume, and `home` has not mounted it."""

from __future__ import annotations

import hashlib
import json
import os
import signal
import time
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from mesh.api.bodies.core import JobAction, SceneFile
from mesh.api.terms import JobTerms
from mesh.blocks.split import VOLUMES_FILE
from mesh.config.load import load_config
from mesh.engines.command import Command, Options
from mesh.engines.contract import Wish
from mesh.jobs.submission import JobWish, prepare
from mesh.model.delivery import DeliveryState
from mesh.model.ids import NodeId
from mesh.node.storage.volumes.listing import VolumeFile, encode_listing, proof_hasher
from tests.integration.test_commands import mesh_command
from tests.support.real_nodes import PATIENCE, is_done, job_in, wait_for
from tests.support.store_lab import noise
from tools.harness.processes import NodeProcess, running_mesh

# The frame has the checksum of the scene file, and of the file that the scene's first line names, if that can be read.
SETTINGS = """
[engines.command.sum]
run = ["sh", "-c", '''(sha256sum < "$0"; sha256sum < "$(head -n 1 "$0")") > "$1"; true''', "{scene}", "{output}"]
output = ".txt"

[[paths]]
name = "projects"
windows = 'P:\\'
write = true
"""
SIZE = 3_000_000


@dataclass
class Studio:
    volume: Path
    nodes: dict[str, NodeProcess]

    def scene(self, name, first_line=""):
        (self.volume / name).mkdir(parents=True)
        (self.volume / name / "shot.dat").write_bytes(f"{first_line}\n".encode() + noise(SIZE, hash(name)))
        return self.volume / name / "shot.dat"

    def run(self, *words):
        done = mesh_command(self.nodes["desk"].home, *map(str, words))
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def submit(self, scene, *more):
        printed = self.run("submit", scene, "--engine", "command", "--template", "sum", "--json", *more)
        return json.loads(printed.splitlines()[0])["job"]

    def status(self, name):
        with self.nodes[name].connect() as client:
            return client.status()


def checksum(file):
    return f"{hashlib.sha256(file.read_bytes()).hexdigest()}  -\n"


@pytest.fixture(scope="module")
def studio(tmp_path_factory):
    folder, volume = tmp_path_factory.mktemp("mesh"), tmp_path_factory.mktemp("volume")
    for name, mount in (("desk", volume), ("grace", volume), ("home", folder / "not-mounted")):
        (folder / name).mkdir()
        slots = "slots = 0" if name == "desk" else ""
        (folder / name / "mesh.toml").write_text(f'{slots}{SETTINGS}linux = "{mount}"\n')
    with running_mesh(folder, ("grace", "desk", "home")) as nodes:
        with nodes["grace"].connect() as client:
            if "command" not in str(
                wait_for(client, lambda status: not status.nodes[0].exploring).nodes[0].engines
            ):
                pytest.skip("this system has no sandbox for commands")
        yield Studio(volume, nodes)


def test_a_job_reads_its_own_files_from_the_volume_and_no_others(studio) -> None:
    secret = studio.scene("secret")  # it is outside the project, or the frame would wait for it
    scene, before = studio.scene("curious/shots/one", str(secret)), studio.status("grace")

    studio.submit(
        r"P:\curious\shots\one\shot.dat", "--on", "grace", "-o", r"P:\curious\shots\one\frame.#.txt"
    )

    after = studio.status("grace")
    assert (scene.parent / "frame.1.txt").read_text() == checksum(scene)
    assert after.volume_bytes - before.volume_bytes == scene.stat().st_size
    assert after.fetched_bytes - before.fetched_bytes < SIZE / 100


def test_a_node_without_the_volume_fetches_as_usual(studio, tmp_path) -> None:
    scene = studio.scene("remote")

    job = studio.submit(scene, "--on", "home", "--paused", "--detach")
    with studio.nodes["desk"].connect() as client:
        # Otherwise grace may read its copy from the volume while the next test counts its bytes.
        wait_for(client, lambda status: job_in(status, job).durable)
        client.act(job, JobAction.RESUME)
    studio.run("collect", job, "-o", tmp_path / "frame.#.txt")

    assert (tmp_path / "frame.1.txt").read_text() == checksum(scene)
    assert studio.status("home").volume_bytes == 0


def test_a_file_that_is_edited_after_submit_never_reaches_a_frame(studio, tmp_path) -> None:
    scene, grace = studio.scene("edited"), studio.nodes["grace"]
    submitted, before = checksum(scene), studio.status("grace").volume_bytes
    os.kill(grace.process.pid, signal.SIGSTOP)
    try:
        job = studio.submit(scene, "--on", "grace", "--detach")
        scene.write_bytes(scene.read_bytes()[::-1])
    finally:
        os.kill(grace.process.pid, signal.SIGCONT)

    studio.run("collect", job, "-o", tmp_path / "frame.#.txt")

    assert (tmp_path / "frame.1.txt").read_text() == submitted
    assert studio.status("grace").volume_bytes == before


@pytest.mark.parametrize("has_it", [False, True])
def test_a_listed_file_is_taken_only_with_proof_that_the_submitter_has_it(studio, tmp_path, has_it) -> None:
    secret, desk = studio.scene(f"listed-{has_it}"), studio.nodes["desk"]
    own, listing, before = tmp_path / "shot.dat", tmp_path / "listing", studio.status("grace").volume_bytes
    own.write_bytes(secret.read_bytes() if has_it else bytes(secret.stat().st_size))
    me = NodeId(bytes.fromhex(next(node.node for node in studio.status("desk").nodes if node.is_me)))
    hasher = proof_hasher(me)
    hasher.update(own.read_bytes())
    place = "projects", f"{secret.parent.name}/shot.dat"
    listing.write_bytes(
        encode_listing(me, [VolumeFile("shot.dat", *place, own.stat().st_size, hasher.hexdigest())])
    )
    wish = Wish(own, Options("sum"), settings=load_config(desk.paths.config_file).engines["command"])
    prepared = replace(prepare(JobWish(Command(), wish)), terms=JobTerms(on=("grace",)))
    with desk.connect() as client:
        blobs = {
            name: client.put_blob(file, name) for name, file in (("shot.dat", own), (VOLUMES_FILE, listing))
        }
        files = tuple(SceneFile(name, blob.blob, blob.size) for name, blob in blobs.items())
        job = client.submit(prepared.request(files, "sum", "eve@desk")).job.hex()
        wait_for(client, is_done(job))

    assert studio.status("grace").volume_bytes - before == (own.stat().st_size if has_it else 0)


def test_nodes_write_frames_to_the_volume_without_the_submitter_and_replace_nothing(studio) -> None:
    scene, desk = studio.scene("direct"), studio.nodes["desk"]
    out = scene.parent / "out"
    job = studio.submit(
        scene, "--on", "grace", "--frames", "1-3", "--paused", "--deliver", "-o", out / "f.#.txt"
    )
    until(lambda: any(out.glob(f".mesh-{job[:32]}")))
    (out / "f.3.txt").write_text("mine")
    with desk.connect() as client:
        wait_for(client, lambda status: job_in(status, job).durable)
    with studio.nodes["grace"].connect() as client:
        os.kill(desk.process.pid, signal.SIGSTOP)
        try:
            client.act(job, JobAction.RESUME)
            until(lambda: (out / "f.1.txt").exists() and (out / "f.2.txt").exists())
        finally:
            os.kill(desk.process.pid, signal.SIGCONT)
    written = (out / "f.1.txt").stat().st_ino
    with desk.connect() as client:
        wait_for(client, lambda status: job_in(status, job).delivery is DeliveryState.HELD)
        assert [file.read_text() for file in sorted(out.glob("f.*"))] == [checksum(scene)] * 2 + ["mine"]

        (out / "f.3.txt").unlink()
        wait_for(client, lambda status: job_in(status, job).delivery is DeliveryState.DELIVERED)

    assert sorted(file.name for file in out.iterdir()) == [".mesh-owners", "f.1.txt", "f.2.txt", "f.3.txt"]
    assert (out / "f.1.txt").stat().st_ino == written


def until(is_so) -> None:
    """Files on the volume cause no event to wait for."""
    deadline = time.monotonic() + PATIENCE
    while not is_so():
        assert time.monotonic() < deadline
        time.sleep(0.05)
