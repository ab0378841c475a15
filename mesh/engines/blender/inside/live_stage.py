"""The stage of a live view: an empty scene whose camera and resolution are those of the view.

Blender renders the stage, but Cycles is given the viewport depsgraph of the artist's scene. Cycles takes the camera, the
size and the passes from the render, and all else from the depsgraph. So the view can change without touching the scene.
"""

from __future__ import annotations

from typing import Any

import bpy
from mathutils import Matrix

from .open_render import assign

_MIN_CLIP = 1e-3
_PERCENT = 25
"""Blender's resolution is at least 4, so smaller pictures need a percentage."""


def new_stage(layer_name: str) -> Any:
    stage = bpy.data.scenes.new("Live stage")
    stage.view_layers[0].name = layer_name
    stage.view_layers[0].use_pass_z = False
    stage.camera = bpy.data.objects.new("Live camera", bpy.data.cameras.new("Live camera"))
    stage.collection.objects.link(stage.camera)
    render = {"engine": "CYCLES", "use_persistent_data": True, "resolution_percentage": _PERCENT}
    assign(
        [
            (stage.render, render | {"use_border": True, "use_crop_to_border": True}),
            (stage.render, {"use_compositing": False, "use_sequencer": False}),
            (stage.cycles, {"use_denoising": False}),
            (stage.camera.data, {"sensor_fit": "HORIZONTAL"}),
        ]
    )
    return stage


def show(stage: Any, view: dict[str, Any], rows: int, guides: bool) -> None:
    """Make the stage render a `LiveView`, in bands of at most `rows` rows."""
    width, height, half_width = view["width"], view["height"], view["half_width"]
    # A coarse picture shows the same window as the full one, so its pixels are not quite square.
    tallness = (view["half_height"] / height) / (half_width / width)
    render, camera = stage.render, stage.camera.data
    render.resolution_x, render.resolution_y = width * 100 // _PERCENT, height * 100 // _PERCENT
    render.pixel_aspect_x, render.pixel_aspect_y = max(1, 1 / tallness), max(1, tallness)
    render.border_max_y = min(1.0, (rows + 0.5) / height)
    stage.view_layers[0].cycles.denoising_store_passes = guides

    # An orthographic viewport also sees what is behind it. A camera cannot, so it steps back.
    matrix, is_orthographic = view["matrix"], view["projection"] == "orthographic"
    back = max(0.0, _MIN_CLIP - view["clip_start"]) if is_orthographic else 0.0
    stage.camera.matrix_world = Matrix(
        (matrix[0:4], matrix[4:8], matrix[8:12], (0, 0, 0, 1))
    ) @ Matrix.Translation((0, 0, back))
    camera.type = "ORTHO" if is_orthographic else "PERSP"
    camera.ortho_scale, camera.lens = 2 * half_width, max(1, 18 / half_width)
    camera.sensor_width = 2 * half_width * camera.lens
    camera.shift_x, camera.shift_y = view["shift_x"] / half_width / 2, view["shift_y"] / half_width / 2
    camera.clip_start, camera.clip_end = view["clip_start"] + back, view["clip_end"] + back


def focus(camera: Any, view: dict[str, Any], source: Any | None) -> None:
    """Give the stage's camera data the depth of field of the evaluated camera object `source`, or else that of the view."""
    radius, distance = view["aperture_radius"], view["focus_distance"]
    shape = {"aperture_blades": 0, "aperture_rotation": 0.0, "aperture_ratio": 1.0}
    if source is not None:
        radius, distance = aperture_radius(source.data), focus_distance(source)
        shape = {name: getattr(source.data.dof, name) for name in shape}
    camera.dof.use_dof = radius > 0
    if radius > 0:
        camera.dof.aperture_fstop, camera.dof.focus_distance = _aperture_scale(camera) / radius, distance
        assign([(camera.dof, shape)])


def aperture_radius(camera: Any) -> float:
    return _aperture_scale(camera) / max(camera.dof.aperture_fstop, 1e-5) if camera.dof.use_dof else 0.0


def _aperture_scale(camera: Any) -> float:
    """Return the radius of the aperture at f/1."""
    return 0.5 if camera.type == "ORTHO" else float(camera.lens) / 2000


def focus_distance(source: Any) -> float:
    dof = source.data.dof
    if (target := dof.focus_object) is None:
        return float(dof.focus_distance)
    bone = target.pose and target.pose.bones.get(dof.focus_subtarget)
    place = (target.matrix_world @ bone.matrix if bone else target.matrix_world).translation
    axis = source.matrix_world.col[2].xyz.normalized()
    return float(abs(axis.dot(place - source.matrix_world.translation)))
