"""Changes a camera or a setting in the open scene, so that Cycles can reuse its meshes, images and
shaders.

The reused data must not depend on the change, and Cycles does not detect every such dependency. A scene
that might have one is reopened instead.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import reduce
from typing import Any

import bpy

from .compositor_inputs import CompositorInputs
from .datablocks import drivers, node_trees, rendered_layers, strips
from .pieces import scenes_of

_SEE_THE_CAMERA = (
    "GeometryNodeInputActiveCamera",
    "GeometryNodeCameraInfo",
    "ShaderNodeCameraData",
    "ShaderNodeVectorTransform",
    "ShaderNodeWireframe",
    "ShaderNodeScript",
)


class AsSaved:
    """Remembers the saved values of the camera, samples and size, and of everything that `change`
    modifies."""

    def __init__(self, scene: Any) -> None:
        places = [
            *((one, "camera") for one in (*scene.timeline_markers, scene)),
            *((scene.render, f"resolution_{name}") for name in ("x", "y", "percentage")),
            (scene.cycles, "samples"),
            (scene.eevee, "taa_render_samples"),
        ]
        self._values = [(holder, name, getattr(holder, name)) for holder, name in places]

    def restore(self) -> None:
        for holder, name, value in self._values:
            setattr(holder, name, value)

    def change(self, kind: str, name: str, path: str, value: object) -> None:
        """Apply a `FieldChange` (see `changes.py`). Raises RuntimeError if it affects more than a camera
        or a setting."""
        thing = getattr(bpy.data, kind)[name, None]
        if kind == "objects" and thing.type != "CAMERA":
            raise RuntimeError(f"{name} has moved")
        if thing.animation_data or _is_followed(thing):
            raise RuntimeError(f"{name} is animated, or something depends on it")
        *way, field = path.split(".")
        holder = reduce(getattr, way, thing)
        if all((holder, field) != kept[:2] for kept in self._values):
            self._values.append((holder, field, _read(holder, field)))
        setattr(holder, field, value)
        if _read(holder, field) != value:
            raise RuntimeError(f"{path} of {name} cannot be set to {value}")


def _read(holder: Any, field: str) -> object:
    value = getattr(holder, field)
    return value if isinstance(value, int | float) else list(value)


def _is_followed(thing: Any) -> bool:
    """Return whether anything uses this camera as its parent, target or projector."""
    types = bpy.types
    if isinstance(thing, types.Scene):
        return False
    users = bpy.data.user_map(subset=[thing])[thing]
    if isinstance(thing, types.Camera):
        return any(map(_is_followed, users))
    return not all(isinstance(user, (types.Scene, types.Collection, types.Screen)) for user in users)


def _depends_on_view(node: Any) -> bool:
    """Return whether a node depends on the view. Shader nodes matter too, because Cycles caches displaced
    meshes and the world's importance map."""
    if node.type == "TEX_COORD":
        return any(node.outputs[name].is_linked for name in ("Camera", "Window"))
    return node.bl_idname in _SEE_THE_CAMERA or getattr(node, "attribute_type", "") == "VIEW_LAYER"


def check_unconcerned(scene: Any) -> None:
    """Raise RuntimeError if the scene's cached data may depend on its camera or settings."""
    cycles = scene.cycles
    has = {
        "a renderer other than Cycles": scene.render.engine != "CYCLES",
        "a second scene": scenes_of(scene) != [scene] or scene.background_set or strips(scene),
        "a compositor node that names another scene": any(CompositorInputs(scene).other_scenes()),
        "rendering limited to the active view layer": scene.render.use_single_layer,
        "settings that vary": scene.animation_data or any(layer.samples for layer in scene.view_layers),
        "drivers": any(drivers()),
        "Freestyle": scene.render.use_freestyle,
        "grease pencil": any(thing.type in ("GPENCIL", "GREASEPENCIL") for thing in bpy.data.objects),
        "culling": cycles.use_camera_cull or cycles.use_distance_cull,
        "path guiding": getattr(cycles, "use_guiding", False),
        "motion blur or vectors": scene.render.use_motion_blur
        or any(layer.use_pass_vector for layer in scene.view_layers),
        "adaptive subdivision": any(
            getattr(one, "use_adaptive_subdivision", False)
            for thing in bpy.data.objects
            for one in (thing.cycles, *thing.modifiers)
        ),
        "shader nodes that depend on the camera or the scene": any(
            _depends_on_view(node) for _, tree in node_trees() for node in tree.nodes
        ),
    }
    if found := [what for what, is_so in has.items() if is_so]:
        raise RuntimeError(f"it has {', '.join(found)}")


def goes_stale(scene: Any) -> bool:
    """Return whether Cycles' cached data may be wrong for another frame: the sampling pattern, the world's
    importance map, meshes displaced by a shader that depends on their position or the camera's, or particles, which
    keep their earlier state if a frame's cache does not list them."""
    world = nodes_within(scene.world and scene.world.node_tree)
    return (
        bool(scene.animation_data)
        or any(map(_depends_on_view, world))
        or any(map(displaces, bpy.data.materials))
        or any(one.users and one.type == "EMITTER" for one in bpy.data.particles)
    )


def can_keep_data(scene: Any) -> bool:
    """With Persistent Data, view layers share one dependency graph. Grease Pencil in one then spoils the depth pass of another."""
    return len(rendered_layers(scene)) <= 1 and not may_use_default_volume()


def may_use_default_volume() -> bool:
    """If Cycles keeps its data, a volume without a material that appears in a later frame is missing, or red since 5.0."""
    trees = (tree for tree in bpy.data.node_groups if tree.type == "GEOMETRY")
    has_bare = any(volume.users and not any(volume.materials[:1]) for volume in bpy.data.volumes)
    return has_bare or any("Volume" in node.bl_idname for tree in trees for node in tree.nodes)


def nodes_within(tree: Any) -> Iterator[Any]:
    """Yield the nodes of a tree and of its node groups, visiting each group once."""
    trees = [tree] if tree else []
    for each in trees:
        for node in each.nodes:
            yield node
            if (group := getattr(node, "node_tree", None)) and group not in trees:
                trees.append(group)


def displaces(material: Any) -> bool:
    settings = material if bpy.app.version >= (4, 1) else material.cycles
    used = material.users > material.use_fake_user
    return (
        used
        and settings.displacement_method != "BUMP"
        and any(
            node.type == "OUTPUT_MATERIAL" and node.inputs["Displacement"].is_linked
            for node in nodes_within(material.node_tree)
        )
    )
