"""Run by Blender: saves the versions of a shot for test_reuse.py into a folder, each with the frames of Blender alone."""

import os
import sys

import bpy

folder = sys.argv[1]
bpy.ops.wm.read_factory_settings()
scene, cube = bpy.context.scene, bpy.data.objects["Cube"]
scene.render.engine, scene.frame_end = "CYCLES", 6
scene.render.resolution_x, scene.render.resolution_y = 48, 32
scene.cycles.samples, scene.cycles.use_denoising = 4, False
cube.active_material.name = "Floor"


def pose(frame, turn):
    cube.rotation_euler.z = turn
    cube.keyframe_insert("rotation_euler", frame=frame)


def save(name):
    bpy.ops.wm.save_as_mainfile(filepath=f"{folder}/{name}.blend")
    scene.render.filepath = f"{folder}/{name}/{name}."
    bpy.ops.render.render(animation=True)


for frame in range(1, 7):
    pose(frame, (frame + 1) // 2 / 4)
save("shot_v1")
pose(6, 1.2)
save("shot_v2")
cube.active_material.node_tree.nodes["Principled BSDF"].inputs["Roughness"].default_value = 0.1
save("shot_v3")

settings = scene.render.image_settings
scene.timeline_markers.new("A longer name", frame=10)
scene.render.use_stamp_marker = True
for name in settings.bl_rna.properties["file_format"].enum_items.keys():  # noqa: SIM118 - not a dict
    settings.file_format = name
    for frame in () if scene.render.is_movie_format else (1, 10):
        scene.frame_set(frame)
        scene.cycles.samples, scene.render.filepath = frame, f"{folder}/formats/{name}/at-{frame:02}"
        bpy.ops.render.render(write_still=True)
os._exit(0)
