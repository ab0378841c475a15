"""Run by Blender as a module, with the engine's folder, a render time and file names: saves a shot with an unbaked cloth.

On one thread, its frames take about that many seconds in all, and its bake takes a quarter of them.
"""

import os
import sys
import time
from collections.abc import Callable
from importlib import import_module

FRAMES = 32
_TRIAL_SAMPLES = 16


def seconds(work: Callable[[], object]) -> float:
    began = time.process_time()
    work()
    return time.process_time() - began


def main(engine: str, render_seconds: str, *files: str) -> None:
    sys.path.append(engine)
    import_module("inside.threads").limit_threads()
    import bpy

    bpy.ops.wm.read_factory_settings()
    scene = bpy.context.scene
    scene.frame_end, scene.render.engine = FRAMES, "CYCLES"
    scene.render.resolution_x, scene.render.resolution_y = 320, 180
    scene.render.threads_mode, scene.render.threads = "FIXED", 1
    scene.cycles.use_denoising = scene.cycles.use_adaptive_sampling = False
    bpy.ops.mesh.primitive_grid_add(size=4, x_subdivisions=30, y_subdivisions=30, location=(0, 0, 2))
    pinned = bpy.context.object.vertex_groups.new(name="pinned")
    pinned.add(range(31), 1.0, "REPLACE")
    cloth = bpy.context.object.modifiers.new("cloth", "CLOTH")
    cloth.settings.vertex_group_mass, cloth.point_cache.frame_end = pinned.name, FRAMES

    def bake() -> float:
        took = seconds(lambda: bpy.ops.ptcache.bake_all(bake=True))
        bpy.ops.ptcache.free_bake_all()
        return took

    def render(samples: int) -> float:
        scene.cycles.samples = samples
        return seconds(bpy.ops.render.render)

    cloth.settings.quality = max(1, round(cloth.settings.quality * float(render_seconds) / 4 / bake()))
    _, fixed = render(1), render(1)
    sample = (render(_TRIAL_SAMPLES + 1) - fixed) / _TRIAL_SAMPLES
    scene.cycles.samples = max(1, round((float(render_seconds) / FRAMES - fixed) / sample))
    for file in files:
        bpy.ops.wm.save_as_mainfile(filepath=file)
    os._exit(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
