"""Runs inside a Blender with a window (see `addon_hands.py`): renders a progressive still, finishes it, and continues it."""

import os
import sys
from typing import Any

import bpy

sys.path.append(os.path.dirname(__file__))
from addon_hands import Steps, button, install, is_idle, keep, play, screenshot, until

facts: dict[str, Any] = {}


def steps() -> Steps:
    yield from install()
    from render_mesh.session import session

    def still() -> Any:
        return session.farm.job(session.sent[0].job)["progressive"]

    def is_finished() -> bool:
        assert not session.sent[0].trouble, session.sent[0].trouble
        return session.sent[0].is_over and is_idle() and bpy.ops.render_mesh.continue_still.poll()

    scene = bpy.context.scene
    scene.render.resolution_x, scene.render.resolution_y = 256, 160
    scene.render_mesh.progressive, scene.render_mesh.time_limit = True, 600
    yield from button(bpy.ops.render_mesh.frame)
    sending, window = session.sent[0], bpy.context.window_manager.windows[-1].screen.areas[0]
    yield from until(lambda: sending.trouble or (sending._version and sending.buckets.empty()))
    assert not sending.trouble, sending.trouble
    yield from screenshot("refining.png", window)
    facts["stage"] = sending.stage
    yield from until(bpy.ops.render_mesh.finish.poll)
    yield from button(bpy.ops.render_mesh.finish)
    yield from until(is_finished)
    yield from screenshot("finished.png", window)
    facts["finished"] = still()
    keep("finished.exr")

    scene.render_mesh.time_limit = 2
    yield from button(bpy.ops.render_mesh.continue_still)
    yield from until(lambda: is_finished() and still()["stopped_by"] == "time")
    facts["continued"] = still()
    keep("continued.exr")


play(steps(), facts)
