"""A farm of the previous release is upgraded one machine at a time, during a bake, a delivery, a movie and a watched job."""

import json
import subprocess
from contextlib import ExitStack

import numpy as np
import pytest

from mesh.media.codecs import codec_version
from tests.support.packages import ffmpeg
from tests.support.real_nodes import wait_for
from tests.support.soak import few
from tests.system.test_blender import same
from tests.system.test_blender_upgrade import NEW, Farm
from tools.harness.processes import wait_for_members
from tools.releases.install import (
    BEFORE_BATCHES,
    BEFORE_CONTROLS,
    BEFORE_NAMESAKES,
    PREVIOUS,
    has_history,
    install_previous,
)

FRAMES = 26
"""Two segments of a movie."""
SCENE = f"""
import os, bpy
bpy.ops.wm.read_factory_settings(use_empty=True)
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 32, 18, {FRAMES}
bpy.ops.object.camera_add(location=(0, 0, 3))
scene.camera = bpy.context.object
bpy.ops.object.light_add(type="SUN")
bpy.ops.mesh.primitive_grid_add(x_subdivisions=3, y_subdivisions=3)
bpy.context.object.modifiers.new("cloth", "CLOTH").point_cache.frame_end = {FRAMES}
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("inbox/cloth.blend"))
text = bpy.data.texts.new("slow.py")
text.write("import bpy, time; bpy.app.handlers.frame_change_post.append(lambda *_: time.sleep(0.2))")
text.use_module = True
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("slow.blend"))
bpy.ops.ptcache.bake_all()
scene.render.filepath = os.path.abspath("expected/####")
bpy.ops.render.render(animation=True)
os._exit(0)
"""
WITH_FILE_OUTPUT = """
import os, bpy
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.render.resolution_x, scene.render.resolution_y, scene.use_nodes = 32, 18, True
node = scene.node_tree.nodes.new("CompositorNodeOutputFile")
node.base_path = "//passes/"
scene.node_tree.links.new(scene.node_tree.nodes["Render Layers"].outputs["Image"], node.inputs[0])
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("shot.blend"))
os._exit(0)
"""


def decoded(*source):
    pixels = ffmpeg(*source, "-f", "rawvideo", "-pix_fmt", "rgb24", "-")
    return np.frombuffer(pixels, np.uint8).reshape(FRAMES, -1).astype(float)


@pytest.mark.needs("ffmpeg")
@pytest.mark.skipif(not has_history(BEFORE_CONTROLS), reason="run `git fetch --unshallow`")
@pytest.mark.parametrize(("first", "second"), few([("ada", "grace"), ("grace", "ada")], 1))
@pytest.mark.parametrize("release", few([PREVIOUS, BEFORE_BATCHES, BEFORE_NAMESAKES, BEFORE_CONTROLS], 2))
def test_everything_that_was_under_way_arrives(blender, tmp_path, release, first, second):
    inbox, frames, movie = tmp_path / "inbox", tmp_path / "frames", tmp_path / "shot.mov"
    inbox.mkdir()
    subprocess.run((blender, "-c", SCENE), cwd=tmp_path, check=True, capture_output=True)
    with ExitStack() as stack:
        farm = Farm(tmp_path, blender, stack)
        farm.settings["ada"] = f'[[watch]]\nfolder = "{inbox}"\nsettle_seconds = 1\n'

        def wait(wanted):
            with farm.nodes["ada"].connect() as client:
                status = wait_for(client, lambda status: wanted({job.name: job for job in status.jobs}))
            return {job.name: job for job in status.jobs}

        def upgrade(name):
            farm.nodes[name].end()
            assert not movie.exists()
            farm.start(name, NEW)
            wait_for_members(farm.nodes[name], 2)

        # given two old machines with a watched job, and a shot that is being baked
        farm.start("ada", install_previous(release), "--create")
        with farm.nodes["ada"].connect() as client:
            farm.start("grace", install_previous(release), code=client.invite(1, 1.0))
        wait_for_members(farm.nodes["ada"], 2)
        (inbox / "job.toml").write_text(
            'file = "cloth.blend"\nname = "watched"\nframes = "1-3"\noutput = "out/####"\npaused = true\n'
        )
        wait(lambda jobs: "watched" in jobs)
        words = ("--name", "shot", "--allow-scripts", "--deliver", "-o", frames / "####", "--movie", movie)
        farm.run("ada", "submit", tmp_path / "slow.blend", *words, "--paused")
        farm.run("ada", "edit", "shot", "--frames", f"1-{FRAMES - 1}")  # so that it cannot end too soon
        farm.run("ada", "resume", "shot")
        wait(lambda jobs: jobs["shot bake"].frames_done > 0)

        # when one is upgraded during the bake, and the other during the delivery
        upgrade(first)
        wait(lambda jobs: jobs["shot"].frames_delivered > 0)
        upgrade(second)
        farm.run("ada", "edit", "shot", "--frames", f"1-{FRAMES}")
        farm.run("ada", "resume", "watched")
        # and the movie is resubmitted as its status proposes, if the upgrade has brought another PyAV
        if wait(bool)["shot.mov"].build != codec_version():
            stuck = wait(lambda jobs: "mesh resubmit" in jobs["shot.mov"].movie.waiting)["shot.mov"]
            farm.run(
                "ada", *next(fix for fix in stuck.problems[0].fixes if fix.action == "resubmit").arguments
            )

        # then the frames are Blender's own, the movie shows them, and the job file was submitted once
        wait(lambda jobs: jobs["shot"].frames_delivered == FRAMES and movie.exists())
        wait(lambda _: json.loads((inbox / "job.toml.status.json").read_bytes())["state"] == "done")
        names = [job["name"] for job in json.loads(farm.run("grace", "jobs", "--json"))]
        assert names.count("watched") == 1

    expected = sorted((tmp_path / "expected").iterdir())
    assert not same(expected[0], expected[-1])
    assert all(same(frames / one.name, one) for one in expected)
    assert all(same(inbox / "out" / one.name, one) for one in expected[:3])
    assert np.abs(decoded("-i", movie) - decoded("-i", frames / "%04d.png")).mean(axis=1).max() < 2


@pytest.mark.skipif(not has_history(BEFORE_BATCHES), reason="run `git fetch --unshallow`")
def test_a_job_with_a_folder_for_file_output_nodes_waits_for_the_upgrade(blender, tmp_path):
    subprocess.run((blender, "-c", WITH_FILE_OUTPUT), cwd=tmp_path, check=True, capture_output=True)
    with ExitStack() as stack:
        farm = Farm(tmp_path, blender, stack)
        farm.start("ada", NEW, "--create", "--no-render")
        client = stack.enter_context(farm.nodes["ada"].connect())
        farm.start("grace", install_previous(BEFORE_BATCHES), code=client.invite(1, 1.0))
        wait_for_members(farm.nodes["ada"], 2)
        submit = ("submit", tmp_path / "shot.blend", "--frames", "1", "-o")

        farm.run(
            "ada", *submit, tmp_path / "a", "--name", "wide", "--file-output-folder", "wide", "--deliver"
        )
        farm.run("ada", *submit, tmp_path / "b", "--priority", "1")

        waiting = client.job("wide").status
        assert (waiting.state, waiting.frames_done, waiting.machines.able) == ("waiting", 0, 0)
        assert "grace" in waiting.machines.text
        farm.nodes["grace"].end()
        farm.start("grace", NEW)
        wait_for(client, lambda _: client.job("wide").status.verdict == "current")
    assert len(list(tmp_path.glob("**/wide/**/Image0001.png"))) == 1
