"""Names the kind of an animated property, and of a feature that passes animation on, such as a modifier.

A kind includes the context that decides how Blender evaluates it. Render visibility follows its keys on a plain mesh, but
not on a force field, so these are two kinds. Any name is safe to add here, because a kind counts until it has been tried.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from enum import Enum
from typing import Any, NamedTuple

import bpy

CUSTOM_PROPERTY = "[custom]"
FEATURE = "[itself]"
"""Stands for the property in the kind of a feature."""

_MODIFIER_INPUT = re.compile(r"(Socket|Input)_\d+")
"""Each input of a modifier is a struct of its own since Blender 5.2, and was a custom property before."""
_SUBSCRIPT = re.compile(r'\[(?:"(?:[^"\\]|\\.)*"|\d+)\]')
_CHANNELS = {"LOC": "location", "ROT": "rotation", "SCA": "scale"}


class Way(Enum):
    KEYED = "keyed"
    TIMED = "timed"
    """Set by a driver without variables."""
    DRIVEN = "driven"
    READ = "read"
    """Read by a driver's variable."""
    RELAYED = "relayed"
    """Read by a driver's variable, and set by another driver. Blender does not always run that one first."""
    USED = "used"
    """A feature in an animated scene."""
    USED_WITH_CUTS = "cuts"
    """A feature in a scene whose markers switch cameras."""

    @property
    def is_reading(self) -> bool:
        return self in (Way.READ, Way.RELAYED)


class AnimationKind(NamedTuple):
    holder: str
    """Such as `Object(EMPTY, force field)` or `ShaderNodeTree/ColorRampElement`."""
    name: str
    way: Way


class ResolvedProperty(NamedTuple):
    holder: Any
    name: str
    """Its identifier, or a subscript such as `["IK"]`."""

    @property
    def is_custom(self) -> bool:
        return self.name.startswith("[")

    @property
    def is_stored(self) -> bool:
        """Blender lets nobody key a value that it computes, such as `dimensions`. The exceptions are some matrices."""
        if self.is_custom:
            return True
        about = self.holder.bl_rna.properties[self.name]
        return bool(about.is_animatable and not about.is_readonly and about.subtype != "MATRIX")


def property_at(block: Any, path: str) -> ResolvedProperty | None:
    """Return None if the path leads to no property. Blender then skips the curve."""
    try:
        block.path_resolve(path)
    except ValueError:
        return None
    # A name in brackets may contain dots and brackets, so Blender decides which beginning of the path is a struct.
    for at in (at for at in range(len(path) - 1, 0, -1) if path[at] in ".["):
        if isinstance(holder := _resolved(block, path[:at]), bpy.types.bpy_struct):
            return ResolvedProperty(holder, _without_index(path[at:].removeprefix(".")))
    return ResolvedProperty(block, _without_index(path))


def pointers_along(block: Any, path: str) -> Iterator[str]:
    """Yield the names of the properties by which a path enters a data-block, such as `data` for `data.lens`."""
    for at in (at for at in range(1, len(path)) if path[at] in ".["):
        if isinstance(_resolved(block, path[:at]), bpy.types.ID):
            yield _SUBSCRIPT.sub("[]", path[:at]).rpartition(".")[2]


def _resolved(block: Any, path: str) -> Any:
    try:
        return block.path_resolve(path)
    except ValueError:
        return None


def _without_index(name: str) -> str:
    """A component is written as `scale[1]` or `scale.y`."""
    return name[: name.rindex('"]') + 2] if name.startswith('["') else re.split(r"[.\[]", name)[0]


class KindNames:
    """Names the kinds in one scene."""

    def __init__(self, scene: Any, marker_cameras: Collection[Any], users: Mapping[Any, list[Any]]) -> None:
        self._scene, self._marker_cameras, self._users = scene, marker_cameras, users

    def of_property(self, found: ResolvedProperty, way: Way, start: Any) -> AnimationKind:
        """`start` is the data-block at which the property's path starts."""
        if found.name == "value" and _MODIFIER_INPUT.fullmatch(found.holder.bl_rna.identifier):
            return AnimationKind("Object/NodesModifier", CUSTOM_PROPERTY, way)
        holder = _custom_holder(found.holder) if found.is_custom else self._holder(found.holder)
        # Its instances remain while it is hidden, but Blender no longer evaluates it.
        if found.name == "hide_render" and _is_instanced_by_parent(found.holder):
            holder += " in its parent's instances"
        # Blender orders a driver after what it reads, but a curve is evaluated with the data-block that has it.
        if not way.is_reading and found.holder.id_data != start:
            holder += f" from {start.id_type}"
        return AnimationKind(holder, CUSTOM_PROPERTY if found.is_custom else found.name, way)

    def _holder(self, struct: Any) -> str:
        block = struct.id_data
        if struct == block:
            return self._data_block(block)
        return f"{self._place(block)}/{_struct_name(struct)}"

    def _place(self, block: Any) -> str:
        """A modifier or a constraint is evaluated alike on every type of object."""
        return "Object" if isinstance(block, bpy.types.Object) else self._data_block(block)

    def _data_block(self, block: Any) -> str:
        name = str(block.bl_rna.identifier)
        if isinstance(block, bpy.types.Object):
            return _with_roles(name, [block.type, *self._roles(block)])
        if isinstance(block, bpy.types.Scene) and block != self._scene:
            return _with_roles(name, ["not rendered"])
        if isinstance(block, bpy.types.Texture) and not all(
            map(_is_plain_object, self._users.get(block, ()))
        ):
            return _with_roles(name, ["outside modifiers"])
        return name

    def _roles(self, thing: Any) -> Iterator[str]:
        """Blender finds such objects without a pointer from what they affect."""
        if is_force_field(thing):
            yield "force field"
        if thing in self._marker_cameras:
            yield "marker"


def _custom_holder(struct: Any) -> str:
    """Only drivers and nodes read a custom property, so the type and the role of its data-block do not matter."""
    place = str(struct.id_data.id_type).title()
    return place if struct == struct.id_data else f"{place}/{_struct_name(struct)}"


def _is_instanced_by_parent(struct: Any) -> bool:
    """A parent instances the children of its children too."""
    parent = struct.parent if isinstance(struct, bpy.types.Object) else None
    if parent is None:
        return False
    return parent.instance_type in ("VERTS", "FACES") or _is_instanced_by_parent(parent)


def _is_plain_object(block: Any) -> bool:
    return isinstance(block, bpy.types.Object) and not is_force_field(block)


def is_force_field(thing: Any) -> bool:
    particles = [system.settings for system in thing.particle_systems]
    fields = [thing.field]
    for settings in particles:
        fields += settings.force_field_1, settings.force_field_2
    return any(field is not None and field.type != "NONE" for field in fields)


def _struct_name(struct: Any) -> str:
    if isinstance(struct, bpy.types.NodeSocket):
        return _with_roles("NodeSocket", [struct.type, "output" if struct.is_output else "input"])
    return str(struct.bl_rna.identifier)


def feature_name(struct: Any) -> str:
    roles = []
    if is_simulation(struct):
        roles.append("baked" if _is_baked(struct) else "simulated")
    if isinstance(struct, bpy.types.Constraint) and struct not in struct.id_data.constraints.values():
        roles.append("bone")
    if any(_is_animated_camera(projector.object) for projector in getattr(struct, "projectors", ())):
        roles.append("animated camera")  # UV Project does not wait for its lens
    return _with_roles(struct.bl_rna.identifier, roles)


def _is_animated_camera(thing: Any) -> bool:
    return bool(thing and thing.type == "CAMERA" and thing.data.animation_data)


def is_simulation(struct: Any) -> bool:
    """Whether a feature computes a frame from the frame before, or takes part in such a computation."""
    if isinstance(struct, bpy.types.ParticleSystemModifier):
        system = struct.particle_system
        return bool(system.settings.type != "HAIR" or system.use_hair_dynamics)
    if isinstance(struct, bpy.types.Modifier):
        kinds = ("CLOTH", "SOFT_BODY", "DYNAMIC_PAINT", "FLUID")
        return struct.type in kinds or bool(getattr(struct, "bakes", ()))
    return isinstance(struct, (bpy.types.RigidBodyObject, bpy.types.RigidBodyConstraint))


def _is_baked(struct: Any) -> bool:
    cache = getattr(getattr(struct, "particle_system", struct), "point_cache", None)
    return bool(cache and cache.is_baked)


def variable_name(
    variable: Any,
    driven: ResolvedProperty,
    read: ResolvedProperty | None,
    all_driven: Collection[ResolvedProperty],
) -> str:
    """Name a driver's variable. `driven` is what its driver sets, and `read` is where its path leads.

    Blender ignores some dependencies within one object, bone, node tree or scene, and reports no cycle for them.
    """
    roles = [variable.type]
    block = driven.holder.id_data
    if read is None:
        roles += _own_transform_roles(variable, driven, all_driven)
    elif (
        isinstance(block, (bpy.types.NodeTree, bpy.types.Scene))
        and read.holder.id_data == block
        and read in all_driven
    ):
        roles.append("driven in own data-block")
    elif _is_part_of(driven.holder, read.holder) and not read.is_stored:
        roles.append("own result")
    starts_in_scene = variable.type == "CONTEXT_PROP" or variable.targets[0].id_type == "SCENE"
    if read and starts_in_scene and not isinstance(read.holder.id_data, bpy.types.Scene):
        roles.append("through the scene")  # its camera changes at a marker
        if not isinstance(block, bpy.types.Object):  # the compositor, for one, has a graph of its own
            roles.append(f"in {block.bl_rna.identifier}")
    return _with_roles("DriverVariable", roles)


def _own_transform_roles(
    variable: Any, driven: ResolvedProperty, all_driven: Collection[ResolvedProperty]
) -> Iterator[str]:
    thing = driven.holder.id_data
    for target in variable.targets:
        if target.id != thing or not isinstance(thing, bpy.types.Object):
            continue
        bone = thing.pose.bones.get(target.bone_target) if thing.pose else None
        if bone is None:
            yield f"own object in {target.transform_space}"
        elif _is_part_of(driven.holder, bone):
            yield f"own bone in {target.transform_space}"
        else:
            continue
        channel, holder = _CHANNELS[target.transform_type[:3]], thing if bone is None else bone
        if any(other.holder == holder and other.name.startswith(channel) for other in all_driven):
            yield "driven channel"


def _is_part_of(struct: Any, holder: Any) -> bool:
    """Blender evaluates a bone together with its constraints, and with their targets."""
    if struct == holder:
        return True
    if not isinstance(holder, bpy.types.PoseBone) or struct.id_data != holder.id_data:
        return False
    return any(
        struct == constraint or struct in list(getattr(constraint, "targets", ()))
        for constraint in holder.constraints
    )


def _with_roles(name: str, roles: list[str]) -> str:
    return f"{name}({', '.join(roles)})" if roles else name
