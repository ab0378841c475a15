"""For scripts that a Blender runs: a small scene, saved in the folder that is the script's last argument."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import bpy

FOLDER = sys.argv[-1]


@contextmanager
def saved(name: str) -> Iterator[object]:
    bpy.ops.wm.read_factory_settings()
    scene = bpy.context.scene
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
    scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 64, 48, 1
    yield scene
    bpy.ops.wm.save_as_mainfile(filepath=os.path.join(FOLDER, f"{name}.blend"), relative_remap=False)
