"""Runs inside a Blender without a window: installs the add-on as its user would, and presses its buttons where no mesh runs yet.
Says what became of it as JSON.

python addon_press.py ADDON.zip FOLDER
"""

import json
import os
import sys
import time
from contextlib import suppress
from pathlib import Path

import bpy
from blender_compositor import compositor

archive, folder = sys.argv[1:]
bpy.ops.wm.read_factory_settings()
bpy.ops.preferences.addon_install(filepath=archive)
bpy.ops.preferences.addon_enable(module="render_mesh")
from render_mesh import session, window  # noqa: E402  # it is there only now

scene = bpy.context.scene
scene.render.resolution_x, scene.render.resolution_y = 96, 54
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 2, False
scene.frame_start, scene.frame_end = 3, 5
scene.frame_set(4)
# The compositor has to run over passes, not over a finished picture.
layer = scene.view_layers[0]
layer.use_pass_z = layer.use_pass_normal = layer.use_pass_cryptomatte_object = True
tree, passes, picture = compositor(scene)
near = tree.nodes.new("CompositorNodeNormalize")
tree.links.new(passes["Depth"], near.inputs[0])
tree.links.new(near.outputs[0], picture)


def keep(name: str) -> None:
    """The render result, with all that it has."""
    form = scene.render.image_settings
    if hasattr(form, "media_type"):  # since 5.0
        form.media_type = "MULTI_LAYER_IMAGE"
    form.file_format, form.color_depth = "OPEN_EXR_MULTILAYER", "32"
    bpy.data.images["Render Result"].save_render(str(Path(folder) / name), scene=scene)
    if hasattr(form, "media_type"):
        form.media_type = "IMAGE"
    form.file_format = "PNG"


def done() -> dict[str, object]:
    sent, deadline = session.session.sent[0], time.monotonic() + 240
    while not sent.is_over and time.monotonic() < deadline:
        time.sleep(0.05)
    session.session.look()
    return {"trouble": sent.trouble, "stage": sent.stage}


def show() -> str:
    """What the panel says after that button."""
    bpy.ops.render_mesh.show()
    return session.session.word


bpy.ops.render.render()
keep("alone.exr")
scene.frame_set(5)
bpy.ops.render.render()  # something else, which must go
scene.frame_set(4)
bpy.ops.render_mesh.frame(start=True)
frame = done()
keep("meshed.exr")
bpy.ops.wm.save_as_mainfile(filepath=str(Path(folder) / "größe 1.blend"))
scene.render.filepath = "//out/shot_"
bpy.ops.render_mesh.animation()
animation = done()
expected = [scene.render.frame_path(frame=number) for number in (3, 4, 5)]
words = [show()]
window.show_image = lambda _: 1 / 0
words.append(show())
(Path(folder) / "other").mkdir()
bpy.ops.wm.save_as_mainfile(filepath=str(Path(folder) / "other" / "größe 1.blend"))
words.append(show())
with suppress(Exception):  # as a node answers that ends
    session.session.farm.node.post("/v1/leave")
sys.stdout.write(
    json.dumps({"frame": frame, "animation": animation, "expected": expected, "words": words}) + "\n"
)
sys.stdout.flush()
os._exit(0)  # Blender may hang at its exit
