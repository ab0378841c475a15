"""Run by a Blender: small projects to upload. `python -I blender_uploads.py FOLDER`."""

import os
import sys

import bpy

sys.path.append(os.path.dirname(__file__))
from blender_small import FOLDER, saved

for folder in ("film/shots", "film/textures", "private"):
    os.makedirs(os.path.join(FOLDER, folder))
for file in ("film/textures/green.png", "private/green.png"):
    image = bpy.data.images.new("green", 8, 8)
    image.generated_color = (0, 1, 0, 1)
    image.filepath_raw = os.path.join(FOLDER, file)
    image.save()


def sky(scene, file):
    tree = scene.world.node_tree
    texture = tree.nodes.new("ShaderNodeTexEnvironment")
    texture.image = bpy.data.images.load(os.path.join(FOLDER, file))
    tree.links.new(texture.outputs["Color"], tree.nodes["Background"].inputs["Color"])
    return texture.image


with saved("shot") as scene:
    sky(scene, "private/green.png").pack()

with saved("film/shots/010") as scene:
    sky(scene, "film/textures/green.png").filepath_raw = "//../textures/green.png"

with saved("film/shots/clip") as scene:
    sky(scene, "film/textures/green.png").filepath_raw = "//../textures/green.png"
    scene.render.image_settings.file_format = "FFMPEG"
    scene.render.ffmpeg.format, scene.render.ffmpeg.codec = "MPEG4", "H264"

for name, path in {
    "beside": "//textures/Holz gr\u00fcn.png",
    "drive": "C:\\Users\\anna\\wood.png",
    "above": "//..\\..\\..\\Downloads\\wood.png",
}.items():
    with saved(name) as scene:
        sky(scene, "private/green.png").filepath_raw = path

with saved("card") as scene:
    sky(scene, "private/green.png").filepath_raw = "//gone.png"
    scene.cycles.device = "GPU"

with saved("private/library") as scene:
    sky(scene, "private/green.png")

with saved("film/shots/linked") as scene:
    with bpy.data.libraries.load(os.path.join(FOLDER, "private/library.blend"), link=True) as (there, here):
        here.worlds = there.worlds
    scene.world = here.worlds[0]
