"""Which files the open .blend reads, and has it find them on another machine.

There they lie as they did at home, seen from each other, so that `//textures/wood.png` holds everywhere, within libraries too.
Absolute paths alone have to be changed: see `move`.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import bpy

from .usd import ENDINGS, with_parts

_CACHED = (".bphys", ".vdb", ".uni", ".gz", ".json", ".blob", ".exr")
"""The endings of what Blender writes into folders of caches: of others there nothing is taken."""


@dataclass(frozen=True)
class Name:
    """A property that names a file, or several by one name."""

    holder: Any
    field: str
    owner: Any = None
    """The data-block that it belongs to: `//` begins where its library lies."""
    kind: str = "file"
    """Or `sequence`, `tiles`, `strip` of pictures, or a `folder` of caches."""
    baked: bool = False
    """It is a folder in which there must be something."""

    @property
    def path(self) -> str:
        """Absolute, as Blender reads it on this system."""
        said = _slashes(getattr(self.holder, self.field))
        library = getattr(self.owner, "library", None)
        start = os.path.dirname(_absolute(library.filepath) if library else bpy.data.filepath)
        return os.path.normpath(os.path.join(start, said.removeprefix("//")))


def files() -> list[str]:
    """All of them, there or not, by their absolute paths."""
    found: dict[str, None] = {}
    for name in _names():
        found.update(dict.fromkeys(_files_of(name)))
    for owner, cache in point_caches():
        if cache.use_disk_cache and not cache.use_external:
            blend = _absolute(owner.library.filepath) if owner.library else bpy.data.filepath
            found.update(dict.fromkeys(_cached_in(_cache_folder(blend), baked=cache.is_baked)))
    return list(found)


def has_absolute() -> bool:
    """Whether a path in it holds on one machine alone."""
    return any(not getattr(name.holder, name.field).startswith("//") for name in _names())


def move(home: str, here: str) -> bool:
    """Have the file find below `here` what it names below `home`, an absolute path of the machine it comes from. Whether some
    folder of caches has moved: Blender has looked for them by now, and does not look again before the file is opened anew."""
    while any(_move(Name(library, "filepath"), home, here) for library in bpy.data.libraries):
        pass  # a library that is there now may name others
    moved = [name for name in _names() if _move(name, home, here)]
    return any(name.kind == "folder" for name in moved)


def _move(name: Name, home: str, here: str) -> bool:
    """Whether it had to."""
    if _slashes(getattr(name.holder, name.field)).startswith("//"):
        return False
    path = name.path
    if os.path.commonpath((path, home)) != home or os.path.commonpath((path, here)) == here:
        return False
    setattr(name.holder, name.field, os.path.join(here, os.path.relpath(path, home)))
    if isinstance(name.holder, bpy.types.Library) and os.path.exists(name.holder.filepath):
        name.holder.reload()
    return True


def save_again(folder: str) -> str:
    """The file as it is now, as another one that finds the same files; its path."""
    for name in _names():
        setattr(name.holder, name.field, name.path)
    copy = os.path.join(folder, os.path.basename(bpy.data.filepath))
    os.symlink(_cache_folder(bpy.data.filepath), _cache_folder(copy))
    bpy.ops.wm.save_as_mainfile(filepath=copy, copy=True, relative_remap=False)
    return copy


def copy_written(folder: str) -> bool:
    """Some files are written to where they are only to be read, which nobody may do here: Cycles puts what it compiles of a
    shader beside it, and baked nodes are opened as if they were to be changed. Those get copies in `folder`. Whether the
    file has to be opened anew for that, as after `move`."""
    baked = False
    for number, name in enumerate(_names()):
        copy = os.path.join(folder, f"{number}-{os.path.basename(name.path)}")
        if getattr(name.holder, "type", "") == "SCRIPT" and os.path.isfile(name.path):
            shutil.copyfile(name.path, copy)
        elif hasattr(name.holder, "bake_target") and os.path.isdir(name.path):
            shutil.copytree(name.path, copy, copy_function=_copy_baked)
            baked = True
        else:
            continue
        setattr(name.holder, name.field, copy)
    return baked


def _copy_baked(source: str, target: str) -> None:
    """Only its tables: the large files are not opened so."""
    (shutil.copyfile if source.endswith(".json") else os.symlink)(source, target)


def refresh_pictures() -> None:
    """Have films and sequences go on with the frames, as they do where a scene is opened for each."""
    for _, tree in node_trees():
        for node in tree.nodes:
            user = getattr(node, "image_user", None) or (node if hasattr(node, "use_auto_refresh") else None)
            if user:
                user.use_auto_refresh = True
    for texture in bpy.data.textures:
        if texture.type == "IMAGE":
            texture.image_user.use_auto_refresh = True


# --- where files are named ------------------------------------------------------------------------------------


def _names() -> Iterator[Name]:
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
    for scene in data.scenes:
        yield from _in_strips(scene)
    for owner, cache in point_caches():
        if cache.use_external and cache.filepath:
            yield Name(cache, "filepath", owner, "folder", baked=True)


_IMAGES = {"FILE": "file", "MOVIE": "file", "SEQUENCE": "sequence", "TILED": "tiles"}


def node_trees() -> Iterator[tuple[Any, Any]]:
    """All node trees, each with the data-block that it belongs to."""
    data = bpy.data
    yield from ((group, group) for group in data.node_groups)
    for owner in (*data.materials, *data.lights, *data.worlds, *data.scenes, *data.linestyles):
        if getattr(owner, "node_tree", None):
            yield owner, owner.node_tree


def _in_nodes(owner: Any, tree: Any) -> Iterator[Name]:
    for node in tree.nodes:
        if node.type in ("TEX_IES", "SCRIPT") and node.mode == "EXTERNAL" and node.filepath:
            yield Name(node, "filepath", owner)
        elif node.bl_idname.startswith("GeometryNodeImport"):
            for socket in node.inputs:
                if socket.identifier == "Path" and not socket.is_linked and socket.default_value:
                    yield Name(socket, "default_value", owner)


def _in_modifier(owner: Any, modifier: Any) -> Iterator[Name]:
    if modifier.type == "MESH_CACHE" and modifier.filepath:
        yield Name(modifier, "filepath", owner)
    elif modifier.type == "OCEAN" and modifier.is_cached:
        yield Name(modifier, "filepath", owner, "folder", baked=True)
    elif modifier.type == "FLUID" and modifier.fluid_type == "DOMAIN":
        domain = modifier.domain_settings
        yield Name(domain, "cache_directory", owner, "folder", baked=domain.has_cache_baked_data)
    elif modifier.type == "NODES":
        for holder, field in (
            (modifier, "bake_directory"),
            *((bake, "directory") for bake in getattr(modifier, "bakes", ())),
        ):
            if getattr(holder, field, ""):
                yield Name(holder, field, owner, "folder")


def _in_strips(scene: Any) -> Iterator[Name]:
    for strip in strips(scene):
        if strip.type == "IMAGE":
            yield Name(strip, "directory", scene, "strip")
        elif strip.type == "MOVIE":
            yield Name(strip, "filepath", scene)


def strips(scene: Any) -> list[Any]:
    """Those that are pictures in the scene's own, also within others."""
    return [strip for strip in all_strips(scene) if not strip.mute]


def all_strips(scene: Any) -> list[Any]:
    """And those that are muted. Their name has changed with 4.4."""
    editor = scene.sequence_editor
    if not editor or not scene.render.use_sequencer:
        return []
    return list(editor.strips_all if hasattr(editor, "strips_all") else editor.sequences_all)


def seen_modifiers() -> Iterator[tuple[Any, Any]]:
    """Those that may show in a picture, each with its object."""
    for thing in bpy.data.objects:
        if thing.users and not (thing.hide_render and thing.animation_data is None):
            yield from ((thing, modifier) for modifier in thing.modifiers if modifier.show_render)


def point_caches() -> Iterator[tuple[Any, Any]]:
    """Those of cloth, soft bodies, particles, dynamic paint and rigid bodies that may be seen, each with its data-block."""
    for thing, modifier in seen_modifiers():
        yield from ((thing, cache) for cache in _caches_of(modifier))
    for scene in bpy.data.scenes:
        world = scene.rigidbody_world
        if world and world.enabled and world.point_cache:
            yield scene, world.point_cache


def _caches_of(modifier: Any) -> Iterator[Any]:
    if modifier.type in ("CLOTH", "SOFT_BODY"):
        yield modifier.point_cache
    elif modifier.type == "DYNAMIC_PAINT" and modifier.canvas_settings:
        yield from (surface.point_cache for surface in modifier.canvas_settings.canvas_surfaces)
    elif modifier.type == "PARTICLE_SYSTEM":
        system = modifier.particle_system
        if system.settings.type == "EMITTER" or system.use_hair_dynamics:
            yield system.point_cache


# --- the files behind a name ----------------------------------------------------------------------------------


def _files_of(name: Name) -> list[str]:
    path = name.path
    if name.kind == "sequence":
        return _numbered(path) or [path]
    if name.kind == "tiles":
        return [_tile(path, tile.number) for tile in name.holder.tiles]
    if name.kind == "strip":
        return [os.path.join(path, picture.filename) for picture in name.holder.elements]
    if name.kind == "folder":
        return _cached_in(path, baked=name.baked)
    return with_parts(path) if path.lower().endswith(ENDINGS) else [path]


def _numbered(path: str) -> list[str]:
    """All that are called like `path` but for the last number in it."""
    folder, file = os.path.split(path)
    parts = re.fullmatch(r"(.*?)\d+(\D*)", file)
    if not parts or not os.path.isdir(folder):
        return []
    alike = re.compile(rf"{re.escape(parts[1])}\d+{re.escape(parts[2])}")
    return [os.path.join(folder, one) for one in sorted(os.listdir(folder)) if alike.fullmatch(one)]


def _tile(path: str, number: int) -> str:
    down, right = divmod(number - 1001, 10)
    return path.replace("<UDIM>", str(number)).replace("<UVTILE>", f"u{right + 1}_v{down + 1}")


def _cache_folder(blend: str) -> str:
    """The one that Blender calls after a file, for point caches that are kept on the disk."""
    folder, file = os.path.split(blend)
    return os.path.join(folder, f"blendcache_{os.path.splitext(file)[0]}")


def _cached_in(folder: str, *, baked: bool) -> list[str]:
    """Where nothing is left of what was `baked`, the folder itself is what is missing."""
    found = [
        os.path.join(place, file)
        for place, _, there in os.walk(folder)
        for file in sorted(there)
        if file.endswith(_CACHED)
    ]
    return [folder] if baked and not found else found


def _absolute(path: str) -> str:
    """Of a library: `//` begins where the open file lies."""
    said = _slashes(path)
    start = os.path.dirname(bpy.data.filepath)
    return os.path.normpath(os.path.join(start, said.removeprefix("//")))


def _slashes(path: str) -> str:
    """As Blender reads on this system what was written on Windows."""
    return re.sub(r"^[A-Za-z]:(?=/)", "", path.replace("\\", "/"))
