"""Runs inside Blender: reports what the panel offers and sends for a file whose library has namesakes.

python addon_namesakes.py SCENE.blend ADDON.zip
"""

import json
import os
import sys

import bpy

bpy.ops.wm.open_mainfile(filepath=sys.argv[-2])
bpy.ops.preferences.addon_install(filepath=sys.argv[-1])
bpy.ops.preferences.addon_enable(module="render_mesh")
from render_mesh import edits, ticks  # noqa: E402  # it is there only now

scene = bpy.context.scene
report = {kind: ticks.offered(scene, kind) for kind in ("scenes", "cameras")}
bpy.ops.render_mesh.tick(kind="cameras", item=report["cameras"][1])
report["words"] = ticks.words(scene)
bpy.ops.render_mesh.tick(kind="scenes", item=report["scenes"][1])
report["chosen"] = [chosen.name_full for chosen in ticks.scenes(scene)]
report["words with the scene"] = ticks.words(scene)
scene.camera = next(thing for thing in scene.objects if thing.library)
report["take"] = edits.cameras(scene)
sys.stdout.write("\n" + json.dumps(report) + "\n")
sys.stdout.flush()
os._exit(0)
