"""Bakes simulations with Blender's own operators, and pauses whenever the requested frame is on the disk."""

from __future__ import annotations

from typing import Any

import bpy

from .attach import configure
from .relocate import open_relocated
from .rpc import answer, follow, tell
from .settle import scene_called
from .sim_links import dependencies, stages
from .simulations import Simulation, chosen, simulations, view_layer_of

_LAG = 2
"""A frame's files are final once Blender begins the frame after the next. Point caches write their first frame late."""

_scene: Any = None
_stages: list[list[Simulation]] = []


def load(
    file: str, root: str, absolute: bool, scripts: bool, scene: str, keys: list[str], prefix: str
) -> Any:
    """Open a file and prepare the simulations with these keys. Returns their descriptions."""
    global _scene, _stages  # noqa: PLW0603 - one Blender bakes one file
    open_relocated(file, root, absolute=absolute, scripts=scripts)
    _scene = scene_called(scene)
    found = simulations(_scene)
    wanted = chosen(found, keys)
    _stages = stages(dependencies(_scene, wanted))
    described = [one.describe() for one in wanted]
    for one in found:
        _enable(one, on=False)
    configure(described, prefix, baked=False)
    return described


def advance(frame: int) -> None:
    """Bake all stages. Whenever the requested frame is final, answer with the last final frame and wait for the next
    request. Returning answers None, which means that the bake is complete."""
    previous = 0

    def before_frame(*_: object) -> None:
        nonlocal frame, previous
        now = _scene.frame_current
        tell("status", f"Simulating frame {now}")
        # The operators also jump to other frames before and after their run.
        if stage is _stages[-1] and now == previous + 1 and now - _LAG >= frame:
            answer(now - _LAG)
            frame = (follow("advance") or {})["frame"]
        previous = now

    for stage in _stages:
        previous = _scene.frame_current = min(one.first for one in stage)
        for one in stage:
            _enable(one, on=True)
        bpy.app.handlers.frame_change_pre.append(before_frame)
        _bake(stage)
        bpy.app.handlers.frame_change_pre.remove(before_frame)


def _enable(one: Simulation, *, on: bool) -> None:
    """Blender runs every enabled simulation at each frame, also those that it does not bake."""
    if one.modifier is None:
        one.owner.rigidbody_world.enabled = on
        return
    one.modifier.show_viewport = on
    if one.kind == "NODES":
        one.owner.use_simulation_cache = True


def _bake(stage: list[Simulation]) -> None:
    context = {"scene": _scene, "view_layer": view_layer_of(_scene)}
    if not stage[0].has_point_cache:
        objects = list({one.owner: None for one in stage})
        context |= {"object": objects[0], "active_object": objects[0], "selected_objects": objects}
    with bpy.context.temp_override(**context):
        bpy.context.evaluated_depsgraph_get()
        if stage[0].kind == "NODES":
            bpy.ops.object.simulation_nodes_cache_bake(selected=True)
        elif stage[0].kind == "FLUID":
            bpy.ops.fluid.bake_all()
        else:
            bpy.ops.ptcache.bake_all(bake=True)
