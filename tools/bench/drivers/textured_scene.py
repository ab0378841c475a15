"""Run by a Blender: saves a small animation with many image files. `python -I textured_scene.py FOLDER FRAMES`."""

import os
import sys

import bpy

STILLS, SEQUENCES = 40, 10


def main(folder: str, frames: int) -> None:
    scene = bpy.context.scene
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
    scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 64, 48, frames
    picture = bpy.data.images.new("picture", 8, 8)
    for number in range(STILLS + SEQUENCES):
        is_sequence = number >= STILLS
        for frame in range(frames if is_sequence else 1, 0, -1):
            picture.save(filepath=(path := os.path.join(folder, f"texture{number}.{frame:04d}.png")))
        material = bpy.data.materials.new("textured")
        material.use_nodes = True
        tree = material.node_tree
        texture = tree.nodes.new("ShaderNodeTexImage")
        texture.image = bpy.data.images.load(path)
        if is_sequence:
            texture.image.source, texture.image_user.frame_duration = "SEQUENCE", frames
        tree.links.new(texture.outputs[0], tree.nodes["Material Output"].inputs[0])
        bpy.ops.mesh.primitive_plane_add(size=0.5, location=(number % 7 - 3, number // 7 - 3, 1.5))
        bpy.context.object.data.materials.append(material)
    bpy.ops.wm.save_as_mainfile(filepath=os.path.join(folder, "shot.blend"))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
    os._exit(0)
