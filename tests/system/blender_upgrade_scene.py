"""Runs in Blender: saves a tiny animation as shot.blend, and renders it with the settings that the upgrade test submits.

python blender_upgrade_scene.py FRAMES SAMPLES WIDTHxHEIGHT FOLDER
"""

import os
import sys

import bpy
from blender_small import FOLDER, saved

frames, samples, size = sys.argv[1:4]
with saved("shot") as scene:
    scene.frame_end = int(frames)
    cube = scene.objects["Cube"]
    for frame, angle in ((1, 0.0), (scene.frame_end, 1.2)):
        cube.rotation_euler.z = angle
        cube.keyframe_insert("rotation_euler", frame=frame)

# The file keeps other values, so a node that drops an option renders different pixels.
scene.cycles.samples = int(samples)
scene.render.resolution_x, scene.render.resolution_y = map(int, size.split("x"))
scene.render.filepath = os.path.join(FOLDER, "expected", "shot.")
bpy.ops.render.render(animation=True)
sys.stdout.flush()
os._exit(0)  # Blender may hang at its exit
