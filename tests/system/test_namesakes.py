"""Planning an update of Blender scenes with the same file name, with real passes and real mounts."""

import os
import subprocess
import sys

import pytest

from tests.integration.test_commands import mesh_command

SCENES = """
import bpy, os, sys
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.render.resolution_x = scene.render.resolution_y = 8
scene.frame_end, scene.render.filepath, scene.use_nodes = 1, "//../own/frame", True
passes = scene.node_tree.nodes.new("CompositorNodeOutputFile")
passes.base_path = "//../own/passes"
scene.node_tree.links.new(scene.node_tree.nodes["Render Layers"].outputs[0], passes.inputs[0])
for shot in ("sh010", "sh020"):
    os.mkdir(f"{sys.argv[1]}/{shot}")
    bpy.data.objects["Cube"].location.z += 1
    bpy.ops.wm.save_as_mainfile(filepath=f"{sys.argv[1]}/{shot}/shot.blend", relative_remap=False)
"""


def update(node, scene, *flags):
    return mesh_command(node, "submit", str(scene / "shot.blend"), "--update", *flags)


@pytest.fixture(scope="module")
def film(blender, node, tmp_path_factory):
    folder = tmp_path_factory.mktemp("film")
    subprocess.run((blender, "-c", SCENES, folder), check=True)
    first = update(node, folder / "sh010", "--scene-output")
    assert first.returncode == 0, first.stderr
    return folder


def test_the_advice_leads_away_from_the_frames_and_passes_of_a_namesake(node, film):
    before = {file: file.read_bytes() for file in film.glob("own/**/*.png")}
    assert len(before) == 2

    assert "with -o in place of --scene-output." in update(node, film / "sh020", "--scene-output").stderr
    refusal = update(node, film / "sh020", "-o", f"{film}/own/other.####").stderr
    assert "Image0001.png belongs to" in refusal and "with -o, in another folder." in refusal
    assert update(node, film / "sh020", "-o", f"{film}/other/").returncode == 0

    assert {file: file.read_bytes() for file in film.glob("own/**/*.png")} == before


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount")
def test_a_scene_under_a_second_mount_point_is_the_same_shot(node, film, tmp_path):
    mounted = (
        "unshare",
        "--mount",
        "sh",
        "-c",
        'mount --bind "$0" "$1" && shift && exec "$@"',
        film,
        tmp_path,
    )
    submit = (
        sys.executable,
        "-m",
        "mesh.cli",
        "submit",
        "--update",
        "--dry-run",
        "-o",
        film / "own/frame####",
    )
    environment = os.environ | {"MESH_HOME": str(node)}

    def exit_code(shot):
        command = (*mounted, *submit, tmp_path / shot / "shot.blend")
        return subprocess.run(command, env=environment, check=False).returncode

    assert (exit_code("sh010"), exit_code("sh020")) == (0, 2)
