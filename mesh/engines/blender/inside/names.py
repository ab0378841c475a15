"""The properties of the open .blend that name files."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import bpy

from .addons import is_in_profile
from .datablocks import all_point_caches, editor_strips, may_show, node_trees
from .volumes import WINDOWS, mapping_for, translated

_IMAGES = {"FILE": "file", "MOVIE": "file", "SEQUENCE": "sequence", "TILED": "tiles"}
_IMPORTED = (".obj", ".ply", ".stl", ".csv", ".txt", ".vdb")
"""The files that Import nodes read."""


@dataclass(frozen=True)
class Name:
    """A property that names one file or several."""

    holder: Any
    field: str
    owner: Any = None
    """The data-block that has the property. `//` is the folder of its library."""
    kind: str = "file"
    """One of `file`, `sequence`, `tiles`, `strip` (of images) and `folder` (of caches)."""
    required: bool = True
    """Whether it is an error if the file is missing, or the folder is empty."""
    moved_since_0_2: bool = False
    """Nodes of release 0.1.0 do not adapt this path if it is absolute."""

    @property
    def opened_file(self) -> str:
        return str(bpy.data.filepath)

    @property
    def own_file(self) -> str:
        """The .blend that has the property."""
        library = getattr(self.owner, "library", None)
        return Name(library, "filepath").path if library else self.opened_file

    @property
    def text(self) -> str:
        """The path as Blender reads it on this system, with forward slashes. Only Windows heeds a drive letter."""
        text = translated(getattr(self.holder, self.field)).replace("\\", "/")
        return text if WINDOWS else re.sub(r"^[A-Za-z]:(?=/)", "", text)

    @property
    def mapping(self) -> dict[str, str]:
        """The translation that other machines need for the path, if any. On Windows, every drive needs one."""
        mapping = mapping_for(getattr(self.holder, self.field))
        if mapping or not (WINDOWS and self.is_absolute):
            return mapping
        start = os.path.splitdrive(self.text)[0] or "/".join(self.text.split("/")[:2])
        return {start.lower(): os.path.join(os.path.dirname(self.opened_file), f"{start}/")}

    @property
    def starts_at_blend(self) -> bool:
        """Whether the path begins with `//`, the folder of its .blend."""
        return (translated(getattr(self.holder, self.field)) if WINDOWS else self.text).startswith("//")

    @property
    def is_absolute(self) -> bool:
        return bool(re.match(r"([A-Za-z]:)?/", self.text)) and not self.starts_at_blend

    @property
    def climbs_above_root(self) -> bool:
        below_root = os.path.splitdrive(self.unresolved)[1].lstrip("/\\")
        return os.path.normpath(below_root).startswith(os.pardir + os.sep)

    @property
    def path(self) -> str:
        return os.path.normpath(self.unresolved)

    @property
    def unresolved(self) -> str:
        """The absolute path with its `..` parts. One that is relative without `//` starts in the folder of the open file."""
        if not self.starts_at_blend:
            return os.path.join(os.path.dirname(self.opened_file), self.text)
        return os.path.join(os.path.dirname(self.own_file), self.text.removeprefix("//"))


class _ModifierInput:
    """Presents an input of a geometry nodes modifier as an attribute. Before Blender 5.2 it is a custom property."""

    def __init__(self, modifier: Any, identifier: str) -> None:
        self._modifier, self._identifier = modifier, identifier

    @property
    def value(self) -> str:
        return str(self._modifier.get(self._identifier, ""))

    @value.setter
    def value(self, text: str) -> None:
        self._modifier[self._identifier] = text
        self._modifier.id_data.update_tag()


def names(*, of_brushes: bool = False) -> Iterator[Name]:
    """Yield the names that can matter for rendering, or else those that belong to libraries of brushes. Libraries come first."""
    tools = _brush_libraries()
    for name in _all_names():
        if is_in_profile(getattr(name.holder, name.field)):
            continue
        if (name.holder in tools or getattr(name.owner, "library", None) in tools) == of_brushes:
            yield name


def _brush_libraries() -> list[Any]:
    """Return the libraries that only provide brushes. A file that was saved in a paint or sculpt mode links to them."""
    found = []
    for library in {brush.library for brush in bpy.data.brushes if brush.library}:
        # A library's own `users_id` leaves out some kinds of data, such as hair curves and volumes.
        users = (
            user
            for block, its_users in bpy.data.user_map().items()
            if block.library == library and not isinstance(block, bpy.types.Brush)
            for user in its_users
        )
        if all(user.library == library for user in users):
            found.append(library)
    return found


def _all_names() -> Iterator[Name]:
    data = bpy.data
    for library in data.libraries:
        if not library.packed_file:
            yield Name(library, "filepath")
    for image in data.images:
        if image.source in _IMAGES and image.users and image.filepath and not image.packed_file:
            yield Name(image, "filepath", image, _IMAGES[image.source])
    for thing in (*data.fonts, *data.sounds):
        if thing.filepath not in ("", "<builtin>") and not thing.packed_file:
            yield Name(thing, "filepath", thing)
    for clip in data.movieclips:
        yield Name(clip, "filepath", clip, _IMAGES[clip.source])
    for thing in (*data.volumes, *data.cache_files):
        if thing.filepath and not getattr(thing, "packed_file", None):
            yield Name(thing, "filepath", thing, "sequence" if thing.is_sequence else "file")
        for layer in getattr(thing, "layers", ()):
            yield Name(layer, "filepath", thing)
    for owner, tree in node_trees():
        yield from _in_nodes(owner, tree)
    for thing in data.objects:
        for modifier in thing.modifiers:
            yield from _in_modifier(thing, modifier)
    if computes_paths():
        yield from (name for name in _strings() if name.text.lower().endswith(_IMPORTED))
    yield from _in_strips()
    for owner, cache in all_point_caches():
        if cache.use_external and cache.filepath:
            yield Name(cache, "filepath", owner, "folder")


def computes_paths() -> bool:
    """Return whether an Import node gets its path from another node."""
    return any(socket.is_linked for group in bpy.data.node_groups for socket in _import_paths(group))


def _import_paths(tree: Any) -> Iterator[Any]:
    for node in tree.nodes:
        if node.bl_idname.startswith("GeometryNodeImport"):
            yield from (socket for socket in node.inputs if socket.identifier == "Path")


def _in_nodes(owner: Any, tree: Any) -> Iterator[Name]:
    for node in tree.nodes:
        if node.type in ("TEX_IES", "SCRIPT") and node.mode == "EXTERNAL" and node.filepath:
            yield Name(node, "filepath", owner)
    for socket in _import_paths(tree):
        if not socket.is_linked and socket.default_value:
            yield Name(socket, "default_value", owner)


def _strings() -> Iterator[Name]:
    """Yield every text that can reach an Import node through a link."""
    for group in bpy.data.node_groups:
        for node in group.nodes:
            places = [
                (one, "default_value") for one in node.inputs if one.type == "STRING" and not one.is_linked
            ]
            if node.bl_idname == "FunctionNodeInputString":
                places = [(node, "string")]
            if not node.bl_idname.startswith("GeometryNodeImport"):
                yield from (Name(*place, group, required=False, moved_since_0_2=True) for place in places)
    for thing in bpy.data.objects:
        for modifier in thing.modifiers:
            for holder in _string_inputs(modifier):
                yield Name(holder, "value", thing, required=False, moved_since_0_2=True)


def _string_inputs(modifier: Any) -> Iterator[Any]:
    group = modifier.node_group if modifier.type == "NODES" else None
    inputs = getattr(getattr(modifier, "properties", None), "inputs", None)
    for item in group.interface.items_tree if group else ():
        if getattr(item, "in_out", "") == "INPUT" and item.socket_type.startswith("NodeSocketString"):
            yield (
                _ModifierInput(modifier, item.identifier)
                if inputs is None
                else getattr(inputs, item.identifier)
            )


def _in_modifier(owner: Any, modifier: Any) -> Iterator[Name]:
    if modifier.type == "MESH_CACHE" and modifier.filepath:
        yield Name(modifier, "filepath", owner)
    elif modifier.type == "MULTIRES" and modifier.is_external:
        yield Name(modifier, "filepath", owner.data, moved_since_0_2=True)
    elif modifier.type == "OCEAN" and modifier.is_cached:
        yield Name(modifier, "filepath", owner, "folder")
    elif modifier.type == "FLUID" and modifier.fluid_type == "DOMAIN":
        domain = modifier.domain_settings
        yield Name(domain, "cache_directory", owner, "folder", required=domain.has_cache_baked_data)
    elif modifier.type == "NODES":
        for holder, field in (
            (modifier, "bake_directory"),
            *((bake, "directory") for bake in getattr(modifier, "bakes", ())),
        ):
            if getattr(holder, field, ""):
                yield Name(holder, field, owner, "folder", required=False)


def _in_strips() -> Iterator[Name]:
    """A scene's strips are also rendered if another scene shows them, even with its own sequencer turned off."""
    nested = {
        strip.scene
        for scene in bpy.data.scenes
        for strip in editor_strips(scene)
        if strip.type == "SCENE" and strip.scene_input == "SEQUENCER"
    }
    for scene in bpy.data.scenes:
        is_on = scene.render.use_sequencer
        for strip in may_show(scene, editor_strips(scene)) if is_on or scene in nested else ():
            is_new = strip.mute or not is_on
            if strip.type == "IMAGE":
                yield Name(strip, "directory", scene, "strip", moved_since_0_2=is_new)
            elif strip.type == "MOVIE":
                yield Name(strip, "filepath", scene, moved_since_0_2=is_new)
