"""Makes Cycles treat a scene as it does in the viewport, and describes the scene to a viewer that has no Blender."""

from __future__ import annotations

import math
from collections import Counter
from contextlib import suppress
from itertools import islice
from typing import Any

import bpy
from mathutils import Vector

from .live_stage import aperture_radius, focus_distance
from .open_render import assign
from .overrides import override
from .samples import NOT_CYCLES, catches_shadows, has_volume, make_samples_independent
from .scene_reuse import displaces, may_use_default_volume
from .settle import scene_called, size_of

_VIEWPORT_SETTINGS = {
    "texture_limit_render": "texture_limit",
    "texture_resolution_render": "texture_resolution",
    "ao_bounces_render": "ao_bounces",
    "dicing_rate": "preview_dicing_rate",
    "volume_step_rate": "volume_preview_step_rate",
}
"""Settings that Cycles reads in a render, each with its counterpart for the viewport. Not every version has all."""
_FLAT_CAMERAS = ("PERSP", "ORTHO")
_MAX_TWINNED_INSTANCES = 1000
_MAX_MEASURED = 20_000
"""The bounds are those of this many objects and instances."""


def show_in_window(name: str) -> None:
    """Show a scene in a viewport with materials. Call this from `load_post`, before Blender asks the windows what they need.

    Otherwise deformed meshes lack their undeformed coordinates, and their generated textures slide over them.
    """
    for window in bpy.context.window_manager.windows:
        with suppress(RuntimeError):  # `settle` reports a scene that is missing
            window.scene = scene_called(name)
        for area in window.screen.areas:
            if area.type == "VIEW_3D":
                area.spaces.active.shading.type = "MATERIAL"


def viewed_layer(scene: Any, chosen: list[str]) -> Any:
    """Return the view layer that the user chose, or else the one that was active when the file was saved."""
    if chosen:
        return scene.view_layers[chosen[0]]
    return bpy.context.view_layer if scene == bpy.context.scene else scene.view_layers[0]


def inspect_live(scene: Any) -> dict[str, Any]:
    """Return what the plan of a live view needs, as `inspect_sums` does."""
    notes = {
        "shadow catchers are only approximate in the live view": catches_shadows(scene.objects),
        "the live view may miss a volume that has no material and appears later": may_use_default_volume(),
    }
    return {
        "obstacles": [] if scene.render.engine == "CYCLES" else [NOT_CYCLES],
        "notes": [note for note, applies in notes.items() if applies],
    }


def use_viewport_settings(scene: Any, layer: Any) -> None:
    """The depsgraph evaluates objects for the viewport, but Cycles reads its own settings as for a render."""
    cycles = scene.cycles
    make_samples_independent(scene)
    override(cycles, "samples", cycles.samples)  # muting its curve later would reset unkeyed changes
    for name, counterpart in _VIEWPORT_SETTINGS.items():
        if hasattr(cycles, counterpart):
            override(cycles, name, getattr(cycles, counterpart))
    for name in ("use_denoising", "use_auto_tile", "use_camera_cull", "use_distance_cull"):
        override(cycles, name, False)
    override(scene.render, "use_motion_blur", False)
    scene.render.use_persistent_data, cycles.use_layer_samples = True, "IGNORE"
    if not cycles.preview_scrambling_distance:
        cycles.auto_scrambling_distance, cycles.scrambling_distance = False, 1.0
    for kind in ("object", "material", "asset"):
        setattr(layer, f"use_pass_cryptomatte_{kind}", False)
    assign([(hair, {"render_step": hair.display_step}) for hair in bpy.data.particles])
    for thing in bpy.data.objects:
        systems = (one for one in thing.modifiers if one.type == "PARTICLE_SYSTEM")
        assign([(one, {"show_render": one.show_viewport}) for one in systems])
    for thing in layer.objects:
        # The depsgraph ignores the eye icons of collections. It does follow `hide_viewport`, which may be animated.
        if not (thing.hide_viewport or thing.visible_get(view_layer=layer)):
            thing.hide_set(True, view_layer=layer)


def add_twins(scene: Any, depsgraph: Any) -> None:
    """Instance the meshes once more, at a scale of zero.

    Cycles merges all meshes that have a single user into one BVH, and rebuilds it after every edit. An instanced mesh keeps
    its own BVH.
    """
    instances = Counter(one.parent.original for one in depsgraph.object_instances if one.is_instance)
    twins = bpy.data.collections.new("Live twins")
    for thing in depsgraph.view_layer.objects:
        is_visible = thing.visible_get(view_layer=depsgraph.view_layer)
        is_light = instances[thing] <= _MAX_TWINNED_INSTANCES
        if is_visible and is_light and _can_have_twin(thing.evaluated_get(depsgraph)):
            twins.objects.link(thing)
    holder = bpy.data.objects.new("Live twins", None)
    holder.instance_type, holder.instance_collection, holder.scale = "COLLECTION", twins, (0, 0, 0)
    scene.collection.objects.link(holder)


def _can_have_twin(thing: Any) -> bool:
    """Displacement, adaptive subdivision and volumes depend on the object's transform, and Cycles might use the twin's."""
    if thing.type != "MESH":
        return False
    materials = [slot.material.original for slot in thing.material_slots if slot.material]
    is_diced = any(
        getattr(one, "use_adaptive_subdivision", False) for one in (thing.cycles, *thing.modifiers)
    )
    return not is_diced and not any(displaces(one) or has_volume(one) for one in materials)


def describe(depsgraph: Any) -> dict[str, object]:
    """Return the bounds, the camera if there is one that can be orbited, and the viewport's settings."""
    scene, cycles = depsgraph.scene_eval, depsgraph.scene_eval.cycles
    corners = [
        one.matrix_world @ Vector(corner)
        for one in islice(depsgraph.object_instances, _MAX_MEASURED)
        if one.object.type in ("MESH", "CURVES", "POINTCLOUD", "VOLUME") and one.matrix_world.median_scale > 0
        for corner in one.object.bound_box
    ]
    finite = [corner for corner in corners if math.isfinite(corner.length)] or [(-1, -1, -1), (1, 1, 1)]
    has_camera = scene.camera and getattr(scene.camera.data, "type", "") in _FLAT_CAMERAS
    return {
        "low": [min(corner[axis] for corner in finite) for axis in range(3)],
        "high": [max(corner[axis] for corner in finite) for axis in range(3)],
        "size": size_of(scene),
        "camera": _describe_camera(scene) if has_camera else None,
        "samples": cycles.preview_samples,
        "denoise": cycles.use_preview_denoising,
    }


def denoiser_settings(scene: Any) -> dict[str, str]:
    return {
        name: getattr(scene.cycles, f"preview_{name}")
        for name in ("denoising_input_passes", "denoising_prefilter")
    }


def panoramas() -> list[str]:
    """Return the cameras that are neither perspective nor orthographic."""
    cameras = (thing for thing in bpy.data.objects if thing.type == "CAMERA")
    return [thing.name_full for thing in cameras if thing.data.type not in _FLAT_CAMERAS]


def _describe_camera(scene: Any) -> dict[str, object]:
    """Return the fields of a `LiveView` that shows the camera's frame."""
    thing, camera = scene.camera, scene.camera.data
    is_orthographic = camera.type == "ORTHO"
    frame = [corner.xy / (1 if is_orthographic else -corner.z) for corner in camera.view_frame(scene=scene)]
    (left, right), (bottom, top) = ((min(values), max(values)) for values in zip(*frame, strict=True))
    return {
        "projection": "orthographic" if is_orthographic else "perspective",
        "matrix": [value for row in thing.matrix_world.normalized()[:3] for value in row],
        "half_width": (right - left) / 2,
        "half_height": (top - bottom) / 2,
        "shift_x": (right + left) / 2,
        "shift_y": (top + bottom) / 2,
        "clip_start": camera.clip_start,
        "clip_end": camera.clip_end,
        "aperture_radius": aperture_radius(camera),
        "focus_distance": focus_distance(thing),
    }
