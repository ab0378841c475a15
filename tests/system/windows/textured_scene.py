"""Run by Blender: saves a scene as an artist on Windows would, with an absolute and a relative texture path."""

import os
import sys

import bpy

folder = sys.argv[-1]
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.render.resolution_x, scene.render.resolution_y = 32, 24
scene.render.dither_intensity, scene.view_settings.view_transform = 0, "Standard"
for thing in [thing for thing in scene.objects if thing.type != "CAMERA"]:
    bpy.data.objects.remove(thing)

# The sky is the sum of both textures.
tree = scene.world.node_tree
total = tree.nodes.new("ShaderNodeVectorMath")
tree.links.new(total.outputs[0], tree.nodes["Background"].inputs["Color"])
for socket, path in zip(total.inputs, (r"C:\Shared Textures\red.png", r"//maps\grün.png"), strict=False):
    texture = tree.nodes.new("ShaderNodeTexEnvironment")
    texture.image = bpy.data.images.new("texture", 1, 1)
    texture.image.source, texture.image.filepath = "FILE", path
    tree.links.new(texture.outputs["Color"], socket)
bpy.ops.wm.save_as_mainfile(filepath=os.path.join(folder, "shot.blend"), relative_remap=False)
os._exit(0)
