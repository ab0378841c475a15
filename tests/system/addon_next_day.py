"""Runs inside a Blender with a window (see `addon_hands.py`): an animation is sent, its file opened anew, and F12 pressed."""

import os
import shutil
import sys
import time
from unittest.mock import patch

import bpy

sys.path.append(os.path.dirname(__file__))
from addon_hands import FOLDER, Steps, button, install, is_idle, key, play, until

facts: dict[str, object] = {}
FILE = str(FOLDER / "shot.blend")


def f12(when: str) -> Steps:
    """Notes whether Cycles renders here, or the mesh's frame is shown."""
    from cycles import engine
    from render_mesh import errands, session

    search = errands.Finding.do

    def search_slowly(finding: errands.Finding) -> str:
        """For several timer events, which also reach the operators of earlier key presses."""
        time.sleep(0.5)
        return search(finding)

    with (
        patch.object(errands.Finding, "do", search_slowly),
        patch.object(engine, "render", wraps=engine.render) as render,
        patch.object(session, "_show", wraps=session._show) as show,
    ):
        yield from key("F12")
        yield from until(lambda: (render.called or show.called) and is_idle())
    facts[when] = "rendered here" if render.called else "from the mesh"
    yield from button(bpy.ops.wm.window_close, window=-1)


def open_anew() -> Steps:
    bpy.ops.wm.open_mainfile(filepath=FILE, load_ui=False)
    yield


def steps() -> Steps:
    yield from install()
    from render_mesh import session

    session.AT_ONCE = 60.0  # or F12 would render here whenever a busy machine fetches the frame slowly
    mesh, scene = session.session, bpy.context.scene
    scene.frame_end, scene.render.filepath, scene.render_mesh.wait = 2, "//out/", False
    bpy.ops.wm.save_as_mainfile(filepath=FILE)
    yield from button(bpy.ops.render_mesh.animation)
    yield from until(lambda: mesh.sent[0].is_over and mesh.farm.job(mesh.sent[0].job))
    mesh.sent.clear()
    shutil.rmtree(FOLDER / "out")
    yield from open_anew()
    for when in ("first frame", "second frame", "beyond the end"):
        yield from f12(when)
        yield from key("RIGHT_ARROW")
    yield from open_anew()
    bpy.data.objects["Cube"].location.z += 1
    yield from f12("something moved")
    bpy.ops.wm.save_mainfile()
    yield from open_anew()
    yield from f12("and was saved")


play(steps(), facts)
