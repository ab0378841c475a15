"""Run by Debian's Blender 3.4: writes a scene as the add-on does. It has no camera, and a script sets its sky by the frame."""

import sys

import bpy

scene = bpy.context.scene
scene.name, scene.render.engine = "Shot", "CYCLES"
scene.render.resolution_x, scene.render.resolution_y = 48, 32
bpy.data.objects.remove(scene.camera)
light = bpy.data.lights["Light"]
light.type, light.energy = "AREA", 500
musgrave = bpy.data.materials["Material"].node_tree.nodes.new("ShaderNodeTexMusgrave")
musgrave.name = "Musgrave"
script = bpy.data.texts.new("sky.py")
script.use_module = True
script.write(
    "import bpy\n"
    "def sky(scene, depsgraph):\n"
    "    bpy.data.worlds['World'].node_tree.nodes['Background'].inputs[1].default_value = scene.frame_current\n"
    "bpy.app.handlers.frame_change_pre.append(sky)\n"
)
bpy.data.libraries.write(sys.argv[-1], {scene, script})
