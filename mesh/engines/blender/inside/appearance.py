"""Applies the passes and colour management that the user requested, using names that are easy to type."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any

import bpy

from .overrides import override

_OF_BOTH = (
    *("depth", "mist", "normal", "emission", "environment", "ambient-occlusion"),
    *("diffuse-direct", "diffuse-color", "glossy-direct", "glossy-color"),
    *("cryptomatte-object", "cryptomatte-material", "cryptomatte-asset"),
)
_OF_CYCLES = (
    *("position", "vector", "uv", "object-index", "material-index", "diffuse-indirect", "glossy-indirect"),
    *("transmission-direct", "transmission-indirect", "transmission-color"),
    *("volume-direct", "volume-indirect", "shadow-catcher", "denoising-data"),
)
_SHORT = {"z": "depth", "ao": "ambient-occlusion"}
_SWITCHES = {"depth": "use_pass_z", "emission": "use_pass_emit", "denoising-data": "denoising_store_passes"}
"""The view layer properties whose names do not follow from the name of their pass."""


def add_passes(scene: Any, names: Sequence[str]) -> None:
    """Enable the passes in every view layer. Raises RuntimeError for a pass that the scene's renderer
    lacks."""
    for said in names:
        name = _meant(
            _SHORT.get(said.lower(), said), _passes_of(scene.render.engine), "pass of this renderer"
        )
        switch = _SWITCHES.get(name, f"use_pass_{name.replace('-', '_')}")
        for layer in scene.view_layers:
            override(layer if hasattr(layer, switch) else layer.cycles, switch, True)


def _passes_of(renderer: str) -> tuple[str, ...]:
    """Return the passes that a renderer supports. A view layer has switches for all passes, and a renderer
    silently omits the unsupported ones."""
    if renderer == "CYCLES":
        return (*_OF_BOTH, *_OF_CYCLES)
    if "EEVEE" in renderer:
        return (*_OF_BOTH, "shadow", *(("position", "vector") if bpy.app.version >= (4, 2) else ()))
    return ("depth",)


def set_colors(scene: Any, view: str, look: str, exposure: float | None) -> None:
    """Set the view transform, look and exposure. Raises RuntimeError for a name that the OpenColorIO
    configuration lacks."""
    settings = color_owner(scene).view_settings
    if view:  # set it first, because each view has its own looks
        override(settings, "view_transform", _meant(view, enum_values(settings, "view_transform"), "view"))
    if look:
        override(
            settings,
            "look",
            _meant(look, enum_values(settings, "look"), f"look of {settings.view_transform}"),
        )
    if exposure is not None:
        override(settings, "exposure", exposure)


def set_display(scene: Any, display: str) -> None:
    """Encode the frames for another display that has the same view."""
    override(color_owner(scene).display_settings, "display_device", display)


def color_owner(scene: Any) -> Any:
    """Return the scene, or its output if that overrides the colour management."""
    output = scene.render.image_settings
    return output if getattr(output, "color_management", "") == "OVERRIDE" else scene


def enum_values(settings: Any, field: str) -> list[str]:
    """Return the valid values of a colour setting. Blender lists them only in the error for an invalid
    value."""
    try:
        setattr(settings, field, "?")
    except TypeError as error:
        return re.findall(r"'(.*?)'[,)]", str(error))
    return []


def _meant(said: str, names: Sequence[str], what: str) -> str:
    """Return the entry of `names` that the user's text refers to: `high-contrast` matches `AgX - High
    Contrast`. Raises RuntimeError."""
    for name in names:
        if _plain(said) in (_plain(name), _plain(name.rpartition(" - ")[2])):
            return name
    raise RuntimeError(f"{said!r} is not a valid {what}. Choose one of {', '.join(names)}.")


def _plain(name: str) -> str:
    return re.sub(r"[-_ ]", "", name.lower())
