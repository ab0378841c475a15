"""Runs in Blender: builds a recipe's project, its reference and its control.

Its arguments are the numbers of two pipes. Each line of JSON in the first names a function here, whose result goes to the second.
"""

from __future__ import annotations

import json
import os
import shutil
import sys
import tempfile
import traceback
from collections.abc import Iterator
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path
from pkgutil import resolve_name

import bpy

from tools.differential import baking, on_card
from tools.differential.choices.addons import disable_addons
from tools.differential.choices.libraries import respell
from tools.differential.recipes import Recipe, Slot, names_of, parse
from tools.differential.shot import GONE, Shot, set_format


def try_fluids() -> dict[str, bool]:
    """The module from PyPI claims to have fluids, but crashes on them."""
    with tempfile.TemporaryDirectory() as folder:
        build(parse(["smoke", "baked_on_disk"]), Path(folder, "project"))
        return {"baked": any(Path(folder).rglob("*.vdb"))}


def _abilities() -> Iterator[str]:
    if bpy.app.build_options.alembic:
        yield "alembic_support"
    if find_spec("openvdb"):
        yield "openvdb"
    if bpy.app.version >= (4, 2):
        yield "extensions"
    if bpy.app.version >= (4, 3):
        yield "zones"
    if bpy.app.version >= (4, 4):
        yield "sample_ranges"
    if bpy.app.version >= (5, 0):
        yield "compositor_groups"
    if on_card.has_card() and bpy.app.version >= (4, 3):
        yield "no_textures"
    if bpy.app.ocio.version >= (2, 3):
        yield "built_in_configurations"


def describe() -> dict[str, object]:
    return {"version": ".".join(map(str, bpy.app.version)), "abilities": list(_abilities())}


def build(recipe: Recipe, folder: Path, *, is_control: bool = False) -> Shot:
    folder.mkdir(parents=True)
    disable_addons()
    shot = Shot(folder)
    shot.start_file()
    shot.scene.collection.children.link(bpy.data.collections.new("Asset"))
    for choice in recipe:
        if choice.slot is Slot.CACHE:
            if on_card.has_card():
                on_card.move_to_card(names_of(recipe))
            shot.save()
            if is_control:
                break
        choice.apply(shot)
        if choice.slot is Slot.ROUTE:
            for change in shot.after_route:
                change()
        if choice.slot is Slot.WHAT and is_control:
            shot.remove_feature()
    return shot


def render(shot: Shot, output: Path, *, bake: bool) -> None:
    """Do what the request asks for with Blender alone. This deletes the project."""
    for name, override in shot.batch.items():
        output.mkdir(exist_ok=True)
        untouched = shutil.copytree(shot.folder, output.with_name("untouched"))
        render(replace(shot, batch={}, overrides=[*shot.overrides, override]), output / name, bake=bake)
        Path(untouched).rename(shot.folder)
    if shot.batch:
        shutil.rmtree(shot.folder)
        return
    if shot.keeps_passes:
        _render_with_passes(shot, output, bake=bake)
        return
    shot.open()
    for override in shot.overrides:
        override()
    if bake:
        shot.save()
        with baking.editing(shot) as scene:
            scene.frame_end = max(scene.frame_end, shot.frames[-1])
            baking.bake(scene, on_disk=True)
        shot.open()
    scene = shot.scene
    scene.frame_end, scene.frame_start, scene.frame_step = shot.frames[-1], shot.frames[0], shot.frames.step
    if on_card.has_card():
        on_card.select_card()
    bpy.ops.render.render(animation=True, scene=scene.name)
    (shot.folder / "render").rename(output)
    if (passes := shot.folder / "passes").exists():  # the farm keeps such folders beside the frames
        passes.rename(output / passes.name)
    shutil.rmtree(shot.folder)


def _render_with_passes(shot: Shot, output: Path, *, bake: bool) -> None:
    """Blender alone needs a second render for the passes, with multilayer EXR as the scene's format."""

    def write_layers() -> None:
        settings = shot.scene.render.image_settings
        set_format(settings, "OPEN_EXR_MULTILAYER")
        settings.color_depth, settings.exr_codec, settings.views_format = "32", "ZIP", "MULTIVIEW"

    plain, layers = replace(shot, keeps_passes=False), output.with_name("layers")
    untouched = shutil.copytree(shot.folder, output.with_name("for-layers"))
    render(plain, output, bake=bake)
    Path(untouched).rename(shot.folder)
    render(replace(plain, overrides=[*shot.overrides, write_layers]), layers, bake=bake)
    for frame in shot.frames:
        (layers / f"shot.{frame:04}.exr").rename(output / f"shot.{frame:04}.passes.exr")
    shutil.rmtree(layers)


def make(names: list[str], project: str, folder: str) -> dict[str, object]:
    recipe, work = parse(names), Path(folder)
    shot = build(recipe, Path(project))
    shot.folder = Path(shutil.copytree(project, work / "copy"))
    render(shot, work / "reference", bake="simulation" in recipe[0].traits)
    if Path(project, GONE).exists():
        shot.folder = Path(shutil.copytree(project, work / "copy", ignore=shutil.ignore_patterns(GONE)))
        render(shot, work / "lacking", bake="simulation" in recipe[0].traits)
    render(build(recipe, work / "without", is_control=True), work / "control", bake=False)
    respell(names, project)
    return {"arguments": shot.arguments, "is_exact": shot.is_exact, "output": shot.output}


def serve() -> None:
    sys.setswitchinterval(1)  # Blender can abort if Python switches threads within its fluid scripts
    if hasattr(bpy.utils, "expose_bundled_modules"):
        bpy.utils.expose_bundled_modules()
    with open(int(sys.argv[-2])) as requests, open(int(sys.argv[-1]), "w", buffering=1) as answers:
        for line in requests:
            function, arguments = json.loads(line)
            try:
                answer = (resolve_name(function) if ":" in function else globals()[function])(**arguments)
            except Exception:  # noqa: BLE001 - the caller reports it, and continues with the next recipe
                answer = {"error": traceback.format_exc()}
            print(json.dumps(answer), file=answers)
    os._exit(0)  # the module bpy can crash while Python shuts down
