"""Run by a Blender: variants of one small scene, and what it renders where they are changed by hand as flags of submit would.

`python -I blender_flags.py FOLDER`.
"""

import os
import sys

import bpy

sys.path.append(os.path.dirname(__file__))
from blender_small import FOLDER, saved

ABORTS = """
import bpy, os
begun = []
def abort_the_second(*_):
    begun.append(1)
    if len(begun) == 2:
        print("the smoke is too thick", flush=True)
        os.abort()
bpy.app.handlers.render_pre.append(abort_the_second)
"""


def render(name: str) -> None:
    bpy.context.scene.render.filepath = os.path.join(FOLDER, name)
    bpy.ops.render.render(write_still=True)


with saved("plain") as scene:
    render("plain")
colors = scene.view_settings
colors.view_transform, colors.look, colors.exposure = "Filmic", "High Contrast", -1.5
render("graded")

with saved("keyed") as scene:
    scene.keyframe_insert("view_settings.exposure")

with saved("overridden") as scene:
    scene.render.image_settings.color_management = "OVERRIDE"

with saved("layers") as scene:
    scene.view_layers.new("Second").use_pass_mist = True

with saved("aborts"):
    text = bpy.data.texts.new("aborts.py")
    text.write(ABORTS)
    text.use_module = True

with saved("windows") as scene:
    tree = scene.world.node_tree
    sky = tree.nodes.new("ShaderNodeTexEnvironment")
    sky.image = bpy.data.images.load(os.path.join(FOLDER, "graded.png"))
    tree.links.new(sky.outputs[0], tree.nodes["Background"].inputs[0])
    render("windows")
    sky.image.filepath_raw = "C:" + sky.image.filepath.replace("/", "\\")
    scene.render.filepath, scene.use_nodes = "D:\\renders\\", True
    files = scene.node_tree.nodes.new("CompositorNodeOutputFile")
    files.base_path = "D:\\renders\\masks"
    scene.node_tree.links.new(scene.node_tree.nodes["Render Layers"].outputs[0], files.inputs[0])

for name, path in (("absolute", "/etc/mask"), ("above", "a/../../mask"), ("drive", "C:\\mask")):
    with saved(name) as scene:
        scene.use_nodes = True
        scene.node_tree.nodes.new("CompositorNodeOutputFile").file_slots[0].path = path

with saved("folders") as scene:
    scene.use_nodes = True
    tree = scene.node_tree
    for number, path in enumerate(("//passes/near", "//../up/masks", "/studio/masks", "/")):
        files = tree.nodes.new("CompositorNodeOutputFile")
        files.name, files.base_path = f"files{number}", path
        tree.links.new(tree.nodes["Render Layers"].outputs[0], files.inputs[0])

with saved("strips") as shot:
    for name in ("plain", "speed", "camera", "resolution", "exactly one"):
        edit = shot.copy()
        edit.name, edit.use_fake_user = name, True
        strips = edit.sequence_editor_create().strips
        shown = strips.new_scene("shot", shot, 1, 1)
        if name == "speed":
            strips.new_effect("slowly", "SPEED", 2, 1, frame_end=2, input1=shown)
        elif name == "camera":
            shown.scene_camera = shot.camera
        elif name == "resolution":
            edit.render.resolution_percentage = 50
        elif name == "exactly one":
            strips.new_scene("again", shot, 2, 1)

with saved("cards") as shot:
    strip, node, deep = (shot.copy() for _ in range(3))
    shot.cycles.device = "GPU"
    strip.name, node.name, deep.name, node.use_nodes = "strip", "node", "deep", True
    strip.use_fake_user = node.use_fake_user = deep.use_fake_user = True
    node.node_tree.nodes["Render Layers"].scene = shot
    strip.sequence_editor_create().strips.new_scene("shot", shot, 1, 1)
    deep.sequence_editor_create().strips.new_scene("composited", node, 1, 1)

sys.stdout.flush()
os._exit(0)
