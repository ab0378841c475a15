"""Runs in Blender, for test_blender_passes.py. Its arguments are a folder and the names of some scenes.

Each scene gets the folders `kept`, with frames and their saved passes, and `alone`, with the same files from two plain renders.
"""

import os
import sys
from pathlib import Path

import bpy

ROOT = Path(__file__).parents[2]
sys.path += [str(ROOT), str(ROOT / "mesh/engines/blender")]

from inside.kept_passes import against_passes, save_passes  # noqa: E402
from inside.settle import eevee as eevee_name  # noqa: E402

from tools.differential.shot import compositor, set_format  # noqa: E402

FRAMES = (1, 2)


def grey_png(scene):
    scene.render.image_settings.color_mode, scene.render.image_settings.color_depth = "BW", "16"
    scene.view_layers[0].use_pass_cryptomatte_object = True


def lossy_exr(scene):
    settings = scene.render.image_settings
    set_format(settings, "OPEN_EXR")
    settings.color_depth, settings.exr_codec, settings.color_management = "16", "DWAA", "OVERRIDE"
    settings.linear_colorspace_settings.name = "ACES2065-1"


def dpx(scene):
    set_format(scene.render.image_settings, "DPX")
    scene.render.image_settings.color_depth = "10"


def side_by_side(scene):
    settings = scene.render.image_settings
    scene.render.use_multiview = True
    settings.views_format, settings.stereo_3d_format.display_mode = "STEREO_3D", "SIDEBYSIDE"


def composited_layers(scene):
    compositor(scene)
    scene.view_layers.new("Second").use_pass_normal = True
    scene.render.use_border, scene.render.border_min_x = True, 0.25


def eevee(scene):
    scene.render.engine, scene.eevee.taa_render_samples = eevee_name(), 1
    scene.view_layers[0].use_pass_normal = True


def strips(scene):
    editor = scene.sequence_editor_create()
    shown = editor.strips if hasattr(editor, "strips") else editor.sequences
    shown.new_scene("Shot", bpy.data.scenes.new("Shot"), 1, 1)


def muted_layers(scene):
    compositor(scene)[1].mute = True


def build(name):
    bpy.ops.wm.read_homefile(use_factory_startup=True)
    scene = bpy.context.scene
    scene.render.engine, scene.render.use_persistent_data = "CYCLES", True
    scene.render.resolution_x, scene.render.resolution_y = 32, 24
    scene.cycles.samples, scene.cycles.use_denoising = 1, False
    scene.view_layers[0].use_pass_z = True
    for frame in FRAMES:
        scene.objects["Cube"].location.y = frame
        scene.objects["Cube"].keyframe_insert("location", frame=frame)
    globals()[name](scene)
    return scene


def render(scene, path, frames):
    scene.render.filepath, scene.frame_start, scene.frame_end = str(path), frames[0], frames[-1]
    bpy.ops.render.render(animation=True)


for name in sys.argv[2:]:
    folder, scene = Path(sys.argv[1], name), build(name)
    folder.mkdir()
    if reason := against_passes(scene):
        (folder / "refused").write_text(reason)
        continue
    for frame in FRAMES:
        render(scene, folder / "kept/####", [frame])
        save_passes(scene, str(folder / f"kept/{frame:04}.passes.exr"))
    scene = build(name)
    render(scene, folder / "alone/####", FRAMES)
    settings = scene.render.image_settings
    set_format(settings, "OPEN_EXR_MULTILAYER")
    settings.color_depth, settings.exr_codec, settings.views_format = "32", "ZIP", "MULTIVIEW"
    render(scene, folder / "alone/####.passes.exr", FRAMES)
os._exit(0)  # the module bpy can crash while Python shuts down
