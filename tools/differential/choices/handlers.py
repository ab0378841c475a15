"""Scripts in the file whose render handlers read or change the output."""

from __future__ import annotations

from tools.differential.choices import animation
from tools.differential.recipes import Slot, choice
from tools.differential.shot import Shot, add, bpy

_MOVES_PASSES = """
def move(scene, *_):
    tree = scene.compositing_node_group if bpy.app.version >= (5, 0) else scene.node_tree
    for node in tree.nodes if tree else ():
        if node.type == "OUTPUT_FILE":
            setattr(node, "directory" if hasattr(node, "directory") else "base_path", "//passes/" + scene.name)

bpy.app.handlers.render_init.append(move)
"""

_WRITES_NOTES = """
seen = {}

def note(name):
    def handler(scene, *_):
        if scene.render.filepath.startswith("//render/"):
            seen[name] = scene.render.filepath
    getattr(bpy.app.handlers, name).append(handler)

def write(scene, *_):
    folder = os.path.dirname(bpy.path.abspath(scene.render.filepath))
    with open(os.path.join(folder, "note_%04d.json" % scene.frame_current), "w") as file:
        json.dump([scene.frame_current, seen], file, sort_keys=True)

for name in ("render_init", "render_pre", "frame_change_pre", "frame_change_post", "render_post"):
    note(name)
bpy.app.handlers.render_write.append(write)
"""


def _add_script(shot: Shot, source: str) -> None:
    """A route may start the shot's file anew, so the text is added afterwards."""

    def add_text() -> None:
        text = bpy.data.texts.new("handlers.py")
        text.write(f"import bpy, json, os\n{source}")
        text.use_module = True

    shot.after_route.append(add_text)
    shot.arguments.append("--allow-scripts")
    shot.remove_feature = lambda: shot.after_route.remove(add_text)


@choice(Slot.WHAT, has="settled code file_output", avoids="compositor other_scene")
def moved_file_output(shot: Shot) -> None:
    """A handler names the folder of a File Output node after the scene."""
    animation.file_output(shot)
    _add_script(shot, _MOVES_PASSES)


@choice(Slot.WHAT, has="settled geometry code", avoids="movie")
def sidecar_files(shot: Shot) -> None:
    """Handlers write the output path that they see into a file for each frame. A movie has no such frames on the farm."""
    add()
    _add_script(shot, _WRITES_NOTES)
