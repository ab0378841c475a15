"""Runs in Blender on the software card: saves the scenes of test_software_card.py, and renders their references."""

import sys
from pathlib import Path

import bpy

FOLDER = Path(sys.argv[1])
scene = bpy.context.scene
render, cycles, layer = scene.render, scene.cycles, scene.view_layers[0]


def save(name, *, with_reference=True):
    bpy.ops.wm.save_as_mainfile(filepath=str(FOLDER / f"{name}.blend"))
    render.filepath = str(FOLDER / name / f"{name}.####")
    if with_reference:
        bpy.ops.render.render(animation=True)


bpy.ops.mesh.primitive_plane_add(size=20, location=(0, 0, -1))
cube = bpy.data.objects["Cube"]
for frame in (3, 1):
    cube.location.x = frame - 1
    cube.keyframe_insert("location", frame=frame)
render.engine, render.image_settings.file_format, cycles.device = "CYCLES", "OPEN_EXR", "GPU"
render.resolution_x, render.resolution_y, scene.frame_end = 32, 24, 2
cycles.samples, cycles.use_denoising = 4, False
save("shot")
save("other", with_reference=False)

cycles.samples, cycles.use_adaptive_sampling = 1_000_000, False  # adaptive sampling would stop after seconds
save("endless", with_reference=False)

for name in ("samples", "use_adaptive_sampling", "use_denoising"):
    cycles.property_unset(name)
render.resolution_x, render.resolution_y, scene.frame_end = 48, 32, 1
render.image_settings.file_format = "OPEN_EXR_MULTILAYER"
layer.use_pass_z = layer.use_pass_normal = layer.use_pass_diffuse_direct = True
layer.use_pass_cryptomatte_object = layer.cycles.denoising_store_passes = True
save("still")

cycles.use_guiding, cycles.time_limit = True, 60
save("guided", with_reference=False)
