"""Runs inside Blender: saves a file with two scenes, cameras and view layers, renders each combination alone, and submits them.

python addon_batch.py SCENE.blend ADDON.zip
"""

import json
import os
import sys
import time
from itertools import product

import bpy

bpy.ops.wm.read_factory_settings()
bpy.ops.preferences.addon_install(filepath=sys.argv[-1])
bpy.ops.preferences.addon_enable(module="render_mesh")
from render_mesh import session  # noqa: E402  # it is there only now

day = bpy.context.scene
day.name, day.camera.name, day.view_layers[0].name = "Day", "Wide", "Sky"
day.render.resolution_x, day.render.resolution_y, day.frame_end = 32, 32, 1
day.render.engine, day.cycles.samples, day.cycles.use_denoising = "CYCLES", 1, False
day.render.filepath, day.render.image_settings.file_format = "//add-on/", "OPEN_EXR_MULTILAYER"
day.objects["Cube"].modifiers.new("Cloth", "CLOTH")
day.timeline_markers.new("Cut", frame=1).camera = day.camera
night = day.copy()
night.name, night.world, night.use_fake_user = "Night", None, True
close = day.camera.copy()
close.name, close.location = "Close, left", close.location / 2
day.collection.objects.link(close)
day.view_layers.new("Dark").use_sky = False
day.use_nodes = True
node = day.node_tree.nodes.new("CompositorNodeOutputFile")
node.format.file_format, node.base_path = "PNG", "//masks"
day.node_tree.links.new(day.node_tree.nodes["Render Layers"].outputs["Alpha"], node.inputs[0])
bpy.ops.wm.save_as_mainfile(filepath=sys.argv[-2])

for kind in ("scenes", "cameras", "layers"):
    bpy.ops.render_mesh.tick(kind=kind)
bpy.ops.render_mesh.animation()

for scene in (day, night):
    scene.timeline_markers.clear()
    for camera, layer in product(
        [thing for thing in scene.objects if thing.type == "CAMERA"], scene.view_layers
    ):
        name = f"shot-{scene.name}-{camera.name.replace(', ', '_')}-{layer.name}"
        for other in scene.view_layers:
            other.use = other == layer
        if scene == day:
            day.node_tree.nodes["Render Layers"].layer = layer.name
        scene.camera, scene.render.filepath, node.base_path = (
            camera,
            f"//../alone/{name}.",
            f"//../alone/{name}/masks",
        )
        bpy.ops.render.render(animation=True, scene=scene.name)

sending, deadline = session.session.sent[0], time.monotonic() + 240
while not sending.is_over and time.monotonic() < deadline:
    time.sleep(0.05)
sys.stdout.write("\n" + json.dumps({"job": sending.job, "trouble": sending.trouble}) + "\n")
sys.stdout.flush()
os._exit(0)
