"""Runs inside a Blender without a window: sends a scene that differs from its file. Prints what happened as JSON.

python addon_unsaved.py ADDON.zip
"""

import json
import os
import sys
import time

import bpy
from addon_hands import ARCHIVE, FOLDER, PATIENCE

bpy.ops.wm.read_factory_settings()
bpy.ops.preferences.addon_install(filepath=str(ARCHIVE))
bpy.ops.preferences.addon_enable(module="render_mesh")
from render_mesh import edits, session  # noqa: E402  # it is there only now

BLEND = FOLDER / "film" / "shots" / "shot.blend"


def project_files():
    return {str(file): file.read_bytes() for file in (FOLDER / "film").rglob("*") if file.is_file()}


scene, cube = bpy.context.scene, bpy.data.objects["Cube"]
scene.render.resolution_x, scene.render.resolution_y, scene.frame_start, scene.frame_end = 32, 18, 6, 6
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.render.filepath, scene.render.image_settings.file_format = "//../../farm/", "PNG"
scene.render_mesh.wait = scene.render_mesh.save_first = False
BLEND.parent.mkdir(parents=True)
bpy.ops.wm.save_as_mainfile(filepath=str(BLEND))
cache = cube.modifiers.new("cloth", "CLOTH").point_cache
cache.frame_end, cache.use_disk_cache = 6, True
bpy.ops.ptcache.bake_all()
bpy.ops.wm.save_mainfile()

image = bpy.data.images.new("red", 1, 1)
image.pixels, image.filepath_raw = (1, 0, 0, 1), "//../red.png"
image.save()
tree = cube.active_material.node_tree
texture = tree.nodes.new("ShaderNodeTexImage")
texture.image = image
tree.links.new(texture.outputs["Color"], tree.nodes["Principled BSDF"].inputs["Base Color"])
scene.frame_set(6)

before = project_files()
bpy.ops.render_mesh.animation()
sending, deadline = session.session.sent[0], time.monotonic() + PATIENCE
while (sending.request.is_waiting or not sending.is_over) and time.monotonic() < deadline:
    time.sleep(0.05)
facts = {
    "trouble": sending.trouble,
    "job": sending.job,
    "untouched": project_files() == before and bpy.data.filepath == str(BLEND),
    "counts as saved": edits.is_saved(scene),
    "snapshot left": os.path.exists(sending._snapshot),
}
scene.render.filepath = str(FOLDER / "local.png")
bpy.ops.render.render(write_still=True)
sys.stdout.write(json.dumps(facts) + "\n")
sys.stdout.flush()
os._exit(0)
