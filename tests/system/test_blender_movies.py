"""A scene's movie settings, sound and view transform, as a real Blender exports them."""

from __future__ import annotations

import json
import shutil
import subprocess
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

from mesh.config.volumes import Volume
from mesh.engines.blender import Blender
from mesh.engines.blender.movie import MissingSounds, scene_movie
from mesh.engines.blender.scanning import Scanner
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Wish
from mesh.media.frames import read_frame
from tests.integration.test_commands import mesh_command
from tests.support.real_nodes import wait_for
from tests.system.conftest import blender_or_skip
from tests.system.movies import Decoded, write_click
from tools.differential.compare import differences
from tools.harness.system_blender import NEWEST, blender_mesh

RATE = Fraction(24000, 1001)
SCRIPT = """
import os, random, bpy
bpy.ops.wm.read_factory_settings(use_empty=True)
def strips(scene):
    editor = scene.sequence_editor_create()
    return editor.strips if hasattr(editor, "strips") else editor.sequences
shot, edit = bpy.context.scene, bpy.data.scenes.new("Edit")
for scene in (shot, edit):
    scene.render.fps, scene.render.fps_base = 24, 1.001
strips(shot).new_sound("click", os.path.abspath("click.wav"), 1, 1)
strips(edit).new_scene("shot", shot, 1, 7).scene_input = "SEQUENCER"
if hasattr(edit.render.image_settings, "media_type"):
    edit.render.image_settings.media_type = "VIDEO"
edit.render.filepath, edit.render.image_settings.file_format = "//out/cut_", "FFMPEG"
edit.render.resolution_x, edit.render.resolution_y, edit.render.resolution_percentage = 64, 48, 100
edit.view_settings.view_transform = "Standard"
length = {"length": 30} if bpy.app.version >= (5, 0) else {"frame_end": 30}
strips(edit).new_effect(name="red", type="COLOR", channel=2, frame_start=1, **length).color = (0.8, 0.2, 0.2)
movie = edit.render.ffmpeg
movie.format, movie.codec, movie.constant_rate_factor = "QUICKTIME", "H264", "HIGH"
movie.audio_codec, movie.audio_volume = "PCM", 0.5

shot.view_settings.view_transform, shot.view_settings.exposure = "Filmic", -1.5
shot.render.dither_intensity = 0
image = bpy.data.images.new("light", 16, 16, float_buffer=True)
random.seed(1)
image.pixels = [1 if at % 4 == 3 else 2 ** random.uniform(-6, 3) for at in range(1024)]
for name, file_format in (("shown.png", "PNG"), ("light.exr", "OPEN_EXR")):
    shot.render.image_settings.file_format = file_format
    image.save_render(os.path.abspath(name), scene=shot)
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("film.blend"))
bpy.data.sounds[0].filepath = "//click.wav"
bpy.ops.wm.save_mainfile()
output = shot.render.image_settings
output.color_management = "OVERRIDE"
output.view_settings.view_transform, output.view_settings.exposure = "Filmic", -1.5
output.linear_colorspace_settings.name = "ACEScg"
image.save_render(os.path.abspath("aces.exr"), scene=shot)
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("aces.blend"))
bpy.data.sounds[0].filepath, edit.render.filepath = "P:/CLICK.wav", "//{blend_name}_"
bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("windows.mesh-snapshot-0123abcd.blend"))
os._exit(0)
"""
WITHOUT_PYAV = """
import sys
from importlib import metadata
version, sys.modules["av"] = metadata.version, None
metadata.version = lambda name: version("not-installed" if name == "av" else name)
"""


@pytest.fixture(scope="module")
def project(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    write_click(folder / "click.wav", 1, 0.25)
    subprocess.run([blender, "-c", SCRIPT], cwd=folder, check=True, capture_output=True)
    return folder


@pytest.fixture
def film(project, tmp_path):
    return shutil.copytree(project, tmp_path, dirs_exist_ok=True) / "film.blend"


@pytest.fixture(scope="module")
def ada(blender, tmp_path_factory):
    with blender_mesh(tmp_path_factory.mktemp("farm"), blender, ("ada",)) as nodes:
        yield nodes["ada"]


def submit(node, film, *flags):
    return mesh_command(node.home, "submit", str(film), "--scene", "Edit", *map(str, flags))


def wish(film, scene=""):
    return Wish(film, Options(scene=scene), None, None, Path.cwd(), False, {})


@pytest.mark.needs("ffmpeg", "ffprobe")
def test_a_movie_has_the_scenes_settings_and_the_sound_of_a_nested_scene(film, blender, ada, tmp_path):
    done = submit(ada, film, "--frames", "3-16", "--scene-output")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "ffmpeg" not in done.stderr
    assert len(list(tmp_path.glob("out/*.png"))) == 14

    decoded = Decoded(tmp_path / "out/cut_0003-0016.mov")
    assert len(decoded.pictures) == 14
    assert np.abs(decoded.pictures[:, 24, 32, :3].astype(int) - (204, 51, 51)).max() <= 2
    assert (decoded.video["codec_name"], decoded.audio["codec_name"]) == ("h264", "pcm_s24le")
    assert decoded.rate == RATE
    assert abs(decoded.click() - (4 / RATE + 0.25)) < 1 / RATE
    assert decoded.samples().max() == pytest.approx(0.46, abs=0.08)

    (tmp_path / "click.wav").unlink()
    with pytest.raises(MissingSounds, match=r"click\.wav"):
        scene_movie(Scanner(str(blender)), wish(film, "Edit"), (1, 2), tmp_path)


@pytest.mark.needs("ffmpeg", "ffprobe")
def test_other_movies_of_a_scene_get_its_frame_rate(film, ada, tmp_path):
    flags = ("--name", "cut", "--frames", "1-2", "-o", tmp_path / "frames")
    done = submit(ada, film, *flags, "--movie", tmp_path / "first.mp4", "--deliver")
    assert done.returncode == 0, done.stdout + done.stderr
    assert not (tmp_path / "out").exists()
    assert "first.mp4 replaces the scene" in done.stderr
    done = mesh_command(ada.home, "encode", "cut", "-o", str(tmp_path / "second.mov"))
    assert done.returncode == 0, done.stdout + done.stderr
    with ada.connect() as client:
        wait_for(client, lambda _status: client.job("first.mp4").status.delivered_ms > 0)
    for movie in map(Decoded, (tmp_path / "first.mp4", tmp_path / "second.mov")):
        assert (len(movie.pictures), movie.rate) == (2, RATE)
        assert np.abs(movie.pictures[:, 24, 32, :3].astype(int) - (204, 51, 51)).max() <= 2


@pytest.mark.needs("ffmpeg", "ffprobe")
def test_without_pyav_another_machine_encodes_the_movie_and_its_sound(film, ada, tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text(WITHOUT_PYAV)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))

    done = submit(ada, film, "--frames", "11-14", "--scene-output")

    assert done.returncode == 0, done.stdout + done.stderr
    assert abs(Decoded(tmp_path / "out/cut_0011-0014.mov").click() - (0.25 - 4 / RATE)) < 1 / RATE
    named = ("--movie", tmp_path / "a.mp4", "--sound", tmp_path / "click.wav", "-o", tmp_path / "other")
    done = submit(ada, film, "--frames", "1-24", *named, "--dry-run")
    assert "no PyAV to check the sound with. Install PyAV with `pipx inject" in done.stdout + done.stderr


def test_a_blender_that_mixes_in_the_background_gives_the_whole_sound(film, tmp_path):
    movie = scene_movie(Scanner(str(blender_or_skip(NEWEST))), wish(film, "Edit"), range(1, 2401), tmp_path)

    with av.open(movie.sound) as sound:
        assert abs(sum(one.samples / one.sample_rate for one in sound.decode()) - 2400 / RATE) < 1 / RATE


def test_a_snapshot_from_windows_gets_its_sound_from_a_volume_and_keeps_its_name(blender, film, tmp_path):
    folder = (str(tmp_path),)
    volumes = (Volume("projects", linux=folder, macos=folder, windows=("P:",)),)
    request = replace(wish(next(film.parent.glob("windows.*.blend")), "Edit"), volumes=volumes)

    movie = scene_movie(Scanner(str(blender)), request, range(1, 25), tmp_path)

    assert (movie.output.name, movie.mixed) == ("windows_0001-0024.mov", (str(tmp_path / "click.wav"),))
    with av.open(movie.sound) as sound:
        assert any(one.to_ndarray().any() for one in sound.decode())


def test_an_exr_looks_as_blender_shows_it(blender, film, tmp_path):
    """The table is less exact for saturated colours in a wider gamut, because the view clips them."""
    for scene, exr, measure in ((film, "light.exr", np.max), (tmp_path / "aces.blend", "aces.exr", np.mean)):
        plan = Blender().plan(replace(wish(scene), settings={"programs": [str(blender)]}))
        playback = Blender().playback(plan.options, plan.generated.get)
        view = playback.view
        (tmp_path / view.table).write_bytes(plan.generated[view.table])
        assert playback.rate == RATE
        ours = read_frame(tmp_path / exr, view, tmp_path).shown(keep_alpha=False) / 257
        error = np.abs(ours - read_frame(tmp_path / "shown.png", view, tmp_path).pixels[..., :3])
        assert measure(error) <= 2


@pytest.fixture(scope="module")
def shapes(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("shapes")
    subprocess.run([blender, Path(__file__).with_name("blender_shapes.py"), folder], check=True)
    return folder


def test_the_files_of_every_crop_and_stereo_layout_are_predicted(shapes):
    found = json.loads((shapes / "layouts.json").read_text())

    assert len(found["written"]) == 10
    assert found["predicted"] == found["written"]


def test_movies_have_the_views_sizes_and_pixel_aspect_of_blenders_own(shapes, ada):
    scenes = ("--scene", "Views", "--scene", "Stacked")
    done = mesh_command(ada.home, "submit", str(shapes / "shapes.blend"), *scenes, "--scene-output")

    assert done.returncode == 0, done.stdout + done.stderr
    assert len(list(shapes.glob("alone/*/*"))) == 4
    assert list(differences(shapes / "alone", shapes / "farm")) == []
    assert len({file.read_bytes() for file in shapes.glob("farm/Views/*0001_?.png")}) == 3, "the views differ"

    with ada.connect() as client:
        shot = next(job for job in client.jobs() if job.name.endswith("Views"))
        for movie in shapes.glob("farm/Views/*.mkv"):
            movie.unlink()
        again = client.resubmit(shot.job).parts
        wait_for(client, lambda _status: all(client.job(job).status.delivered_ms for job in again))
    assert list(differences(shapes / "alone", shapes / "farm")) == []
