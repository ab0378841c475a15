"""Run by Blender's Python: writes a tiny shot with motion blur, whose particles are baked to disk.

`python cached_shot.py FILE FRAMES`
"""

import os
import sys

import bpy

PARTICLES = 4000


def main(file: str, frames: int) -> None:
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene = bpy.context.scene
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
    scene.render.resolution_x = scene.render.resolution_y = 16
    scene.render.use_motion_blur, scene.frame_end = True, frames
    bpy.ops.object.camera_add(location=(0, 0, 12))
    scene.camera = bpy.context.object
    bpy.ops.mesh.primitive_plane_add()
    system = bpy.context.object.modifiers.new("dust", "PARTICLE_SYSTEM").particle_system
    system.settings.count, system.settings.frame_end, system.settings.lifetime = PARTICLES, 1, frames
    bpy.ops.wm.save_as_mainfile(filepath=file)
    system.point_cache.use_disk_cache = True
    bpy.ops.ptcache.bake_all(bake=True)
    bpy.ops.wm.save_mainfile()


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
    os._exit(0)  # bpy can crash while it exits
