"""Asks Blender's render dependency graph which simulations the picture depends on.

The graph has the same members at every frame: Blender includes whatever keyframes or drivers could make visible. So one
evaluation answers for the whole frame range.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any, ClassVar

import bpy

from .datablocks import rendered_layers, strips
from .overrides import is_animated, overridden
from .pieces import scenes_of
from .rpc import ABORTED
from .sequencer import is_sequence
from .settle import render_scene
from .sim_links import Uses
from .sim_viewport import Viewport, layer_objects
from .simulations import Simulation, simulations

_TURNED_OFF = ("compositing", "sequencer", "freestyle", "multiview", "border", "single_layer")


@dataclass(frozen=True)
class SceneSimulations:
    """The simulations that matter to a scene. Each has the scene in which an artist would bake it."""

    rendered: list[Simulation]
    """Those that a render evaluates, baked or not."""
    feeding: list[Simulation]
    """Those that only act on an unbaked one, such as a collider that is hidden from the render."""
    with_bakes: list[Any]
    """The objects that a render evaluates and that have simulation zones or Bake nodes."""
    unused: list[Simulation]
    """The unbaked ones that do not matter, unless a script shows them."""

    @property
    def unbaked(self) -> list[Simulation]:
        return [one for one in (*self.rendered, *self.feeding) if not one.is_baked]


def needed(scene: Any, *, with_viewport: bool = False) -> SceneSimulations:
    """`with_viewport` adds the simulations that only the scene's viewport shows."""
    every = rest = [one for one in simulations(scene) if not one.is_idle]
    rendered: list[Simulation] = []
    baking = {thing for thing in bpy.data.objects if any(getattr(it, "bakes", ()) for it in thing.modifiers)}
    with_bakes: set[Any] = set()
    for shot in _shots(scene):
        enabled = [one for one in rest if one.is_on("show_render")]
        present = evaluated_in(shot, {one.owner for one in enabled if one.modifier} | (baking - with_bakes))
        with_bakes |= present & baking
        found = [one for one in enabled if one.owner in present]
        rendered += _at_home(found, shot)
        rest = [one for one in rest if one not in found]
    rest = [one for one in rest if one.is_on("show_viewport")]
    feeding = [one for one in rest if with_viewport and one.modifier and scene in one.owner.users_scene]
    pending = [one for one in (*rendered, *feeding) if not one.is_baked]
    rest = [one for one in rest if one not in feeding and one.modifier]
    while pending and rest:
        uses = Uses([*rendered, *feeding])
        read: list[Simulation] = []
        for one in pending:
            found = uses.read_by(one, rest)
            read += _at_home(found, one.scene)
            rest = [other for other in rest if other not in found]
        feeding += read
        pending = [one for one in read if not one.is_baked]
    used = {one.key for one in (*rendered, *feeding)}
    unused = [one for one in every if one.key not in used and not one.is_baked]
    return SceneSimulations(rendered, feeding, list(with_bakes), unused)


def _at_home(found: Sequence[Simulation], shot: Any) -> list[Simulation]:
    """Give each simulation the scene that has its object, because only the colliders and fields of that scene act on it."""
    scenes = [(scene, Viewport(scene).switches) for scene in _backgrounds(shot)] if found else []

    def home(thing: Any) -> Any:
        return next(chain((scene for scene, objects in scenes if thing in objects), thing.users_scene), shot)

    return [replace(one, scene=home(one.owner)) if one.modifier else one for one in found]


def _backgrounds(scene: Any) -> Iterator[Any]:
    """Yield a scene and its chain of background scenes."""
    while scene:
        yield scene
        scene = scene.background_set


def _shots(scene: Any) -> list[Any]:
    """Return the scenes whose view layers are rendered. Strips replace those of the job's own scene."""
    shown = scenes_of(scene)
    is_shown = any(getattr(strip, "scene", None) == scene for one in shown for strip in strips(one))
    is_replaced = is_sequence(scene) and not is_animated(scene.render, "use_sequencer")
    return shown[1:] if is_replaced and not is_shown else shown


def evaluated_in(scene: Any, candidates: set[Any]) -> set[Any]:
    """Return scenes and objects that a render of a scene evaluates, including all such `candidates`.

    A graph costs an evaluation of the scene, so it is built only if a candidate is not plainly visible.
    """
    layers = rendered_layers(scene)
    present = set(_backgrounds(scene))
    present.update(
        thing for layer in layers for thing in layer_objects(layer.layer_collection, "hide_render")
    )
    doubtful = {thing for thing in candidates - present if thing.users}

    def collect(depsgraph: Any) -> None:
        # `depsgraph.ids` leaves out what is hidden.
        present.update(thing for thing in doubtful if thing.evaluated_get(depsgraph).is_evaluated)

    for layer in layers:
        if doubtful - present:
            with_render_graph(scene, layer, collect)
    return present


class GraphEngine(bpy.types.RenderEngine):  # type: ignore[misc]
    """Renders nothing. Only a render engine is given the render dependency graph."""

    bl_idname = "MESH_GRAPH"
    bl_label = "Dependency graph"
    readers: ClassVar[list[Callable[[Any], None]]] = []

    def render(self, depsgraph: Any) -> None:
        while self.readers:
            self.readers.pop()(depsgraph)
        self.report({"ERROR"}, ABORTED)


def with_render_graph(scene: Any, layer: Any, read: Callable[[Any], None]) -> None:
    """Call `read` with the graph of a view layer. Raises RuntimeError if Blender builds none."""
    GraphEngine.readers[:] = [read]
    bpy.utils.register_class(GraphEngine)
    with ExitStack() as stack:
        stack.callback(bpy.utils.unregister_class, GraphEngine)
        stack.enter_context(overridden(scene.render, "engine", GraphEngine.bl_idname))
        for name in _TURNED_OFF:
            stack.enter_context(overridden(scene.render, f"use_{name}", False))
        for other in scene.view_layers:  # the operator's own argument for a layer has no effect here
            stack.enter_context(overridden(other, "use", other == layer))
        stack.enter_context(_with_camera(scene))
        try:
            render_scene(scene)
        except RuntimeError:
            if GraphEngine.readers:
                raise
    if GraphEngine.readers:
        raise RuntimeError(f"Blender did not evaluate the view layer {layer.name!r} of {scene.name!r}.")


@contextmanager
def _with_camera(scene: Any) -> Iterator[None]:
    """A render needs a camera, but a bake does not, and a strip can bring its own."""
    if scene.camera:
        yield
        return
    scene.camera = camera = bpy.data.objects.new("Camera", bpy.data.cameras.new("Camera"))
    try:
        yield
    finally:
        bpy.data.batch_remove((camera, camera.data))
