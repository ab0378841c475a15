"""Follows the references of a scene to the data that Blender evaluates early, or does not evaluate for their own sake."""

from __future__ import annotations

from typing import Any

import bpy

from ..datablocks import reachable, references, rendered_layers
from ..outputs import compositing_nodes
from ..overrides import is_animated
from ..pieces import scenes_of
from ..sim_viewport import layer_objects


def dependencies() -> dict[Any, list[Any]]:
    """Like `references`, but a driver that reads a scene does not depend on all that the scene contains."""
    return references(lambda _user, block: not isinstance(block, bpy.types.Scene))


def with_backgrounds(scene: Any) -> list[Any]:
    return [scene, *with_backgrounds(scene.background_set)] if scene else []


def early_blocks(scene: Any) -> set[Any]:
    """Return the data-blocks whose drivers some version of Blender runs before it switches the camera at a marker."""
    return {scene, *(node.id_data for node in compositing_nodes(scene))}


def read_by_early_drivers(scene: Any) -> set[Any]:
    """Return the other data-blocks that those drivers depend on, also indirectly. Blender evaluates them just as early."""
    early = early_blocks(scene)
    curves = (curve for block in early for curve in getattr(block.animation_data, "drivers", ()))
    targets = {
        target.id
        for curve in curves
        for variable in curve.driver.variables
        for target in variable.targets
        if target.id and not isinstance(target.id, bpy.types.Scene)
    }
    return reachable(targets, dependencies()) - early if targets else set()


def always_rendered(scene: Any) -> set[Any]:
    """Return the objects that are shown in every frame, by every view layer of each rendered scene that refers to them.

    Each view layer has a graph of its own, which evaluates the other objects only where it knows a reader.
    """
    shown, needs = {shot: _in_every_layer(shot) for shot in scenes_of(scene)}, dependencies()
    hidden = (reachable([shot], needs) - objects for shot, objects in shown.items())
    return set().union(*shown.values()).difference(*hidden)


def _in_every_layer(scene: Any) -> set[Any]:
    layers = [set(layer_objects(layer.layer_collection, "hide_render")) for layer in rendered_layers(scene)]
    shown = set.intersection(*layers) if layers else set()
    return {thing for thing in shown if not is_animated(thing, "hide_render")}
