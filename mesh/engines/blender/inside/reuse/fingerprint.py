"""The digests of everything that one view layer shows at one moment.

It starts at the scene and at the instances that the render dependency graph hands to Cycles, and follows their pointers.
Rigs, modifiers and keyframes count only through their results.
"""

from __future__ import annotations

import marshal
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress
from hashlib import sha256
from typing import Any

import bpy

from ..compositor_inputs import node_reads_camera
from ..datablocks import node_trees
from ..disk import image_number
from . import contents, geometry
from .limits import NotComparable, clock_readers, has_implicit_input, reads_clock, stamp_values
from .nodes import used_in
from .properties import forget_layouts, layout_of, own_values, plain

_KINDS = {
    "Scene": "settings of the scene",
    "Object": "object",
    "Camera": "camera",
    "Light": "light",
    "World": "world",
    "Material": "material",
    "NodeTree": "node group",
    "Image": "image",
    "Texture": "texture",
    "Text": "text",
    "Collection": "collection",
    "ParticleSettings": "particle settings",
    "CacheFile": "cache file",
    "FreestyleLineStyle": "line style",
}
"""The data-blocks whose properties and files describe them completely."""
_GEOMETRY = ("MESH", "CURVES", "POINTCLOUD", "VOLUME")
_WITHOUT_SURFACE = ("EMPTY", "CAMERA", "ARMATURE", "LATTICE", "SPEAKER", "LIGHT_PROBE")
_CONVERTED = ("CURVE", "SURFACE", "FONT", "META")
"""The graph lists the evaluated mesh of such an object as an instance of its own."""
_READ_BY_CYCLES = ("SUBSURF", "FLUID", "MESH_SEQUENCE_CACHE", "PARTICLE_SYSTEM")


class Lookups:
    """What the file's nodes ask for, such as the names in Attribute nodes."""

    def __init__(self) -> None:
        nodes = [node for _, tree in node_trees() for node in tree.nodes]
        asked = [(one.attribute_type, one.attribute_name) for one in nodes if one.type == "ATTRIBUTE"]
        self.of_geometry = {name for _, name in asked} | {getattr(one, "layer_name", "") for one in nodes}
        self.of_blocks = sorted({name for kind, name in asked if kind != "GEOMETRY"})
        self.reads_instances = any(kind == "INSTANCER" for kind, _ in asked)
        self.reads_focus = any(map(node_reads_camera, nodes))
        """Such a node reads the focus even if the camera's Depth of Field is off."""

    def values_in(self, holder: Any) -> Iterator[object]:
        """Such a name is a custom property, or the path of any other property."""
        for name in self.of_blocks:
            for path in (f'["{bpy.utils.escape_identifier(name)}"]', name):
                with suppress(ValueError, TypeError):  # there is no such property, or it is not a number
                    yield name, plain(holder.path_resolve(path))


class Fingerprint:
    """Its methods raise NotComparable."""

    def __init__(self, graph: Any, lookups: Lookups) -> None:
        self._graph, self._lookups, self._scene = graph, lookups, graph.scene_eval
        self._parts: defaultdict[str, Any] = defaultdict(sha256)
        self._blocks: list[Any] = []
        self._identities: dict[int, tuple[str, int]] = {}
        self._namesakes: Counter[tuple[type | None, str]] = Counter()
        self._shapes: dict[int, bytes] = {}
        forget_layouts()

    def motion(self) -> dict[str, bytes]:
        """Return the digests of what Cycles reads again at each motion step, by their names for users."""
        self._add_instances()
        for thing in [one for one in self._blocks if isinstance(one, bpy.types.Object)]:
            for system in thing.particle_systems:
                self._add(f"the particles of {thing.name}", geometry.particles_of(thing, system))
        for camera in (one.evaluated_get(self._graph) for one in self._cameras()):
            self._follow(camera)
            self._add(f"the camera {camera.name}", [plain(camera.matrix_world)])
            self._add(
                f"the camera {camera.name}", self._walk(camera.data, {}) if camera.type == "CAMERA" else ()
            )
        return self._take()

    def settings(self) -> dict[str, bytes]:
        """Return the digests of everything else. Call `motion` first."""
        self._follow(self._scene)
        for block in self._blocks:  # the list grows
            name = f"the {_kind_of(block)} {block.name}"
            self._add(name, self._walk(block, {}))
            self._add(name, self._beyond_properties(block))
            self._add(name, self._lookups.values_in(block))
        for block in (
            sorted(self._graph.ids, key=lambda one: one.name) if self._lookups.reads_instances else ()
        ):
            if any(one.type == "NODES" for one in getattr(block, "modifiers", ())):
                self._add(f"the instances of {block.name}", geometry.instance_attributes(block))
        return self._take()

    def _add(self, name: str, values: Iterable[object]) -> None:
        self._parts[name].update(_encoded(values))

    def _take(self) -> dict[str, bytes]:
        parts, self._parts = self._parts, defaultdict(sha256)
        return {name: digest.digest() for name, digest in parts.items()}

    def _add_frame(self, reader: str) -> None:
        frame = self._scene.frame_current, self._scene.frame_current_final
        self._add(f"the frame number, which {reader} reads,", frame)

    def _follow(self, block: Any) -> tuple[str, int]:
        """Have a data-block included, and return what identifies it."""
        block = block.evaluated_get(self._graph)
        if (address := block.as_pointer()) not in self._identities:
            self._namesakes[type(block), block.name] += 1  # libraries may use the same names
            self._identities[address] = block.name, self._namesakes[type(block), block.name]
            self._blocks.append(block)
        return self._identities[address]

    def _cameras(self) -> Iterator[Any]:
        scene = self._scene
        yield from filter(None, [scene.camera])
        if scene.render.use_multiview:  # views find their cameras by name
            yield from (one for one in scene.original.objects if one.type == "CAMERA")

    def _add_instances(self) -> None:
        """There may be millions, so whatever alike instances share is read once."""
        kinds: dict[object, tuple[int, Any]] = {}
        for instance in self._graph.object_instances:
            thing, parent = instance.object, instance.parent
            if thing.type in _WITHOUT_SURFACE:
                continue
            kind = thing.original, parent, thing.data.as_pointer()
            if kind not in kinds:
                positions = self._parts[f"the position of {thing.name}"]
                kinds[kind] = self._add_object(thing, parent), positions
            (number, positions), (a, b, c, d) = kinds[kind], instance.matrix_world
            place = [number, a[:], b[:], c[:], d[:], instance.show_self, instance.show_particles]
            if parent:
                place += instance.persistent_id[:], instance.random_id, instance.orco[:], instance.uv[:]
            positions.update(marshal.dumps(place, 2))  # later versions also record which values are shared

    def _add_object(self, thing: Any, parent: Any) -> int:
        """Return a number that tells it from others of its name. `thing` is valid only until the next instance."""
        name = thing.name
        self._add("the list of objects", [self._follow(one.original) for one in (thing, parent) if one])
        if thing.type in _GEOMETRY:
            if (address := thing.data.as_pointer()) not in self._shapes:
                self._shapes[address] = sha256(_encoded(self._shape(thing))).digest()
            self._parts[f"the geometry of {name}"].update(self._shapes[address])
        elif thing.type not in ("LIGHT", *_CONVERTED):
            kind = thing.bl_rna.properties["type"].enum_items[thing.type].name
            raise NotComparable(f"the {kind} object {name}")
        self._namesakes[None, name] += 1
        return self._namesakes[None, name]

    def _shape(self, thing: Any) -> Iterator[object]:
        data = thing.data
        yield from own_values(data)
        yield from geometry.arrays_of(thing, self._lookups.of_geometry)
        yield from self._lookups.values_in(data)
        yield [one and self._follow(one) for one in data.materials]
        if thing.type == "VOLUME":
            yield from self._walk(data.render, {})

    def _walk(self, thing: Any, seen: dict[tuple[int, str], int]) -> Iterator[object]:
        """Yield all values of a structure and of those inside it. `seen` numbers them, so that links keep their meaning."""
        is_focus = isinstance(thing, bpy.types.CameraDOFSettings)
        if thing is None or (is_focus and not (thing.use_dof or self._lookups.reads_focus)):
            yield None
        elif seen and isinstance(thing, bpy.types.ID) and not thing.is_embedded_data:
            yield self._follow(thing)
        elif (identity := (thing.as_pointer(), thing.bl_rna.identifier)) in seen:
            yield seen[identity]
        else:
            seen[identity] = len(seen)
            layout = layout_of(thing)
            yield own_values(thing)
            if isinstance(thing, bpy.types.Node):
                yield from self._node(thing)
            used = used_in(thing) if isinstance(thing, bpy.types.NodeTree) else {}
            for name in layout.collections:
                items = used[name] if name in used else getattr(thing, name)
                yield [list(self._walk(one, seen)) for one in items]
            for name in layout.pointers:
                yield from self._walk(getattr(thing, name), seen)

    def _node(self, node: Any) -> Iterator[object]:
        if reads_clock(node):
            self._add_frame(f"the {node.bl_label} node")
        if node.type == "TEX_IES" and node.mode == "EXTERNAL" and node.filepath:
            yield contents.content(contents.path_of(node, node.id_data))
        yield from self._picture_shown_by(node)
        for socket in node.inputs:
            if socket.type in ("IMAGE", "OBJECT", "COLLECTION") and node.id_data.type == "COMPOSITING":
                self._add_frame(f"the {node.bl_label} node")

    def _picture_shown_by(self, holder: Any) -> Iterator[object]:
        image = getattr(holder, "image", None)
        if image and image.source in ("SEQUENCE", "MOVIE"):
            scene, user = self._scene, getattr(holder, "image_user", holder)
            timing = user.frame_start, user.frame_duration, user.frame_offset, user.use_cyclic
            for frame in (scene.frame_current, scene.frame_current_final):  # they differ if time is stretched
                number = image_number(int(frame), *timing)
                yield number if image.source == "MOVIE" else contents.sequence_content(image, number)

    def _beyond_properties(self, block: Any) -> Iterator[object]:
        types = bpy.types
        if isinstance(block, types.Object):
            yield from self._object(block)
        elif isinstance(block, types.Scene):
            yield stamp_values(block), list(self._lookups.values_in(self._graph.view_layer_eval))
            for reader in clock_readers(block):
                self._add_frame(reader)
        elif isinstance(block, types.NodeTree):
            if has_implicit_input(block):
                self._add_frame(f"the node group {block.name}")
        elif isinstance(block, types.Image):
            if block.source == "VIEWER" or (block.use_multiview and self._scene.render.use_multiview):
                raise NotComparable(f"the image {block.name}")
            yield contents.image_content(block)
        elif isinstance(block, types.Texture):
            if block.type == "NOISE":
                raise NotComparable(f"the random texture {block.name}")
            yield from self._picture_shown_by(block)
        elif getattr(block, "use_render_procedural", False) or getattr(block, "type", "") == "CUSTOM":
            raise NotComparable(f"the {_kind_of(block)} {block.name}")

    def _object(self, thing: Any) -> Iterator[object]:
        layer, original = self._graph.view_layer, thing.original
        yield original.holdout_get(view_layer=layer), original.indirect_only_get(view_layer=layer)
        if thing.type in ("LIGHT", "CAMERA"):
            yield self._follow(thing.data)
        elif thing.data:
            yield from self._lookups.values_in(thing.data)
        for modifier in thing.modifiers:
            yield list(self._walk(modifier, {})) if modifier.type in _READ_BY_CYCLES else modifier.show_render
        while thing.parent:  # Cryptomatte names an asset after the topmost parent
            thing = thing.parent
            yield thing.name, thing.is_shadow_catcher, thing.is_holdout


def _kind_of(block: Any) -> str:
    struct = block.bl_rna
    while struct.base.identifier != "ID":
        struct = struct.base
    if struct.identifier not in _KINDS:
        raise NotComparable(f"the {struct.name} {block.name}")
    return _KINDS[struct.identifier]


def _encoded(values: Iterable[object]) -> bytes:
    return ascii(list(values)).encode()
