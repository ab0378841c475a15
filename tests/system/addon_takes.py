"""Run with `blender -b -P addon_takes.py -- ADDON.zip`: sends an opaque and a transparent take in a row, then a changed
version of the library that holds their world, and quits at once."""

import os
import sys

import bpy

bpy.ops.preferences.addon_install(filepath=sys.argv[-1])
bpy.ops.preferences.addon_enable(module="render_mesh")
scene = bpy.context.scene
scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 32, 18, 1
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.world.use_nodes, scene.world.color, scene.render.dither_intensity = False, (0, 0, 0), 0
scene.render_mesh.nodes = "ada"  # or every node starts a Blender
library = os.path.join(os.path.dirname(sys.argv[-1]), "library.blend")
bpy.ops.wm.save_as_mainfile(filepath=library)
bpy.ops.wm.save_as_mainfile(filepath=os.path.join(os.path.dirname(library), "takes.blend"))
with bpy.data.libraries.load(library, link=True, relative=True) as (_, linked):
    linked.worlds = [scene.world.name]
scene.world = linked.worlds[0]
for take in ("opaque", "transparent"):
    scene.render.filepath, scene.render.film_transparent = f"//{take}#", take == "transparent"
    bpy.ops.render_mesh.animation()
bpy.ops.wm.open_mainfile(filepath=library)
bpy.context.scene.world.color, bpy.context.scene.render.filepath = (100, 100, 100), "//white#"
bpy.ops.render_mesh.animation()
sys.stdout.write("\n{}\n")
sys.stdout.flush()
