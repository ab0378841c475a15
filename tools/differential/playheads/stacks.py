"""Subjects: every modifier and constraint that Blender offers. Most need some settings before they show."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from tools.differential.playheads.objects import grease_pencil, hair
from tools.differential.playheads.stage import (
    HALF,
    Subject,
    Trial,
    Varied,
    assign,
    clouds,
    every,
    monkey,
    path,
    place,
    primitive,
    rig,
    some,
    target,
)
from tools.differential.shot import bpy, key

_OWN_SUBJECTS = "CLOTH SOFT_BODY FLUID DYNAMIC_PAINT COLLISION PARTICLE_SYSTEM NODES"
"""These simulate, or do nothing by themselves. `relations.py` and `nodes.py` try some of them."""
_VIEWPORT = "show_viewport show_in_editmode levels"
_BINDINGS = {
    "MESH_DEFORM": "meshdeform_bind",
    "SURFACE_DEFORM": "surfacedeform_bind",
    "LAPLACIANDEFORM": "laplaciandeform_bind",
}


def _solid() -> Any:
    thing = primitive("cube", "Target", location=(0.7, -0.8, 0.5), rotation=(0.3, 0.5, 0.2))
    thing.vertex_groups.new(name=HALF).add([0, 1], 1, "REPLACE")
    return assign(thing, hide_render=True)


def _cage() -> Any:
    return assign(primitive("cube", "Cage", size=6), hide_render=True)


def _lattice() -> Any:
    cage = place("Cage", bpy.data.lattices.new("Cage"), scale=(3, 3, 3))
    cage.data.points[0].co_deform.x -= 1
    return cage


def _armature() -> Any:
    arm = rig()
    bpy.data.objects.remove(bpy.data.objects["Skin"])
    arm.data.bones["Upper"].name = HALF
    return arm


_MODIFIERS: dict[str, Callable[[], dict[str, object]]] = {
    "ARMATURE": lambda: {"object": _armature()},
    "ARRAY": lambda: (
        {"offset_object": target(), "use_object_offset": True, "use_constant_offset": True}
        | {"relative_offset_displace": (0.1, 0, 0)}
    ),
    "BOOLEAN": lambda: {"object": _solid()},
    "BUILD": lambda: {"frame_start": -30, "frame_duration": 100, "seed": 1},
    "CAST": lambda: {"object": target()},
    "CORRECTIVE_SMOOTH": lambda: {"use_only_smooth": True},
    "CURVE": lambda: {"object": path()},
    "DATA_TRANSFER": lambda: (
        {"object": _solid(), "use_loop_data": True, "data_types_loops": {"UV"}}
        | {"loop_mapping": "POLYINTERP_NEAREST"}
    ),
    "DECIMATE": lambda: {"ratio": 0.3},
    "DISPLACE": lambda: {"texture": clouds(), "texture_coords": "OBJECT", "texture_coords_object": target()},
    "HOOK": lambda: {"object": target(), "vertex_group": HALF, "falloff_radius": 3, "center": (1, 0, 0)},
    "LAPLACIANDEFORM": lambda: {"vertex_group": HALF},
    "LAPLACIANSMOOTH": lambda: {"lambda_factor": 2},
    "LATTICE": lambda: {"object": _lattice()},
    "MASK": lambda: {"vertex_group": HALF, "threshold": 0.3},
    "MESH_DEFORM": lambda: {"object": _cage(), "precision": 3},
    "MIRROR": lambda: {"mirror_object": target()},
    "NORMAL_EDIT": lambda: {"target": target()},
    "OCEAN": lambda: {"resolution": 2, "viewport_resolution": 2, "spatial_size": 6},
    "REMESH": lambda: {"voxel_size": 0.4},
    "SCREW": lambda: {"steps": 2, "render_steps": 2, "angle": 1},
    "SHRINKWRAP": lambda: {"target": _solid()},
    "SIMPLE_DEFORM": lambda: {"origin": target()},
    "SOLIDIFY": lambda: {"thickness": 0.2, "offset": 0.3},
    "SUBSURF": lambda: {"render_levels": 1, "levels": 0},
    "SURFACE_DEFORM": lambda: {"target": _cage()},
    "UV_WARP": lambda: {"offset": (0.3, 0.1), "rotation": 0.3},
    "VERTEX_WEIGHT_EDIT": lambda: {"vertex_group": HALF, "falloff_type": "SHARP"},
    "VERTEX_WEIGHT_MIX": lambda: {"vertex_group_a": HALF, "default_weight_b": 0.1, "mix_set": "ALL"},
    "VERTEX_WEIGHT_PROXIMITY": lambda: (
        {"vertex_group": HALF, "target": _solid(), "max_dist": 3} | {"proximity_mode": "GEOMETRY"}
    ),
    "WARP": lambda: {"object_from": place("From"), "object_to": target(), "falloff_radius": 3},
    "WAVE": lambda: {"speed": 0.01, "time_offset": -200},
    "WELD": lambda: {"merge_threshold": 0.3},
    "WIREFRAME": lambda: {"thickness": 0.1},
}
_ON_A_CUBE = ("BEVEL", "SKIN", "SCREW", "BOOLEAN", "MULTIRES")
"""On the monkey, these are slow or hardly show."""


def _modifier(kind: str) -> Trial:
    settings = _MODIFIERS.get(kind, dict)()
    thing = primitive("cube", "Subject", size=2.5) if kind in _ON_A_CUBE else monkey()
    modifier = assign(thing.modifiers.new("Tried", kind), **settings)
    if kind.startswith("VERTEX_WEIGHT"):
        thing.modifiers.new("Shows the weights", "DISPLACE").vertex_group = HALF
    elif kind == "UV_PROJECT":
        modifier.projectors[0].object = target()
    elif kind == "HOOK":
        modifier.object.location.z += 1  # it was hooked where it stood
    elif kind == "MULTIRES":
        bpy.ops.object.multires_subdivide(modifier=modifier.name)
    elif kind == "TRIANGULATE":
        modifier.quad_method = "FIXED_ALTERNATE"
    elif kind in _BINDINGS:
        getattr(bpy.ops.object, _BINDINGS[kind])(modifier=modifier.name)
        bpy.context.view_layer.update()
        bpy.data.objects.get("Cage", thing).data.vertices[0].co.z += 1
    return _trial_of(modifier)


def _trial_of(modifier: Any) -> Trial:
    shown = every(
        modifier, but=f"{_VIEWPORT} use_dynamic_bind"
    )  # changing that after binding crashes Blender
    return Trial([*shown, *some(modifier, _VIEWPORT, is_inert=True)], modifier)


def _hair() -> Trial:
    return _trial_of(hair(monkey(size=2)))


_DRAWING_MODIFIERS: dict[str, dict[str, object]] = {
    "NOISE": {"factor": 2, "use_random": False},
    "OFFSET": {"location": (0.5, 0, 0)},
    "OPACITY": {"color_factor": 0.5, "factor": 0.5},
    "TINT": {},
    "THICKNESS": {"thickness_factor": 4},
    "BUILD": {"use_percentage": True, "percentage_factor": 0.5},
    "ARRAY": {},
    "SUBDIV": {},
    "SMOOTH": {"step": 9},
}


def _drawing_modifier(kind: str) -> Trial:
    """Grease Pencil has modifiers of its own. Blender 4.3 has replaced them."""
    thing = grease_pencil()
    if bpy.app.version >= (4, 3):
        modifier = thing.modifiers.new("Tried", f"GREASE_PENCIL_{kind}")
    else:
        modifier = thing.grease_pencil_modifiers.new(
            "Tried", "GP_THICK" if kind == "THICKNESS" else f"GP_{kind}"
        )
    return _trial_of(assign(modifier, **_DRAWING_MODIFIERS[kind]))


def _played_action() -> Any:
    """An action that moves an object or the bone `Upper`, and that nothing else uses."""
    arm = place("Actor", bpy.data.objects["Rig"].data if "Rig" in bpy.data.objects else None)
    bpy.context.view_layer.update()
    key(arm.pose.bones["Upper"] if arm.pose else arm, "location", {1: (0, 0, 0), 9: (1, 0, 1)})
    action = arm.animation_data.action
    bpy.data.objects.remove(arm)
    return action


_LIMITS: dict[str, object] = {
    **{f"use_{end}_{axis}": True for end in ("min", "max", "limit") for axis in "xyz"},
    **{f"{end}_{axis}": 0.6 for end in ("min", "max") for axis in "xyz"},
}
_CONSTRAINTS: dict[str, Callable[[], dict[str, object]]] = {
    "ACTION": lambda: {"action": _played_action(), "max": 2, "frame_start": 1, "frame_end": 9},
    "CHILD_OF": lambda: {"set_inverse_pending": False},
    "CLAMP_TO": lambda: {"target": path()},
    "FOLLOW_PATH": lambda: {"target": path(), "offset": -20, "use_curve_follow": True},
    "IK": lambda: {"pole_target": place("Pole", location=(2, -2, 0)), "chain_count": 2},
    "LIMIT_DISTANCE": lambda: {"distance": 0.2},
    "LIMIT_LOCATION": lambda: _LIMITS,
    "LIMIT_ROTATION": lambda: _LIMITS,
    "LIMIT_SCALE": lambda: _LIMITS,
    "MAINTAIN_VOLUME": lambda: {"volume": 0.5},
    "PIVOT": lambda: {"rotation_range": "ALWAYS_ACTIVE"},
    "SHRINKWRAP": lambda: {"target": _solid()},
    "SPLINE_IK": lambda: {"target": path(), "chain_count": 2},
    "STRETCH_TO": lambda: {"rest_length": 1.2},
    "TRANSFORM": lambda: {"from_max_x": 2, "to_max_x": 2, "from_max_z": 2, "to_max_z": 1},
}


def _constraint(kind: str, *, on_bone: bool) -> Trial:
    owner = rig().pose.bones["Upper"] if on_bone else assign(monkey(size=2.5), rotation_euler=(0.2, 0.1, 0.4))
    constraint = owner.constraints.new(kind)
    if kind == "ARMATURE":
        arm = owner.id_data if on_bone else rig()
        for bone in ("Control", "Lower"):
            assign(constraint.targets.new(), target=arm, subtarget=bone, weight=0.5)
    assign(constraint, **{"target": target()} | _CONSTRAINTS.get(kind, dict)())
    if kind == "ACTION" and hasattr(constraint, "action_slot"):
        constraint.action_slot = constraint.action.slots[0]
    # `enabled` and `mute` are the same setting, so the curve of one would hide that of the other.
    # Blender resets `set_inverse_pending` itself, so its effect depends on what was evaluated before.
    untried = "mute joint_bindings set_inverse_pending"
    properties = every(constraint, but=untried) if on_bone else some(constraint, "mute influence offset")
    return Trial([*properties, *every(*getattr(constraint, "targets", ()))], constraint)


def _other_switch(kind: str) -> Trial:
    """These constraints exist only on bones. Blender leaves out their solver if they have no influence."""
    constraint = _constraint(kind, on_bone=True).feature
    return Trial([*some(constraint, "mute"), Varied(constraint, "influence", other=0)])


def _timed(kind: str, **settings: object) -> Trial:
    """Another mode of a constraint, in which a property gives the position."""
    constraint = assign(_constraint(kind, on_bone=False).feature, **settings)
    return Trial(some(constraint, "offset_factor eval_time"))


def stack_subjects() -> dict[str, Subject]:
    """Blender itself lists the types, so a new one is tried with its default settings."""
    found: dict[str, Subject] = {
        "hair_modifier": _hair,
        "fixed_position_on_path": partial(_timed, "FOLLOW_PATH", use_fixed_location=True),
        "action_at_a_time": partial(_timed, "ACTION", use_eval_time=True),
    }
    for kind in _types(bpy.types.Modifier):
        if kind not in _OWN_SUBJECTS.split() and _fits_a_mesh(kind):
            found[f"{kind.lower()}_modifier"] = partial(_modifier, kind)
    for kind in _DRAWING_MODIFIERS:
        found[f"{kind.lower()}_drawing_modifier"] = partial(_drawing_modifier, kind)
    for kind in _types(bpy.types.Constraint):
        found[f"{kind.lower()}_bone_constraint"] = partial(_constraint, kind, on_bone=True)
        is_for_bones = kind in ("IK", "SPLINE_IK")
        found[f"{kind.lower()}_constraint"] = (
            partial(_other_switch, kind) if is_for_bones else partial(_constraint, kind, on_bone=False)
        )
    return found


def _types(struct: Any) -> list[str]:
    return [item.identifier for item in struct.bl_rna.properties["type"].enum_items]


def _fits_a_mesh(kind: str) -> bool:
    thing = bpy.data.objects.new("Any", bpy.data.meshes.new("Any"))
    with suppress(TypeError, RuntimeError):
        return thing.modifiers.new("Any", kind) is not None
    return False
