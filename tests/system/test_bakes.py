"""Simulations that the farm bakes give the same pictures as a bake in the artist's Blender."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import time
from pathlib import Path

import pytest

from mesh.api.bodies.core import JobAction
from mesh.api.terms import JobChange
from mesh.engines.blender.baking.archive import extract, files_of, write_archive
from mesh.engines.blender.inside.disk import cached_in
from mesh.engines.blender.program import Program
from mesh.model.status import JobState
from tests.integration.test_commands import mesh_command
from tests.support.real_nodes import is_done, job_in, wait_for
from tests.system.test_blender import same
from tools.harness.processes import running_mesh

HERE = Path(__file__).parent
FRAMES = range(1, 9)
NAMES = ("ada", "grace", "linus")


class Studio:
    """Three nodes, a scene with unbaked simulations, and its frames after a local bake."""

    def __init__(self, folder, blender, nodes, kind):
        self.folder, self.blender, self.nodes = folder, blender, nodes
        self.scene = folder / "shot" / "shot.blend"
        self.run("blender_simulations.py", "make", folder, kind)

    def run(self, script, *arguments, **environment):
        start = (
            ("-I",)
            if self.blender.name == "python"
            else ("-b", "--factory-startup", "--threads", "1", "--python-exit-code", "1", "-P")
        )
        command = [self.blender, *start, HERE / script, "--", *arguments]
        done = subprocess.run(
            command, env=os.environ | environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout[-2000:] + done.stderr

    def mesh(self, *words, on="ada"):
        done = mesh_command(self.folder / on, *map(str, words))
        assert done.returncode == 0, done.stdout + done.stderr
        return done

    def submit(self, *flags, on="ada"):
        """Return the job, and the bake that it reads."""
        job = json.loads(self.mesh("submit", self.scene, "--detach", "--json", *flags, on=on).stdout)["job"]
        with self.nodes[on].connect() as client:
            return job, client.plan(job).manifest.inputs.job.hex()

    def wrong_frames(self, folder):
        names = {frame: f"shot.{frame:04d}.png" for frame in FRAMES}
        return [
            frame for frame, name in names.items() if not same(folder / name, self.folder / "local" / name)
        ]

    def wrong_frames_of(self, file):
        self.run("blender_simulations.py", "render", file, file.with_suffix(".frames"))
        return self.wrong_frames(file.with_suffix(".frames"))


@pytest.fixture(scope="module", params=["solids", "fluids"])
def studio(request, blender, tmp_path_factory):
    """The module bpy cannot bake fluids, so they need Debian's Blender."""
    program = (
        blender if request.param == "solids" else shutil.which("blender") or pytest.skip("blender is missing")
    )
    folder = tmp_path_factory.mktemp(request.param)
    for name in NAMES:
        (folder / name).mkdir()
        (folder / name / "mesh.toml").write_text(
            f'threads = 1\n[engines.blender]\nprograms = ["{program}"]\n'
        )
    with running_mesh(folder, NAMES) as nodes:
        made = Studio(folder, Path(program), nodes, request.param)
        assert not same(folder / "local" / "shot.0003.png", folder / "local" / "shot.0007.png")
        with nodes["ada"].connect() as client:
            wait_for(client, lambda status: not any(node.exploring for node in status.nodes))
        yield made


def contents(folder):
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def test_mesh_bake_writes_a_copy_that_renders_like_a_local_bake(studio):
    before = contents(studio.scene.parent)

    events = [json.loads(line) for line in studio.mesh("bake", studio.scene, "--json").stdout.splitlines()]

    assert before.items() <= contents(studio.scene.parent).items()
    assert events[-1]["output"] == str(studio.scene.with_name("shot.baked.blend"))
    assert studio.wrong_frames_of(studio.scene.with_name("shot.baked.blend")) == []
    jobs = [event["job"] for event in events if event["event"] == "submitted"]
    with studio.nodes["ada"].connect() as client:
        bakers = [{share.name for share in client.job(job).status.shares if share.frames} for job in jobs]
    if "solids" in studio.folder.name:
        assert len(jobs) == 6, "the cloth and its particles share a job"
        assert len(set.union(*bakers)) > 1
    again = mesh_command(
        studio.folder / "ada", "bake", str(studio.scene), "-o", str(studio.scene), "--overwrite"
    )
    assert "the original is never overwritten" in again.stderr


def test_the_addon_asks_if_the_scene_has_changed_and_keeps_the_changes(studio, tmp_path):
    if "fluids" in studio.folder.name:
        pytest.skip("the script uses the cloth of the other scene")
    file = shutil.copytree(studio.scene.parent, tmp_path / "shot") / "shot.blend"
    caches = contents(file.with_name("blendcache_shot"))
    studio.mesh("addon", "-o", tmp_path / "addon.zip")

    home = {"MESH_HOME": str(studio.folder / "ada"), "BLENDER_USER_RESOURCES": str(tmp_path)}
    studio.run("addon_bake.py", tmp_path / "addon.zip", file, **home)

    assert caches
    assert caches.items() <= contents(file.with_name("blendcache_shot")).items()
    assert studio.wrong_frames_of(file) == []


@pytest.mark.parametrize("flags", [(), ("--play-simulations",)])
def test_scout_frames_leave_the_simulations_of_the_other_frames_intact(studio, tmp_path, flags):
    if "fluids" in studio.folder.name:
        pytest.skip("one scene is enough")
    controls = (
        "--scout=2",
        "--max-nodes=1",
        time.strftime("--start-at=%H:%M", time.localtime(time.time() + 7200)),
    )
    job = json.loads(studio.mesh("submit", studio.scene, "--detach", "--json", *controls, *flags).stdout)[
        "job"
    ]
    studio.mesh("edit", job, "--start-at=now")
    with studio.nodes["ada"].connect() as client:
        wait_for(client, lambda _: client.job(job).status.state == "paused")
        assert client.job(job).status.frames_done == 2
    studio.mesh("resume", job)
    studio.mesh("collect", job, "-o", tmp_path)
    assert studio.wrong_frames(tmp_path) == []
    studio.mesh("delete", job)


def test_a_fluid_that_no_node_can_bake_is_refused_by_name(studio, tmp_path):
    if "solids" in studio.folder.name:
        pytest.skip("this scene has no fluid")
    file = shutil.copy(studio.scene, tmp_path)
    studio.run("blender_simulations.py", "guide", file)

    done = mesh_command(studio.folder / "ada", "submit", file, "--detach", "--paused")  # starts no renderer

    assert done.returncode != 0
    assert "the fluid of Smoke Domain follows guides" in done.stderr


LIQUID = """
import os, bpy
bpy.ops.object.quick_liquid()
domain = bpy.context.object.modifiers["Fluid"].domain_settings
domain.resolution_max, domain.cache_frame_end, domain.cache_type, domain.use_mesh = 8, 1, "ALL", True
domain.cache_mesh_format, domain.cache_directory = "OBJECT", os.path.abspath("mesh-0123456789ab")
bpy.ops.fluid.bake_all()
"""


@pytest.mark.needs("blender")
def test_a_liquid_whose_meshes_are_cached_as_obj_is_uploaded_and_passed_on_whole(tmp_path):
    program, key = Path(shutil.which("blender")), "0123456789ab"
    command = [program, "-b", "--factory-startup", "--python-expr", LIQUID]
    subprocess.run(command, cwd=tmp_path, env=os.environ | {"PATH": str(program.parent)}, check=True)
    files = files_of(tmp_path, {"key": key, "kind": "FLUID", "first": 1, "last": 1}, 1)
    assert ".obj" in {file.suffix for file in files}

    assert sorted(map(Path, cached_in(str(tmp_path / f"mesh-{key}")))) == files
    write_archive(tmp_path / "frame.zip", tmp_path, files, b"")
    assert len(extract(tmp_path / "frame.zip", 1, [key], tmp_path / "other")[1]) == len(files)


RESET_DOMAINS = """
import sys, bpy
sys.setswitchinterval(1e-6)

@bpy.app.handlers.persistent
def reset(*_):
    for _ in range(4):
        bpy.context.scene.frame_set(1)
        for name in ("Smoke Domain", "Liquid Domain"):
            bpy.data.objects[name].modifiers["Fluid"].domain_settings.cache_type = "REPLAY"
    print("Both domains are reset", flush=True)

bpy.app.handlers.load_post.append(reset)
"""


def test_blender_survives_resetting_two_fluid_domains_at_once(studio, tmp_path):
    if "solids" in studio.folder.name:
        pytest.skip("this scene has no fluid")
    # Given a Blender that switches threads at every chance, and resets both domains whenever it opens the scene,
    (tmp_path / "reset.py").write_text(RESET_DOMAINS)
    wrapper = tmp_path / "blender"
    wrapper.write_text(f'#!/bin/sh\nPATH={studio.blender.parent} exec blender -P {tmp_path}/reset.py "$@"\n')
    wrapper.chmod(0o755)
    file = shutil.copytree(studio.scene.parent, tmp_path / "shot") / "shot.blend"
    log = []

    # when a node has it open the scene again and again,
    with Program(str(wrapper), "opening", tmp_path, threads=2, hear_log=log.append) as blender:
        for _ in range(10):
            blender.ask("open_file", path=str(file), scripts=False)

    # then it stays alive.
    assert sum("Both domains are reset" in line for line in log) == 10


def test_a_bake_is_cancelled_with_the_job_that_reads_it(studio):
    if "fluids" in studio.folder.name:
        pytest.skip("one scene is enough")
    job, bake = studio.submit("--tags", "nobody")

    studio.mesh("cancel", job)

    with studio.nodes["ada"].connect() as client:
        wait_for(client, lambda status: job_in(status, bake).state is JobState.CANCELLED)


def test_frames_are_rendered_behind_a_bake_whose_node_dies(studio):
    # Given a bake that grace has done up to frame 5,
    job, bake = studio.submit("--paused")
    with studio.nodes["ada"].connect() as client:
        client.change(bake, JobChange(on=("grace",), frames="-9-5"))
        client.act(job, JobAction.RESUME)
        # and the frames that need no more than that,
        status = wait_for(client, lambda status: job_in(status, job).frames_done == 4)
        assert [share.name for share in job_in(status, bake).shares if share.frames] == ["grace"]
        # when grace is killed,
        studio.nodes["grace"].kill()
        client.change(bake, JobChange(on=(), frames=""))
        # then another node continues, and its caches are the same.
        wait_for(client, is_done(job))
        assert not client.results(bake, 0).rerenders
    studio.mesh("collect", job, "-o", f"{studio.folder}/farm/")
    assert studio.wrong_frames(studio.folder / "farm") == []

    # The same scene is not baked again, whatever is rendered of it.
    assert studio.submit("--frames", "4-6", "--samples", "1", "--paused")[1] == bake
