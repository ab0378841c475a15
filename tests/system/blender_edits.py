"""Run by a Blender: an artist who changes one thing after the other, and saves.

`python -I blender_edits.py FOLDER STATEMENT...` leaves the file after each statement as `FOLDER/NUMBER/shot.blend`, with its
picture `wood.png`; and as `FOLDER/NUMBER.exr` what Blender makes of that when it has just opened it.
"""

import os
import shutil
import sys

import bpy

folder, *statements = sys.argv[1:]
home = os.path.join(folder, "home")
os.makedirs(home)
bpy.ops.wm.read_factory_settings()
bpy.context.preferences.filepaths.save_version = 0
scene, cube = bpy.context.scene, bpy.data.objects["Cube"]
camera, cycles, render = scene.camera, scene.cycles, scene.render


def paint(red: float) -> None:
    image = bpy.data.images.new("painted", 2, 2)
    image.pixels = [red, 0.5, 0.2, 1.0] * 4
    image.filepath_raw, image.file_format = os.path.join(home, "wood.png"), "PNG"
    image.save()
    bpy.data.images.remove(image)


paint(0.9)
tree = cube.active_material.node_tree
wood = tree.nodes.new("ShaderNodeTexImage")
wood.image = bpy.data.images.load(os.path.join(home, "wood.png"))
wood.image.filepath_raw = "//wood.png"
tree.links.new(wood.outputs[0], tree.nodes["Principled BSDF"].inputs[0])
cube.modifiers.new("smooth", "SUBSURF")
bpy.ops.mesh.primitive_plane_add(size=9, location=(0, 0, -1))
bpy.ops.object.camera_add(location=(0, 0, 9))
above = bpy.context.object
above.name = "Above"
camera.data.dof.use_dof = True
render.engine, render.resolution_x, render.resolution_y = "CYCLES", 96, 64
render.image_settings.file_format, render.image_settings.color_depth = "OPEN_EXR", "32"
cycles.samples, cycles.seed, cycles.max_bounces, cycles.sample_clamp_direct = 2, 0, 4, 0
cycles.use_denoising = False
scene["samples"] = 1
sky = scene.world.node_tree
light = sky.nodes["Background"].inputs[0]

for number, statement in enumerate(statements):
    exec(statement)
    bpy.context.view_layer.update()
    bpy.ops.wm.save_as_mainfile(filepath=f"{home}/shot.blend", compress=False, relative_remap=False)
    shutil.copytree(home, f"{folder}/{number}")
for number in range(len(statements)):
    bpy.ops.wm.open_mainfile(filepath=f"{folder}/{number}/shot.blend")
    bpy.context.scene.frame_set(2)
    bpy.context.scene.render.filepath = f"{folder}/{number}.exr"
    bpy.ops.render.render(write_still=True)
os._exit(0)
