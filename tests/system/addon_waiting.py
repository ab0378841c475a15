"""Runs inside a Blender with a window (see `addon_hands.py`): what the render window says while no picture is in it."""

import os
import sys
from typing import Any
from unittest.mock import patch

import blf
import bpy

sys.path.append(os.path.dirname(__file__))
from addon_hands import FOLDER, Steps, button, forbid_writes, install, is_idle, key, play, until

scene = bpy.context.scene
facts: dict[str, Any] = {}


def read(name: str) -> Steps:
    """Notes what is written into the render window when that is drawn, once the add-on has looked at what is new."""
    from render_mesh import session

    session.session.look()
    with patch.object(blf, "draw", wraps=blf.draw) as draw:
        for _ in ("asked", "drawn"):
            bpy.context.window_manager.windows[-1].screen.areas[0].tag_redraw()
            yield
    facts[name] = " ".join(reversed(dict.fromkeys(call.args[1] for call in draw.call_args_list)))


def escaped(mesh: Any) -> Steps:
    """A frame that comes as a finished image, and waits for a tag that no node has."""
    scene.render.use_border, scene.render_mesh.tags = True, "later"
    yield from button(bpy.ops.render_mesh.frame)
    sending = mesh.sent[0]
    yield from until(lambda: "later" in sending.stage)
    yield from read("waiting")
    yield from key("ESC", window=-1)
    yield from until(lambda: sending.is_over)
    facts["escaped"] = sending.job
    yield from read("cancelled")
    scene.render.use_border, scene.render_mesh.tags = False, ""


def refused(mesh: Any) -> Steps:
    image = bpy.data.images.new("wood", 1, 1)
    image.source, image.filepath, image.use_fake_user = "FILE", str(FOLDER / "wood.png"), True
    material = scene.objects["Cube"].active_material.node_tree
    texture = material.nodes.new("ShaderNodeTexImage")
    texture.image = image
    material.links.new(texture.outputs[0], material.nodes["Principled BSDF"].inputs[0])
    yield from button(bpy.ops.render_mesh.frame)
    yield from until(lambda: mesh.sent[0].is_over and is_idle())
    yield from read("refused")
    yield from key("F12")
    yield from until(is_idle)
    yield from read("rendered here")


def one_editor(mesh: Any) -> Steps:
    """Where renders are shown in an editor of the main window."""
    from render_mesh import window

    yield from button(bpy.ops.wm.window_close, window=-1)
    bpy.context.preferences.view.render_display_type = "AREA"
    scene.frame_end, scene.render.filepath = 1, f"{FOLDER}/out/"
    scene.objects["Cube"].active_material = None
    bpy.data.images.remove(bpy.data.images["wood"])
    scene.render_mesh.nodes = "ada"  # or every node starts a Blender
    facts["editors"] = []
    forbid_writes()
    yield from button(bpy.ops.render_mesh.animation)
    yield from until(lambda: mesh.sent[0].is_over and mesh._followed is None)
    facts["followed"] = [mesh.word, *(view.image.name for view in window.render_views())]
    for frame in (1, 2, 1):  # the mesh has the first, and Blender renders the second
        scene.frame_set(frame)
        yield from key("F12")
        yield from until(is_idle)
        facts["editors"].append([area.spaces.active.image.name for area in window.image_editors()])


def steps() -> Steps:
    yield from install()
    from render_mesh import session

    for part in (escaped, refused, one_editor):
        yield from part(session.session)


play(steps(), facts)
