"""Runs in Blender: saves shot.blend and its texture in the current folder. The last argument is the number of frames."""

import os
import sys

import bpy

bpy.ops.wm.read_factory_settings()
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 32, False
scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 96, 64, int(sys.argv[-1])

green = bpy.data.images.new("green", 4, 4)
green.generated_color = (0, 1, 0, 1)
green.save(filepath=os.path.abspath("green.png"))
tree = bpy.data.materials["Material"].node_tree
texture = tree.nodes.new("ShaderNodeTexImage")
texture.image = bpy.data.images.load(os.path.abspath("green.png"))
tree.links.new(texture.outputs["Color"], tree.nodes["Principled BSDF"].inputs["Base Color"])

bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("shot.blend"))
