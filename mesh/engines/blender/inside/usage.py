"""Finds the data-blocks that a render can read at any frame. In doubt it can.

The render dependency graph decides which objects count. From those and from the scene, every reference that Blender lists is
followed, except the few that are known never to reach a picture. Most of those are removed from the open file, because a
data-block may be referred to twice. So ask only after everything else has been inspected.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property, partial
from typing import Any, TypeVar

import bpy

from .datablocks import node_trees, reachable, references, rendered_layers
from .idle import turn_off_idle
from .outputs import compositing_nodes
from .overrides import is_animated
from .sim_graph import evaluated_in
from .sim_viewport import layer_objects

T = TypeVar("T")

_BUILT_IN = ("CYCLES", "BLENDER_EEVEE", "BLENDER_EEVEE_NEXT")
"""The renderers that read only the nodes that lead to an output. Workbench shows the active image node."""
_SOURCES = ("image", "clip", "node_tree", "filepath")
_WITHOUT_EFFECT = ("GROUP_OUTPUT", "FRAME")


class RenderUsage:
    def __init__(self, scene: Any, *, is_live: bool, bakes: bool, with_sound: bool) -> None:
        """A live view and a bake evaluate the viewport, so objects that are hidden from the render count for them."""
        self._scene, self._is_live, self._bakes, self._with_sound = scene, is_live, bakes, with_sound

    def rendered(self, find: Callable[[], Iterable[tuple[Any, T]]]) -> list[T]:
        """`find` yields things after their data-blocks. Return those whose data-blocks a render can read."""
        if not list(find()):
            return []
        possible = self._possible
        found = [(block, thing) for block, thing in find() if block in possible]
        return [thing for block, thing in found if block in self._certain or block in self._evaluated]

    def in_frames(self, frames: Sequence[int]) -> RenderUsage:
        """Return the usage of only these frames."""
        if self._is_live or not frames:
            return self
        turn_off_idle(self._scene, frames)
        return RenderUsage(self._scene, is_live=False, bakes=self._bakes, with_sound=self._with_sound)

    def libraries(self) -> set[Any]:
        """Hidden objects count here, because a library can hold the animation that shows one."""
        parents = {one: [one.parent] for one in bpy.data.libraries if one.parent}
        return reachable({block.library for block in self._possible if block.library}, parents)

    @cached_property
    def _references(self) -> dict[Any, list[Any]]:
        _remove_viewport_images()
        _remove_idle_compositors()
        scenes = [one for one in reachable([self._scene], references()) if isinstance(one, bpy.types.Scene)]
        if all(scene.render.engine in _BUILT_IN for scene in scenes):
            _remove_loose_nodes()
        return references(partial(self._may_read, not all(map(_is_untextured, scenes))))

    def _may_read(self, with_shaders: bool, user: Any, block: Any) -> bool:
        is_shader = isinstance(user, (bpy.types.Material, bpy.types.World))
        if is_shader and isinstance(block, (bpy.types.Image, bpy.types.NodeTree)):
            return with_shaders or getattr(user, "is_grease_pencil", False)
        if isinstance(block, bpy.types.Sound) and isinstance(user, (bpy.types.Scene, bpy.types.Speaker)):
            return self._with_sound
        return not isinstance(block, bpy.types.Brush)

    @cached_property
    def _possible(self) -> set[Any]:
        """What is read if nothing is hidden."""
        return reachable([self._scene], self._references)

    @cached_property
    def _certain(self) -> set[Any]:
        """What needs no graph: plainly visible objects, and the viewport. This spares most scenes an evaluation."""
        if self._is_live:
            return self._possible
        layers = (layer.layer_collection for layer in rendered_layers(self._scene))
        shown = self._read_by(thing for layer in layers for thing in layer_objects(layer, "hide_render"))
        if not self._bakes:
            return shown
        edges = {
            user: read for user, read in self._references.items() if not isinstance(user, bpy.types.Material)
        }
        return shown | reachable([self._scene], edges)  # no simulation reads a material's nodes

    @cached_property
    def _evaluated(self) -> set[Any]:
        objects = {block for block in self._possible if isinstance(block, bpy.types.Object)}
        present: set[Any] = set()
        for scene in (block for block in self._possible if isinstance(block, bpy.types.Scene)):
            may_choose_layer = scene != self._scene or scene.render.use_single_layer
            if may_choose_layer and len(rendered_layers(scene)) < len(scene.view_layers):
                return self._possible
            try:
                present |= evaluated_in(scene, objects - present)
            except RuntimeError:
                return self._possible
        # The graph has all of an instanced collection, but only nodes, particles and the like can show its hidden objects.
        users = (block for block in self._possible if not _only_lists(block))
        used = reachable([one for user in users for one in self._references.get(user, ())], self._references)
        return self._read_by(thing for thing in present if thing in used or not _is_hidden_prop(thing))

    def _read_by(self, objects: Iterable[Any]) -> set[Any]:
        """Scenes and collections list all their objects, so only a camera counts for being listed: strips and markers choose one."""
        edges = {
            user: [one for one in blocks if not isinstance(one, bpy.types.Object) or one.type == "CAMERA"]
            if isinstance(user, (bpy.types.Scene, bpy.types.Collection))
            else blocks
            for user, blocks in self._references.items()
        }
        return reachable([self._scene, *objects], edges)


def _only_lists(block: Any) -> bool:
    if isinstance(block, bpy.types.Object):
        return bool(block.type == "EMPTY" and not block.modifiers)
    return isinstance(block, (bpy.types.Scene, bpy.types.Collection))


def _is_hidden_prop(thing: Any) -> bool:
    """Whether it is a mesh that is never rendered, and takes no part in physics or instancing."""
    if not (isinstance(thing, bpy.types.Object) and thing.type == "MESH" and thing.hide_render):
        return False
    has_physics = thing.modifiers or thing.rigid_body or (thing.field and thing.field.type != "NONE")
    instances = any(one and one.instance_type != "NONE" for one in (thing, thing.parent))
    return not (has_physics or instances or is_animated(thing, "hide_render"))


def _is_untextured(scene: Any) -> bool:
    shading = scene.display.shading
    is_solid = shading.color_type != "TEXTURE" and not is_animated(shading, "color_type")
    return bool(scene.render.engine == "BLENDER_WORKBENCH" and is_solid)


def _remove_viewport_images() -> None:
    for thing in bpy.data.objects:
        if thing.type == "EMPTY":
            _clear(thing, "data")
    for camera in bpy.data.cameras:
        for background in camera.background_images:
            _clear(background, "image", "clip")
    for scene in bpy.data.scenes:
        _clear(scene.tool_settings.image_paint, "canvas", "clone_image", "stencil_image")


def _remove_idle_compositors() -> None:
    for scene in bpy.data.scenes:
        may_start = is_animated(scene.render, "use_compositing") or is_animated(scene, "use_nodes")
        if may_start or any(compositing_nodes(scene)):
            continue
        _clear(scene, "compositing_node_group")
        for node in getattr(getattr(scene, "node_tree", None), "nodes", ()):
            _clear(node, "image", "clip", "node_tree")


def _clear(holder: Any, *names: str) -> None:
    for name in names:
        if getattr(holder, name, None):
            with suppress(AttributeError, RuntimeError):  # what stays counts as read
                setattr(holder, name, None)


def _remove_loose_nodes() -> None:
    loose = [(tree, node) for _, tree in node_trees() for node in _loose_nodes(tree)]
    for tree, node in loose:
        with suppress(RuntimeError):  # as above
            tree.nodes.remove(node)


def _loose_nodes(tree: Any) -> Iterator[Any]:
    """Yield the unknown nodes, and those that name a file or a data-block, if no link leads from them to an output."""
    inputs: dict[Any, list[Any]] = {}
    for link in tree.links:
        inputs.setdefault(link.to_node, []).append(link.from_node)
    connected = reachable(filter(_is_output, tree.nodes), inputs)
    for node in tree.nodes:
        is_muted_image = node.type == "TEX_IMAGE" and node.mute and not is_animated(node, "mute")
        is_source = node.bl_idname == "NodeUndefined" or any(getattr(node, name, None) for name in _SOURCES)
        if is_source and (node not in connected or (is_muted_image and not node.inputs[0].is_linked)):
            yield node


def _is_output(node: Any) -> bool:
    """A zone can pass its inputs on without a link, and a group can contain an output, such as that of an AOV."""
    if not node.outputs or hasattr(node, "paired_output") or node.type == "OUTPUT_FILE":
        return True
    if not (group := getattr(node, "node_tree", None)):
        return False
    return group.is_missing or any(_is_output(one) for one in group.nodes if one.type not in _WITHOUT_EFFECT)
