"""Style modules of Freestyle. They are Python, and some Blenders run them even where scripts are off."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import bpy


def style_modules(scene: Any) -> Iterator[str]:
    """The names of those that draw its lines."""
    for layer in scene.view_layers if scene.render.use_freestyle else ():
        settings = layer.freestyle_settings
        if layer.use and layer.use_freestyle and settings.mode == "SCRIPT":
            yield from (module.script.name for module in settings.modules if module.use and module.script)


def remove_style_modules() -> None:
    """Of every scene, in use or not: keys and drivers could switch on what is only switched off."""
    for scene in bpy.data.scenes:
        for layer in scene.view_layers:
            modules = layer.freestyle_settings.modules
            for module in list(modules):
                modules.remove(module)
