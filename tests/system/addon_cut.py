"""Runs inside a Blender without a window: renders a file alone and by the add-on's button, and keeps both render results.

python addon_cut.py FILE ADDON.zip
"""

import json
import os
import sys

import bpy
from addon_hands import ARCHIVE, keep

bpy.ops.wm.open_mainfile(filepath=sys.argv[1])
bpy.ops.preferences.addon_install(filepath=str(ARCHIVE))
bpy.ops.preferences.addon_enable(module="render_mesh")
from render_mesh import session  # noqa: E402  # it is there only now

bpy.context.scene.render.resolution_percentage = 300  # as scripts do it: Blender takes the file for saved
bpy.context.scene.cycles.denoising_prefilter = "FAST"
bpy.ops.render_mesh.frame()
keep("meshed.exr")
bpy.ops.render.render()
keep("alone.exr")
sys.stdout.write(json.dumps({"job": session.session.sent[0].job}) + "\n")
sys.stdout.flush()
os._exit(0)  # Blender may hang at its exit
