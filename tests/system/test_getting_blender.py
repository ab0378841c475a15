"""A machine without any Blender joins a farm, and renders a scene that needs an add-on with no further command.

Its node runs from the extension's runtime. To keep the download small, the mirror's archive holds only a launcher for the
Blender that the tests share.
"""

import json
import subprocess
import zipfile
from contextlib import ExitStack

from PIL import Image

from tests.integration.test_commands import mesh_command
from tests.support.blender_mirror import running_mirror
from tests.support.real_nodes import wait_for
from tests.system.extensions import linux_extension
from tools.harness.processes import LOOPBACK, start_node
from tools.harness.system_blender import blender_mesh

LAUNCHER = """#!/bin/sh
while [ "$1" != --python ]; do shift; done
script=$2; shift 3
exec "{python}" -I "$script" "$@"
"""
ADDON = """
import bpy
bl_info = {"name": "Green sky", "version": (1, 0), "blender": (4, 2, 0)}

@bpy.app.handlers.persistent
def paint(scene, *_):
    scene.world.node_tree.nodes["Background"].inputs[0].default_value = (0, 1, 0, 1)

def register():
    bpy.app.handlers.frame_change_pre.append(paint)
"""
SAVE = """
import bpy
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 32, 24, 1
scene.view_settings.view_transform = "Standard"
bpy.ops.wm.save_as_mainfile(filepath={file!r})
"""


def runtime_python(blender, built, folder):
    extension = folder / "extension"
    with zipfile.ZipFile(built) as archive:
        archive.extractall(extension)
    subprocess.run((blender, "-I", extension / "unpack.py", extension, folder / "runtime"), check=True)
    return folder / "runtime/bin/python"


def test_a_machine_without_blender_renders_a_scene_that_needs_an_addon(blender, tmp_path, tmp_path_factory):
    scene, addon, home, bare = (tmp_path / name for name in ("shot.blend", "sky.py", "grace", "bare"))
    subprocess.run((blender, "-c", SAVE.format(file=str(scene))), check=True, capture_output=True)
    addon.write_text(ADDON)
    home.mkdir()
    bare.mkdir()
    (bare / "shared.py").symlink_to(blender.parents[1])  # the sandbox can read the modules in PYTHONPATH
    with ExitStack() as stack:
        mirror = stack.enter_context(running_mirror(tmp_path / "mirror"))
        ada = stack.enter_context(blender_mesh(tmp_path, blender, ("ada",)))["ada"]
        client = stack.enter_context(ada.connect())
        release = next(one for name, one, _ in client.nodes()[0].builds if name == "blender").partition("-")[
            0
        ]
        mirror.add(release, program=LAUNCHER.format(python=blender).encode())
        (home / "mesh.toml").write_text(mirror.setting)

        # Given a second machine that has joined, and has found no Blender
        grace = start_node(
            *("grace", home, "--auto-install", "--threads=1", *LOOPBACK),
            code=client.invite(1, 1.0),
            environment=dict.fromkeys(("PATH", "HOME", "PYTHONPATH"), str(bare)),
            python=runtime_python(blender, linux_extension(tmp_path_factory), tmp_path),
        )
        stack.callback(grace.end)
        status = wait_for(client, lambda mesh: sum(not node.exploring for node in mesh.nodes) == 2)
        assert [node.name for node in status.nodes if "blender" in str(node.builds)] == ["ada"]

        # When the first machine submits the scene for each of them
        for name in ("ada", "grace"):
            options = ("--addon", str(addon), "--allow-scripts", "--on", name, "--name", name)
            done = mesh_command(ada.home, "submit", str(scene), *options, "-o", f"{tmp_path}/out/")
            assert done.returncode == 0, done.stderr + grace.log()
            (frame,) = json.loads(mesh_command(ada.home, "show", name, "--json").stdout)["frames"]
            assert frame["nodes"] == [name]

    # Then both have rendered the same picture, with the add-on's sky
    with (
        Image.open(tmp_path / "out/ada.0001.png") as first,
        Image.open(tmp_path / "out/grace.0001.png") as second,
    ):
        assert first.tobytes() == second.tobytes()
        red, green, *_ = second.getpixel((0, 0))
    assert red < 5 and green > 250
    assert len(mirror.downloads) == 1
