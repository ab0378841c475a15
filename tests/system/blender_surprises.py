"""Run by any Blender, also 3.4: small scenes that would come out otherwise than people expect. The last argument is the folder."""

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


with saved("styled") as scene:
    scene.render.use_freestyle = True
    style = bpy.data.texts.new("style.py")
    style.write(f"open({os.path.join(FOLDER, 'ran')!r}, 'w').close()")
    freestyle = scene.view_layers[0].freestyle_settings
    freestyle.mode = "SCRIPT"
    freestyle.modules.new().script = style

with saved("edit") as scene:
    scene.render.resolution_x, scene.render.resolution_y = 128, 96
    grid = bpy.data.images.new("grid", 128, 96)
    grid.generated_type = "COLOR_GRID"
    grid.save_render(os.path.join(FOLDER, "grid.png"))
    editor = scene.sequence_editor_create()
    strips = editor.strips if hasattr(editor, "strips") else editor.sequences
    strips.new_image("grid", os.path.join(FOLDER, "grid.png"), 1, 1)

with saved("layers") as scene:
    scene.view_layers.new("Second")
    scene.use_nodes = True

with saved("stamped") as scene:
    scene.render.use_stamp = True

sys.stdout.flush()
os._exit(0)
