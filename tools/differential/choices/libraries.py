"""Libraries with data that Blender drops if it misses them, and the ways in which a path to a library can need a repair.

The reference is rendered with correct paths. They are spelled differently only in the project that is submitted.
"""

from __future__ import annotations

import os
import struct
import unicodedata
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tools.differential.choices.routes import link_asset, override_hierarchy
from tools.differential.recipes import Slot, choice
from tools.differential.shot import FILE, VOLUME, VOLUME_SPELLINGS, Shot, asset, bpy, move

_SET, _RIG = "sets/Bühne.blend", "rigs/Figür.blend"
_ROUTE = "library droppable"
EDITS = ("pose", "tick", "addition")


Spelling = Callable[[Path, Path], str]
"""It gets a library's real path, and the folder of the file that links it."""
SPELLINGS: dict[str, Spelling] = {}
_RESPELLED = {"library_of_library": (FILE, _SET), "library_of_sound_library": (_SET,)}
"""The files whose links are spelled differently, each before those that it links. For other routes, that is only the shot."""


def respell(names: list[str], folder: str) -> dict[str, object]:
    """Save a project's files again, with the spelling that is among the choices `names`."""
    files = next((_RESPELLED[name] for name in names if name in _RESPELLED), (FILE,))
    for spell in (SPELLINGS[name] for name in names if name in SPELLINGS):
        for file in (Path(folder, name) for name in files):
            bpy.ops.wm.open_mainfile(filepath=str(file), use_scripts=False)
            for library in bpy.data.libraries:
                if (path := Path(os.path.normpath(bpy.path.abspath(library.filepath)))).is_relative_to(
                    folder
                ):
                    library.filepath = spell(path, file.parent)
            bpy.ops.wm.save_as_mainfile(filepath=str(file), relative_remap=False, compress=file.name != FILE)
    return {}


def edit(kind: str, folder: str) -> dict[str, object]:
    """Make one of the `EDITS` in a project whose paths are correct."""
    shot = Shot(Path(folder))
    name = _SET if kind == "addition" or (kind == "pose" and (shot.folder / _RIG).exists()) else FILE
    shot.open(name)
    if kind == "addition":
        _add_cached_cube((shot.folder / name).parent)
    elif kind == "tick":
        _tick(shot, is_ticked=True)
    elif bpy.data.objects.get(("Rig", None)):
        _pose(0.5)
    shot.save(name)
    return {"done": f"in {name}"}


def _add_rig(collection: Any) -> None:
    rig = bpy.data.objects.new("Rig", bpy.data.armatures.new("Rig"))
    collection.objects.link(rig)
    bpy.context.scene.collection.objects.link(rig)  # Edit Mode needs it in the view layer
    bpy.context.view_layer.objects.active = rig
    bpy.ops.object.mode_set(mode="EDIT")
    rig.data.edit_bones.new("Bone").tail = (0, 0, 1)
    bpy.ops.object.mode_set(mode="OBJECT")
    bpy.context.scene.collection.objects.unlink(rig)
    skin = _add_cube("Skin", (2, 0, 0), collection)
    skin.vertex_groups.new(name="Bone").add(range(len(skin.data.vertices)), 1, "REPLACE")
    skin.modifiers.new("Rig", "ARMATURE").object = rig


def _add_cube(name: str, location: tuple[float, float, float], collection: Any) -> Any:
    bpy.ops.mesh.primitive_cube_add(size=0.8, location=location)
    cube = bpy.context.view_layer.objects.active
    cube.name = name
    move(cube, collection)
    return cube


def _add_cached_cube(folder: Path) -> None:
    """Blender resyncs the overrides of the asset whenever it opens a shot that was saved without this object."""
    cube = _add_cube("Addition", (0, -2, 0), asset())
    points = [value for vertex in cube.data.vertices for value in (vertex.co.x, vertex.co.y, vertex.co.z + 2)]
    header = struct.pack("<12siiffi", b"POINTCACHE2", 1, len(cube.data.vertices), 0, 1, 1)
    (folder / "addition.pc2").write_bytes(header + struct.pack(f"<{len(points)}f", *points))
    cache = cube.modifiers.new("Cache", "MESH_CACHE")
    cache.cache_format, cache.filepath = "PC2", "//addition.pc2"


def _add_spare() -> None:
    spare = bpy.data.collections.new("Spare")
    asset().children.link(spare)
    _add_cube("Spare", (-2, -1, 1.5), spare)


def _pose(height: float) -> None:
    """Move the overridden bone, without a keyframe."""
    bpy.context.view_layer.update()
    bpy.data.objects["Rig", None].pose.bones["Bone"].location.y = height


def _tick(shot: Shot, *, is_ticked: bool) -> None:
    for layer in shot.scene.view_layers:
        layer.layer_collection.children["Asset"].children["Spare"].exclude = not is_ticked


def _link_set(shot: Shot) -> None:
    _add_spare()
    collection = link_asset(shot, _SET)
    shot.scene.collection.children.link(collection)
    shot.baked_in = _SET
    _tick(shot, is_ticked=False)


def _link_rig(shot: Shot) -> Any:
    with bpy.data.libraries.load(str(shot.folder / _RIG), link=True, relative=True) as (_, wanted):
        wanted.collections = ["Figure"]
    return wanted.collections[0]


def _nest(shot: Shot) -> None:
    """The set poses a rig from a third file."""
    shot.save()
    shot.start_file(_RIG)
    figure = bpy.data.collections.new("Figure")
    shot.scene.collection.children.link(figure)
    _add_rig(figure)
    shot.save(_RIG)
    shot.open()
    figure = override_hierarchy(shot, _link_rig(shot))
    _pose(1.5)
    shot.scene.collection.children.unlink(figure)
    asset().children.link(figure)
    _link_set(shot)


@choice(Slot.ROUTE, has=_ROUTE)
def unticked_in_library(shot: Shot) -> None:
    _link_set(shot)


@choice(Slot.ROUTE, has=f"{_ROUTE} overridden")
def posed(shot: Shot) -> None:
    _add_rig(asset())
    _add_spare()
    override_hierarchy(shot, link_asset(shot, _SET))
    _pose(1.5)
    _tick(shot, is_ticked=False)
    if not shot.bakes_in_overrides:
        shot.baked_in = _SET


@choice(Slot.ROUTE, has=_ROUTE)
def library_of_library(shot: Shot) -> None:
    _nest(shot)


@choice(Slot.ROUTE, has=_ROUTE)
def library_of_sound_library(shot: Shot) -> None:
    """The shot's own links stay correct."""
    _nest(shot)


@choice(Slot.ROUTE, has=_ROUTE)
def library_linked_twice(shot: Shot) -> None:
    """The shot also links the rig's file itself, and spells its path differently from the set."""
    _nest(shot)
    shot.scene.collection.children.link(_link_rig(shot))


@choice(Slot.PATHS)
def correct_paths(_: Shot) -> None:
    pass


def _spelling(*, has: str = "") -> Callable[[Spelling], None]:
    """Register a choice that changes nothing until `respell` is called."""

    def register(spell: Spelling) -> None:
        def step(_: Shot) -> None:
            pass

        step.__name__ = spell.__name__
        SPELLINGS[spell.__name__] = spell
        choice(Slot.PATHS, has=has, needs="droppable")(step)

    return register


def _on_volume(path: Path, system: str) -> str:
    below = path.parts[path.parts.index(VOLUME) + 1 :]
    text = "/".join((VOLUME_SPELLINGS[system], *below))
    return text if system == "mac" else text.replace("/", "\\")


@_spelling()
def absolute_path(path: Path, _: Path) -> str:
    return str(path)


@_spelling(has=VOLUME)
def windows_drive(path: Path, _: Path) -> str:
    return _on_volume(path, "drive")


@_spelling(has=VOLUME)
def windows_share(path: Path, _: Path) -> str:
    return _on_volume(path, "share")


@_spelling(has=VOLUME)
def mac_volume(path: Path, _: Path) -> str:
    return _on_volume(path, "mac")


@_spelling()
def unknown_drive(path: Path, _: Path) -> str:
    return "C:" + str(path).replace("/", "\\")


@_spelling()
def other_case(path: Path, folder: Path) -> str:
    return "//" + os.path.relpath(path, folder).upper().replace("/", "\\")


@_spelling()
def decomposed_name(path: Path, folder: Path) -> str:
    return "//" + unicodedata.normalize("NFD", os.path.relpath(path, folder))


@_spelling()
def without_slashes(path: Path, folder: Path) -> str:
    """Such a path starts at the shot's folder, also in a library."""
    return os.path.relpath(path, folder.parent if folder.name == Path(_SET).parent.name else folder)


@_spelling()
def above_the_root(path: Path, folder: Path) -> str:
    return "//" + "../" * (len(folder.parts) + 2) + str(path).lstrip("/")
