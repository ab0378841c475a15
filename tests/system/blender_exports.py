"""Run by a Blender: `python -I blender_exports.py FOLDER [BAKED]` saves scenes with cloth, or checks a baked one."""

import os
import sys

import bpy

os.chdir(sys.argv[1])
if sys.argv[2:]:
    bpy.ops.wm.open_mainfile(filepath=os.path.abspath(sys.argv[2]))
    bpy.context.scene.frame_set(4)  # without a cache, cloth does not move when frames are skipped
    flag = bpy.data.objects["Grid"].evaluated_get(bpy.context.evaluated_depsgraph_get())
    assert flag.modifiers["cloth"].point_cache.is_baked
    assert flag.data.vertices[0].co.z < -0.01
    assert bpy.data.images["red"].filepath.replace("\\", "/") == "//../red.png"
else:
    os.mkdir("shots")
    bpy.ops.mesh.primitive_grid_add(x_subdivisions=3, y_subdivisions=3)
    bpy.context.scene.frame_end = bpy.context.object.modifiers.new("cloth", "CLOTH").point_cache.frame_end = 4
    bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("flag.blend"))
    image = bpy.data.images.new("red", 8, 8)
    image.filepath_raw, image.use_fake_user = os.path.abspath("red.png"), True
    image.save()
    image.filepath_raw = "//../red.png"
    bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("shots/flag.blend"), relative_remap=False)
