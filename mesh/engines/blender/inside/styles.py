"""Finds and removes Freestyle style modules. They are Python scripts, which some Blender versions run even
when scripts are disabled."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import bpy


def style_modules(scene: Any) -> Iterator[str]:
    """Yield the names of the style modules that draw the scene's lines."""
    for layer in scene.view_layers if scene.render.use_freestyle else ():
        settings = layer.freestyle_settings
        if layer.use and layer.use_freestyle and settings.mode == "SCRIPT":
            yield from (module.script.name for module in settings.modules if module.use and module.script)


def remove_style_modules() -> None:
    """Remove the Freestyle style modules of every scene, used or not. Disabling them is not enough,
    because keyframes and drivers could enable them again."""
    for scene in bpy.data.scenes:
        for layer in scene.view_layers:
            modules = layer.freestyle_settings.modules
            for module in list(modules):
                modules.remove(module)
