"""Run by Blender's Python: writes hills, a ball named `Ball`, a light and a camera.

`python live_scene.py FILE CELLS`, where the hills have 2 * CELLS**2 triangles.
"""

import os
import sys

import bpy
import numpy as np


def main(file: str, cells: int) -> None:
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene = bpy.context.scene
    scene.render.engine, scene.cycles.use_preview_denoising = "CYCLES", False
    bpy.ops.mesh.primitive_grid_add(x_subdivisions=cells, y_subdivisions=cells, size=12, calc_uvs=False)
    vertices = bpy.context.object.data.vertices
    points = np.empty((len(vertices), 3), np.float32)
    vertices.foreach_get("co", points.ravel())
    points[:, 2] = 0.2 * np.sin(2 * points[:, 0]) * np.sin(2 * points[:, 1])
    vertices.foreach_set("co", points.ravel())
    bpy.ops.mesh.primitive_uv_sphere_add(location=(0, 0, 1))
    bpy.context.object.name = "Ball"
    bpy.ops.object.light_add(type="SUN", rotation=(0.6, 0.3, 0))
    bpy.ops.object.camera_add(location=(0, -7, 4), rotation=(1.1, 0, 0))
    scene.camera = bpy.context.object
    bpy.ops.wm.save_as_mainfile(filepath=file, compress=False)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
    os._exit(0)  # bpy can crash while it exits
