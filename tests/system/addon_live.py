"""Runs inside a Blender with a window (see `addon_hands.py`): an artist works in a viewport that ada and grace render."""

import os
import signal
import subprocess
import sys
import threading
from collections import Counter
from typing import Any
from unittest.mock import patch

import bpy
from cycles import CyclesRender

sys.path.append(os.path.dirname(__file__))
from addon_hands import FOLDER, Steps, button, install, key, play, redraw, until

CELL = 8
"""Pictures are compared in squares of this many pixels, which averages their noise."""
MAX_MEAN_DIFFERENCE, MAX_DIFFERENCE = 1, 32
VIEWS = {"perspective": None, "orthographic": "NUMPAD_5", "camera": "NUMPAD_0"}

facts: dict[str, Any] = {"sent": {}, "left behind": {}}
cycles_draw = CyclesRender.view_draw


def area() -> Any:
    return max(bpy.context.window_manager.windows[0].screen.areas, key=lambda one: one.width * one.height)


def viewer() -> Any:
    from render_mesh.live.controls import viewers

    return next(iter(viewers.values()), None)


def ask_node(path: str) -> Any:
    from render_mesh.session import session

    return session.farm.node.get(path)


def build_scene() -> None:
    """Diffuse surfaces in sunlight look the same in this Blender and in the newer one of the nodes."""
    scene, material, light = bpy.context.scene, bpy.data.materials["Material"], bpy.data.lights["Light"]
    nodes = material.node_tree.nodes
    diffuse = nodes.new("ShaderNodeBsdfDiffuse")
    material.node_tree.links.new(diffuse.outputs[0], nodes["Material Output"].inputs[0])
    bpy.ops.mesh.primitive_plane_add(size=9, location=(0, 0, -1))
    bpy.context.view_layer.objects.active.data.materials.append(material.copy())
    light.type = "SUN"
    bpy.data.lights["Light"].energy = 2
    scene.camera.data.shift_x, scene.view_settings.exposure = 0.1, 0.5
    scene.cycles.preview_samples, scene.cycles.max_bounces, scene.render.preview_pixel_size = 8, 1, "2"
    bpy.context.preferences.view.smooth_view = 0
    bpy.ops.wm.save_as_mainfile(filepath=str(FOLDER / "shot.blend"))


def converged(after: int = 0) -> Steps:
    """Wait until the viewport has drawn the finished picture of a later epoch."""

    def is_drawn() -> bool:
        if viewer() is None:
            return False
        assert not viewer().line.is_trouble, viewer().line.text
        return viewer().line.text.startswith("Done") and not viewer().needs_redraw and epoch() > after

    yield from until(is_drawn)


def epoch() -> int:
    return viewer().link.picture.epoch


def change(name: str, steps: Any) -> Steps:
    """Make a change, and note whether it went as a saved copy."""
    link, before = viewer().link, epoch()
    with patch.object(link, "send_scene", wraps=link.send_scene) as send_scene:
        yield from steps() or ()
        yield from converged(before)
    facts["sent"][name] = "copy" if send_scene.called else "delta"


def cells() -> bytes:
    """The viewport as it is on the screen, reduced."""
    region, window = area().regions[-1], bpy.context.window_manager.windows[0]
    width, height = region.width // CELL, region.height // CELL - 4  # without the header
    crop = f"crop={width * CELL}:{height * CELL}:{region.x}:{window.height - region.y - height * CELL}"
    screen = ("-f", "x11grab", "-draw_mouse", "0", "-i", os.environ["DISPLAY"], "-frames:v", "1")
    reduced = ("-vf", f"{crop},scale={width}:{height}:flags=area", "-f", "rawvideo", "-pix_fmt", "rgb24", "-")
    return subprocess.check_output(["ffmpeg", "-nostdin", "-v", "error", *screen, *reduced])


def are_alike(one: bytes, other: bytes) -> bool:
    differences = [abs(a - b) for a, b in zip(one, other, strict=True)]
    return sum(differences) / len(differences) < MAX_MEAN_DIFFERENCE and max(differences) < MAX_DIFFERENCE


def relight() -> None:
    bpy.data.lights["Light"].color = (1, 0.7, 0.4)
    bpy.data.materials["Material"].node_tree.nodes["Diffuse BSDF"].inputs[0].default_value = (
        0.1,
        0.3,
        0.9,
        1,
    )
    bpy.data.worlds["World"].node_tree.nodes["Background"].inputs[1].default_value = 3


def move(name: str, *place: float) -> None:
    bpy.data.objects[name].location = place


def move_and_kill_grace() -> Steps:
    before = epoch()
    move("Suzanne", 2, -2, 0)
    yield from until(lambda: epoch() > before)
    os.kill(int(os.environ["GRACE_PID"]), signal.SIGKILL)


def work() -> Steps:
    yield from button(bpy.ops.render_mesh.live)
    yield from until(viewer)
    yield from converged()
    facts["machines"] = sorted(viewer().link.status["machines"])
    yield from change("orbit", lambda: key("NUMPAD_6"))
    yield from change("move", lambda: move("Cube", -1, 1, 0.5))
    yield from change("add", lambda: button(bpy.ops.mesh.primitive_monkey_add))
    yield from change("relight", relight)
    yield from change("kill", move_and_kill_grace)
    facts["engine"], facts["is dirty"] = bpy.context.scene.render.engine, bpy.data.is_dirty


def compare_with_cycles() -> Steps:
    space, farm_pictures = area().spaces.active, {}
    space.overlay.show_overlays = space.show_gizmo = space.show_region_toolbar = False
    for name, view_key in VIEWS.items():
        if view_key:
            yield from change(name, lambda view_key=view_key: key(view_key))
        yield from redraw(area())
        farm_pictures[name] = cells()
    yield from ended_by("switching off", button(bpy.ops.render_mesh.live))
    facts["like Cycles"] = {}
    for name, view_key in reversed(VIEWS.items()):
        yield from until(lambda name=name: are_alike(cells(), farm_pictures[name]))
        facts["like Cycles"][name] = [one for one in VIEWS if are_alike(cells(), farm_pictures[one])]
        if view_key:
            yield from key(view_key)


def opened() -> Steps:
    area().type = "VIEW_3D"
    yield from button(bpy.ops.render_mesh.live)
    yield from until(lambda: viewer() and viewer().link.status)


def ended_by(name: str, steps: Any) -> Steps:
    yield from steps
    yield from until(lambda: not any(thread.name.startswith("live") for thread in threading.enumerate()))
    handlers = (one for kind in bpy.app.handlers if isinstance(kind, list) for one in kind)
    left = Counter(
        sessions=len(ask_node("/v1/live")["sessions"]),
        files=sum(file.startswith("live") for file in os.listdir(bpy.app.tempdir)),
        handlers=sum(".live." in handler.__module__ for handler in handlers),
        hooks=CyclesRender.view_draw is not cycles_draw,
    )
    facts["left behind"][name] = list(+left)


def call(operator: Any, **properties: object) -> Steps:
    operator(**properties)
    yield


def steps() -> Steps:
    yield from install()
    build_scene()
    saved = (FOLDER / "shot.blend").stat().st_mtime_ns
    area().type = "VIEW_3D"
    space = area().spaces.active
    space.region_3d.view_distance = 12
    # The grid takes most of a redraw without a graphics card.
    space.overlay.show_floor = space.overlay.show_axis_x = space.overlay.show_axis_y = False
    yield from work()
    yield from compare_with_cycles()
    facts["file is untouched"] = (FOLDER / "shot.blend").stat().st_mtime_ns == saved
    yield from opened()
    yield from ended_by("disabling", call(bpy.ops.preferences.addon_disable, module="render_mesh"))
    bpy.ops.preferences.addon_enable(module="render_mesh")
    yield from opened()
    yield from ended_by("loading a file", call(bpy.ops.wm.revert_mainfile))
    yield from opened()


play(steps(), facts)
