"""Lists the animated properties that a scene reaches, and the features through which their values get into the picture."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cached_property
from itertools import filterfalse
from typing import Any, NamedTuple

import bpy

from ..datablocks import all_strips, animated_blocks, reachable, references
from ..driver_failures import reads_camera
from ..overrides import curves
from .kinds import (
    FEATURE,
    AnimationKind,
    KindNames,
    ResolvedProperty,
    Way,
    feature_name,
    is_force_field,
    is_simulation,
    pointers_along,
    property_at,
    variable_name,
)
from .reach import always_rendered, read_by_early_drivers

_SCENE_DATA = ("Object", "Collection", "Scene", "ParticleSystem", "Texture", "Mask", "MovieClip")
"""A node that points to one of these reads more than its sockets."""
_SCENE_SOCKETS = ("OBJECT", "COLLECTION", "SCENE")
_STAMPS_OF_THE_RENDER = ("date", "render_time", "memory", "hostname", "filename", "labels")
"""These burnt-in texts show nothing of the scene."""
_PLAIN_ATTRIBUTE = re.compile(r'[^.\[]*|\["[^"]*"\]')
"""An Attribute node treats any other name as a path, which may lead to another data-block."""
_CONTAINERS = ("OBJECT", "COLLECTION", "SCENE")
"""These only contain an object, or read it as its child or through a feature that is a kind of its own."""


class KindInUse(NamedTuple):
    kind: AnimationKind
    struct: Any
    """The holder of the property, or the feature."""
    name: str
    """Of the property. It is empty for a feature."""
    owner: Any
    """The data-block that users know it by."""


class SceneAnimation:
    """Muted curves, strips and modifiers are included, because muting can be animated too."""

    def __init__(self, scene: Any) -> None:
        self.scene, used_by = scene, references()
        self.reach = reachable([scene], used_by)
        self._users: dict[Any, list[Any]] = {}
        for user in self.reach:
            for block in used_by.get(user, ()):
                self._users.setdefault(block, []).append(user)
        self.scenes = [other for other in bpy.data.scenes if other in self.reach]
        self._objects = [thing for thing in bpy.data.objects if thing in self.reach]
        self.animated = [(owner, block) for owner, block in animated_blocks() if owner in self.reach]
        cameras = {marker.camera for other in self.scenes for marker in other.timeline_markers} - {None}
        self._names = KindNames(scene, cameras, self._users)
        self._has_cuts = bool(cameras)

    def uses(self) -> Iterator[KindInUse]:
        yield from self.properties
        yield from self._variables()
        yield from self._features()
        yield from self._stamps()
        yield from self._hidden_objects()
        yield from self._early_camera_readers()

    @cached_property
    def properties(self) -> list[KindInUse]:
        """Those that are keyed or driven."""
        found = []
        for owner, block in self.animated:
            for path, way in _written_paths(block):
                if written := property_at(block, path):
                    found.append(KindInUse(self._names.of_property(written, way, block), *written, owner))
        return found

    def _feature(self, name: str, struct: Any, owner: Any) -> KindInUse:
        return KindInUse(
            AnimationKind(name, FEATURE, Way.USED_WITH_CUTS if self._has_cuts else Way.USED),
            struct,
            "",
            owner,
        )

    def _variables(self) -> Iterator[KindInUse]:
        animated = {ResolvedProperty(use.struct, use.name) for use in self.properties}
        all_driven = {
            ResolvedProperty(use.struct, use.name) for use in self.properties if use.kind.way is not Way.KEYED
        }
        for owner, block in self.animated:
            for curve in block.animation_data.drivers:
                driven = property_at(block, curve.data_path)
                if driven is None:
                    continue
                for variable in curve.driver.variables:
                    read = property_read_by(variable, self.scene)
                    yield self._feature(variable_name(variable, driven, read, all_driven), variable, owner)
                    for pointer in pointers_along(*path_of(variable, self.scene)):
                        yield self._feature(f"DriverPath({pointer})", variable, owner)
                    # A stored value that nothing animates is the same wherever the playhead is.
                    if read and (read in animated or not read.is_stored):
                        way = Way.RELAYED if read in all_driven else Way.READ
                        yield KindInUse(self._names.of_property(read, way, block), *read, owner)

    def _features(self) -> Iterator[KindInUse]:
        for owner, struct in self._feature_structs():
            # A simulation that no animation reaches gets the same input wherever the playhead is.
            if not is_simulation(struct) or owner in self._moved:
                yield self._feature(feature_name(struct), struct, owner)

    def _stamps(self) -> Iterator[KindInUse]:
        render = self.scene.render
        for name in render.bl_rna.properties.keys() if render.use_stamp else ():
            field = name.removeprefix("use_stamp_")
            if field != name and field not in _STAMPS_OF_THE_RENDER and getattr(render, name):
                yield self._feature(f"Stamp({field})", render, self.scene)

    def _hidden_objects(self) -> Iterator[KindInUse]:
        """A reader that is not in Blender's dependency graph finds a hidden object where the playhead has left it."""
        shown = always_rendered(self.scene)
        for thing in self._objects:
            if thing not in shown and (thing.parent or thing.constraints or thing in self._moved):
                for reader in sorted(set(self._readers_of(thing))):
                    yield self._feature(f"HiddenObject({reader})", thing, thing)

    def _readers_of(self, thing: Any) -> Iterator[str]:
        users = self._users.get(thing, ())
        yield from (user.id_type for user in users if user.id_type not in _CONTAINERS)
        if is_force_field(thing):
            yield "force field"
        for scene in self.scenes if thing.type == "CAMERA" else ():
            if thing == scene.cycles.dicing_camera:
                yield "dicing"
            if scene.render.use_multiview and scene.render.views_format == "MULTIVIEW":
                yield "views"  # each finds its camera by the end of its name

    def _early_camera_readers(self) -> Iterator[KindInUse]:
        """These pass the active camera on to a driver of the compositor or of the scene."""
        early = set().union(*map(read_by_early_drivers, self.scenes)) if self._has_cuts else set()
        drivers = (
            (owner, curve.driver) for owner, block in self.animated for curve in block.animation_data.drivers
        )
        readers = [*self._camera_nodes, *((owner, each) for owner, each in drivers if reads_camera(each))]
        for owner, reader in readers:
            if owner in early:
                yield self._feature("ActiveCamera(before the cut)", reader, owner)

    def _feature_structs(self) -> Iterator[tuple[Any, Any]]:
        for thing in self._objects:
            yield from ((thing, struct) for struct in _features_of_object(thing))
        for scene in self.scenes:
            yield from ((scene, strip) for strip in all_strips(scene) if strip.type != "SOUND")
            if scene.render.use_freestyle:
                yield from ((scene, layer.freestyle_settings) for layer in scene.view_layers)
        for owner, block in self.animated:
            yield from ((owner, track) for track in block.animation_data.nla_tracks)
            if block.animation_data.use_tweak_mode:  # its own action is then put aside, but may still play
                yield owner, block.animation_data
        yield from self._reading_nodes

    @cached_property
    def _reading_nodes(self) -> list[tuple[Any, Any]]:
        owners = sorted(self.reach, key=lambda owner: owner.name_full)
        trees = ((owner, getattr(owner, "node_tree", owner)) for owner in owners)
        return [
            (owner, node)
            for owner, tree in trees
            if isinstance(tree, bpy.types.NodeTree)
            for node in tree.nodes
            if _reads_the_scene(node)
        ]

    @property
    def _camera_nodes(self) -> list[tuple[Any, Any]]:
        return [
            (owner, node)
            for owner, node in self._reading_nodes
            if node.bl_idname == "GeometryNodeInputActiveCamera"
        ]

    @cached_property
    def _moved(self) -> set[Any]:
        """The data-blocks that animation can affect. Force fields, colliders and the active camera need no pointer."""
        users = dict(self._users)
        simulated = [thing for thing in self._objects if any(map(is_simulation, _features_of_object(thing)))]
        for thing in self._objects:
            if is_force_field(thing) or any(map(_is_collision, thing.modifiers)):
                users[thing] = [*users.get(thing, ()), *simulated]
        camera_readers = (owner for owner, _ in self._camera_nodes)
        return reachable([*(use.owner for use in self.properties), *camera_readers], users)


def _written_paths(block: Any) -> Iterator[tuple[str, Way]]:
    drivers = {
        curve: Way.DRIVEN if curve.driver.variables else Way.TIMED for curve in block.animation_data.drivers
    }
    changing = (
        curve for curve in curves(block) if curve in drivers or not _keeps_rotation_mode(block, curve)
    )
    yield from dict.fromkeys((curve.data_path, drivers.get(curve, Way.KEYED)) for curve in changing)


def _keeps_rotation_mode(block: Any, curve: Any) -> bool:
    """A switch of the mode converts the rotation that was saved. But Blender can also key a mode that never changes."""
    is_mode = curve.data_path.rpartition(".")[2] == "rotation_mode"
    found = property_at(block, curve.data_path) if is_mode else None
    if found is None or not isinstance(found.holder, (bpy.types.Object, bpy.types.PoseBone)):
        return False
    if curve.modifiers or any(track.is_solo or not track.mute for track in block.animation_data.nla_tracks):
        return False
    mode = found.holder.bl_rna.properties["rotation_mode"].enum_items[found.holder.rotation_mode].value
    return bool(curve.keyframe_points) and all(point.co.y == mode for point in curve.keyframe_points)


def property_read_by(variable: Any, scene: Any) -> ResolvedProperty | None:
    """Return None if the variable reads a transform, or nothing."""
    start, path = path_of(variable, scene)
    return property_at(start, path) if path else None


def path_of(variable: Any, scene: Any) -> tuple[Any, str]:
    """Return where the path of a variable starts, and that path. It is empty if there is none."""
    target = variable.targets[0]
    start = target.id if variable.type == "SINGLE_PROP" else None
    if variable.type == "CONTEXT_PROP":
        start = scene if target.context_property == "ACTIVE_SCENE" else scene.view_layers[0]
    return start, target.data_path if start else ""


def _features_of_object(thing: Any) -> Iterator[Any]:
    yield from filterfalse(_is_collision, thing.modifiers)
    for name in ("constraints", "grease_pencil_modifiers", "shader_effects"):
        yield from getattr(thing, name, ())
    yield from filter(None, (thing.rigid_body, thing.rigid_body_constraint))
    if thing.pose:
        yield from (constraint for bone in thing.pose.bones for constraint in bone.constraints)
        if thing.pose.ik_solver != "LEGACY":
            yield thing.pose.ik_param


def _is_collision(modifier: Any) -> bool:
    """It leaves its own object alone, and only feeds simulations."""
    return bool(modifier.type == "COLLISION")


def _reads_the_scene(node: Any) -> bool:
    """Groups, reroutes and switches only pass their sockets on."""
    if node.type in ("GROUP", "GROUP_INPUT", "GROUP_OUTPUT", "REROUTE") or node.type.endswith("SWITCH"):
        return False
    if node.type == "ATTRIBUTE":
        return node.attribute_type != "GEOMETRY" and not _PLAIN_ATTRIBUTE.fullmatch(node.attribute_name)
    pointers = (about for about in node.bl_rna.properties if about.type == "POINTER")
    return any(about.fixed_type.identifier in _SCENE_DATA for about in pointers) or any(
        socket.type in _SCENE_SOCKETS for socket in (*node.inputs, *node.outputs)
    )
