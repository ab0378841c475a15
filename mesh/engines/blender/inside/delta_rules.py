"""The allow-list of a live view's deltas: the only properties that a viewer can change in a renderer's scene.

The add-on has no copy of it. It sends the numbers that have changed, and a saved file if a node refuses one.
"""

from __future__ import annotations

_CHANNELS = ("location", "rotation_euler", "rotation_quaternion", "scale")
TRANSFORM = (*_CHANNELS, *(f"delta_{name}" for name in _CHANNELS), "rotation_axis_angle")
_RAYS = ("camera", "diffuse", "glossy", "transmission", "volume_scatter", "shadow")

PROPERTIES = {
    "objects": frozenset(
        (
            *TRANSFORM,
            *("matrix_world", "color", "pass_index"),
            *("visible", "is_holdout", "is_shadow_catcher"),
            *(f"visible_{ray}" for ray in _RAYS),
        )
    ),
    "lights": frozenset(
        (
            *("color", "energy", "exposure", "temperature", "use_temperature", "normalize"),
            *("shadow_soft_size", "use_soft_falloff", "use_shadow", "angle"),
            *("spot_size", "spot_blend", "size", "size_y", "spread"),
        )
    ),
    "cameras": frozenset(
        (
            *("lens", "ortho_scale", "sensor_width", "sensor_height", "shift_x", "shift_y"),
            *("clip_start", "clip_end", "dof.use_dof", "dof.focus_distance"),
            *(f"dof.aperture_{name}" for name in ("fstop", "blades", "rotation", "ratio")),
        )
    ),
    "materials": frozenset(("diffuse_color", "metallic", "roughness", "specular_intensity", "pass_index")),
    "worlds": frozenset(("color",)),
    "node_groups": frozenset(),
}
"""For each collection of `bpy.data`, the properties of its data-blocks."""

SOCKET_TYPES = frozenset(("VALUE", "INT", "BOOLEAN", "VECTOR", "RGBA"))
"""The values of these sockets may be set in any shader node tree."""
VALUE_NODES = frozenset(("VALUE", "RGB", "NORMAL"))
"""The nodes that keep their value in an output."""
