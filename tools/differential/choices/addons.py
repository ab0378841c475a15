"""Add-ons that change the picture while it is rendered. Each is written into the project, and passed with `--addon`."""

from __future__ import annotations

import importlib
import shutil
import sys
from pathlib import Path
from zipfile import ZipFile

from tools.differential.choices import animation  # noqa: F401 - it registers the slot's default first
from tools.differential.recipes import Slot, choice
from tools.differential.shot import Shot, add, subject

_MODULES = ("sway", "wobble")

_SWAY = """
import bpy

bl_info = {"name": "Sway", "version": (1, 0), "blender": (3, 0, 0)}

@bpy.app.handlers.persistent
def sway(scene, *_):
    for thing in bpy.data.objects:
        if thing.sway:
            thing.location.x = thing.sway * (scene.frame_current % 3 + 1)

def register():
    bpy.types.Object.sway = bpy.props.FloatProperty()
    bpy.app.handlers.frame_change_pre.append(sway)

def unregister():
    bpy.app.handlers.frame_change_pre.remove(sway)
    del bpy.types.Object.sway
"""

_WOBBLE = """
import bpy
from wobble_curves import wobble

@bpy.app.handlers.persistent
def define(*_):
    bpy.app.driver_namespace["wobble"] = wobble

def register():
    define()
    bpy.app.handlers.load_post.append(define)

def unregister():
    bpy.app.handlers.load_post.remove(define)
"""


def write_extension(folder: Path, source: str, wheels: dict[str, str], more: str = "") -> Path:
    """`wheels` has the source of each wheel's only module, by the wheel's name. `more` is added to the manifest."""
    (folder / "wheels").mkdir(parents=True)
    (folder / "__init__.py").write_text(source, "utf-8")
    for name, module in wheels.items():
        package, version, *_ = name.split("-")
        with ZipFile(folder / "wheels" / f"{name}.whl", "w") as wheel:
            wheel.writestr(f"{package}/__init__.py", module)
            wheel.writestr(f"{package}-{version}.dist-info/RECORD", f"{package}/__init__.py,,\n")
    (folder / "blender_manifest.toml").write_text(
        f'schema_version = "1.0.0"\nid = "{folder.name}"\nversion = "1.2.0"\nname = "Test"\ntagline = "Test"\n'
        'maintainer = "Test"\ntype = "add-on"\nblender_version_min = "4.2.0"\nlicense = ["SPDX:GPL-3.0-or-later"]\n'
        f"wheels = {[f'./wheels/{name}.whl' for name in wheels]}\n{more}",
        "utf-8",
    )
    return folder


def disable_addons() -> None:
    """One Blender builds many scenes."""
    for name in _MODULES:
        if module := sys.modules.pop(name, None):
            module.unregister()


def _use(shot: Shot, name: str, given: Path | str, *wheels: Path) -> None:
    before = list(sys.path)
    sys.path += map(str, (shot.folder, *wheels))
    importlib.invalidate_caches()
    importlib.import_module(name).register()
    sys.path[:] = before
    shot.arguments += ("--addon", str(given), "--allow-scripts")


@choice(Slot.WHAT, has="settled geometry moves code")
def addon_handler(shot: Shot) -> None:
    (shot.folder / "sway.py").write_text(_SWAY, "utf-8")
    _use(shot, "sway", shot.folder / "sway.py")
    add().sway = 0.5
    shot.remove_feature = lambda: setattr(subject(), "sway", 0)


@choice(Slot.WHAT, has="settled geometry moves code", needs="extensions")
def extension_driver(shot: Shot) -> None:
    curves = {"wobble_curves-1.0-py3-none-any": "def wobble(frame): return frame % 3 / 2 + 0.5"}
    folder = write_extension(shot.folder / "wobble", _WOBBLE, curves)
    _use(shot, "wobble", shutil.make_archive(str(folder), "zip", folder), *folder.glob("wheels/*"))
    add().driver_add("location", 0).driver.expression = "wobble(frame)"
    shot.remove_feature = lambda: subject().driver_remove("location", 0)
