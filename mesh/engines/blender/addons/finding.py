"""Finds an installed add-on by its name. Blender's preferences are not read, because loading them would run add-ons."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from pathlib import Path

import platformdirs

from mesh.engines.blender.addons.reading import is_addon
from mesh.engines.blender.program import Program
from mesh.engines.blender.versions import numbers
from mesh.system.staging import staging_folder

_IN_RESOURCES = ("extensions/*", "scripts/addons")
SEARCH_VARIABLES = {
    "BLENDER_USER_EXTENSIONS": ("*",),
    "BLENDER_USER_SCRIPTS": ("addons",),
    "BLENDER_USER_RESOURCES": _IN_RESOURCES,
    "BLENDER_SYSTEM_EXTENSIONS": ("*",),
    "BLENDER_SYSTEM_SCRIPTS": ("addons",),
}
"""Each with the folders below it that hold add-ons."""


def installed(
    name: str, program: str, saved_by: tuple[int, ...], environment: Mapping[str, str]
) -> Iterator[Path]:
    """Yield the add-ons of this name, starting with the one that the author of a file most likely used."""
    *prefix, module = name.split(".", 2) if name.startswith("bl_ext.") else (name,)
    for folder in _folders(program, saved_by[:2], environment):
        if not prefix or folder.name == prefix[-1]:
            yield from filter(is_addon, (folder / module, folder / f"{module}.py"))


def _folders(program: str, series: tuple[int, ...], environment: Mapping[str, str]) -> Iterator[Path]:
    for variable, patterns in SEARCH_VARIABLES.items():
        for root in filter(None, environment.get(variable, "").split(os.pathsep)):
            yield from _below(Path(root), patterns)
    yield from _below(Path(program).resolve().parent / "portable", _IN_RESOURCES)
    roots = (
        *(
            platformdirs.user_config_path(name, "Blender Foundation", roaming=True)
            for name in ("blender", "Blender")
        ),
        Path.home() / ".var/app/org.blender.Blender/config/blender",  # Flatpak
    )
    profiles = [one for root in roots for one in root.glob("[0-9]*.[0-9]*")]
    for profile in profiles:
        if numbers(profile.name) == series:
            yield from _below(profile, _IN_RESOURCES)
    with staging_folder(prefix="mesh-blender-") as work, Program(program, "addons", work) as blender:
        bundled = blender.ask("bundled_folders")
    yield from map(Path, bundled)
    for profile in sorted(profiles, key=lambda one: numbers(one.name), reverse=True):
        yield from _below(profile, _IN_RESOURCES)


def _below(root: Path, patterns: tuple[str, ...]) -> Iterator[Path]:
    for pattern in patterns:
        yield from sorted(root.absolute().glob(pattern))
