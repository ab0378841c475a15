"""Runs in Blender: saves small scenes in which a Defocus node reads cameras that markers switch at frames 2 and 4.

It also renders some of them without the farm.

python blender_cuts.py FOLDER
"""

import os
import sys
from pathlib import Path

import bpy

sys.path.append(str(Path(__file__).parents[2]))

from tools.differential.choices.carried_state import defocused_cut
from tools.differential.shot import Shot

shot = Shot(Path(sys.argv[-1]))
shot.start_file()
shot.scene.collection.children.link(bpy.data.collections.new("Asset"))
defocused_cut(shot)
shot.after_route.pop()()


def save(name, first, last, playhead, step=1):
    scene = shot.scene
    scene.frame_start, scene.frame_end, scene.frame_step = first, last, step
    scene.frame_set(playhead)
    shot.save(f"{name}.blend")


def render_animation(name):
    shot.scene.render.filepath = str(shot.folder / name / "####")
    bpy.ops.render.render(animation=True)


save("cuts", 1, 5, playhead=1)
render_animation("cuts")
save("trimmed_to_cut", 2, 5, playhead=2)
render_animation("trimmed_to_cut")
save("trimmed", 3, 5, playhead=3)
save("steps", 1, 5, playhead=1, step=2)
save("one_camera", 2, 3, playhead=3)
save("playhead_outside", 2, 3, playhead=5)
shot.scene.render.frame_map_new = 250
save("stretched", 1, 12, playhead=1)
shot.scene.render.frame_map_new = 100
shot.scene.timeline_markers.clear()
save("no_markers", 1, 5, playhead=1)
os._exit(0)
