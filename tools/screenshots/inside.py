"""Runs in a Blender with a window, in a folder that contains the add-on. It writes screen.png there."""

from __future__ import annotations

import importlib
import os
import subprocess
import time
import traceback
from collections.abc import Callable, Iterator
from typing import Any

import bpy

Steps = Iterator[None]
"""Blender handles its events and redraws at each `yield`."""

_TIMEOUT_SECONDS = 600


def paint(color: tuple[float, float, float], metallic: float = 0.0) -> None:
    """Give the active object smooth shading and a new material."""
    material = bpy.data.materials.new("paint")
    material.use_nodes = True
    inputs = material.node_tree.nodes["Principled BSDF"].inputs
    inputs["Base Color"].default_value = (*color, 1.0)
    inputs["Metallic"].default_value = metallic
    inputs["Roughness"].default_value = 0.3
    bpy.context.view_layer.objects.active.data.materials.append(material)
    bpy.ops.object.shade_smooth()


def build_scene() -> None:
    bpy.data.objects.remove(bpy.data.objects["Cube"])
    bpy.ops.mesh.primitive_plane_add(size=100, location=(0, 0, -0.8))
    paint((0.25, 0.27, 0.3))
    bpy.ops.mesh.primitive_uv_sphere_add(radius=0.6, location=(1.3, 1.9, -0.2))
    paint((0.05, 0.25, 0.7))
    bpy.ops.mesh.primitive_monkey_add(size=2.6, location=(0, -0.4, -0.15), rotation=(-0.6, 0, 0.55))
    paint((0.9, 0.35, 0.05))
    monkey = bpy.context.view_layer.objects.active
    monkey.modifiers.new("smooth", "SUBSURF")
    for frame in (1, 240):
        monkey.keyframe_insert("rotation_euler", frame=frame)
        monkey.rotation_euler.z += 1.5
    light = bpy.data.objects["Light"]
    light.location, light.data.shadow_soft_size, light.data.energy = (4, -2, 6), 1.0, 1800
    bpy.data.cameras["Camera"].lens = 65

    scene = bpy.context.scene
    scene.frame_end, scene.render.engine = 240, "CYCLES"
    scene.render.resolution_x, scene.render.resolution_y = 600, 420
    scene.cycles.samples, scene.cycles.max_bounces, scene.cycles.use_denoising = 16, 2, False
    bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("shot.blend"))


def until(condition: Callable[[], object]) -> Steps:
    deadline = time.monotonic() + _TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError
        yield


def send(event: str, value: str, x: int, y: int) -> Steps:
    bpy.context.window_manager.windows[0].event_simulate(event, value, x=x, y=y)
    yield


def click_render_frame() -> Steps:
    """Use a key binding, because an operator that a timer calls has no window."""
    keymap = bpy.context.window_manager.keyconfigs.addon.keymaps.new(name="Screen")
    keymap.keymap_items.new("render_mesh.frame", "F16", "PRESS")
    yield
    for event, value in (("MOUSEMOVE", "NOTHING"), ("F16", "PRESS"), ("F16", "RELEASE")):
        yield from send(event, value, 300, 300)


def show_panel() -> Steps:
    """Widen the properties editor by dragging its edge, and scroll down to the add-on's panel."""
    areas = bpy.context.window_manager.windows[0].screen.areas
    (editor,) = (area for area in areas if area.type == "PROPERTIES")
    editor.spaces.active.context = "RENDER"
    edge, middle = editor.x - 1, editor.y + editor.height // 2
    yield from send("MOUSEMOVE", "NOTHING", edge, middle)
    yield from send("LEFTMOUSE", "PRESS", edge, middle)
    yield from send("MOUSEMOVE", "NOTHING", 660, middle)
    yield from send("LEFTMOUSE", "RELEASE", 660, middle)
    yield from send("MOUSEMOVE", "NOTHING", editor.x + editor.width - 14, middle)
    for _ in range(6):
        yield from send("PAGE_DOWN", "PRESS", editor.x + editor.width - 14, middle)


def show_image() -> Steps:
    """Show the frame at its full size, with nothing drawn over it."""
    areas = bpy.context.window_manager.windows[0].screen.areas
    (editor,) = (area.spaces.active for area in areas if area.type == "IMAGE_EDITOR")
    editor.show_region_ui = editor.show_gizmo = False
    yield from send("MOUSEMOVE", "NOTHING", 300, 300)
    yield from send("NUMPAD_1", "PRESS", 300, 300)


def steps() -> Steps:
    session: Any = importlib.import_module("render_mesh.session").session
    bpy.context.window_manager.windows[0].workspace = bpy.data.workspaces["Rendering"]
    yield from until(lambda: session.farm.status)
    yield from click_render_frame()
    yield from until(
        lambda: session.sent and session.sent[0].is_over and not bpy.app.is_job_running("RENDER")
    )
    if session.sent[0].trouble:
        raise RuntimeError(session.sent[0].trouble)

    animation = ("shot.blend", "--name", "turntable", "--resolution", "160x112", "--deliver")
    subprocess.run(["mesh", "submit", *animation], check=True)
    yield from until(lambda: any(job["frames_done"] >= 20 for job in session.farm.status["jobs"]))
    yield from show_image()
    yield from show_panel()
    screen = ("-f", "x11grab", "-draw_mouse", "0", "-i", os.environ["DISPLAY"])
    subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *screen, "-frames:v", "1", "screen.png"], check=True)


def main() -> None:
    view = bpy.context.preferences.view
    view.show_splash, view.show_tooltips, view.render_display_type = False, False, "AREA"
    bpy.ops.preferences.addon_install(filepath=os.path.abspath("render_mesh.zip"))
    bpy.ops.preferences.addon_enable(module="render_mesh")
    build_scene()
    remaining = steps()

    def tick() -> float:
        try:
            next(remaining)
        except StopIteration:
            os._exit(0)
        except Exception:  # noqa: BLE001 - Blender would print it and keep running
            traceback.print_exc()
            os._exit(1)
        return 0.2

    bpy.app.timers.register(tick, persistent=True)


if __name__ == "__main__":
    main()
