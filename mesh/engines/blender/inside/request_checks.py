"""Detects options that Blender would accept but that give an unexpected image.

Each `against_` function returns a message for the user, or an empty string if there is no problem.
"""

from __future__ import annotations

import shlex
from subprocess import list2cmdline
from typing import Any

from .sequencer import is_sequence
from .settle import layer_nodes, percent_for, size_at
from .volumes import WINDOWS


def against_size(scene: Any, size: tuple[int, int] | None) -> str:
    """Check a resolution against the saved scene. Sequencer strips keep their pixel size, so at another
    resolution they are cropped or get a border."""
    if not size or not is_sequence(scene):
        return ""
    percent = percent_for(scene, size)
    if size_at(scene, percent) == tuple(size):
        return ""
    whole, *near = ("{}x{}".format(*size_at(scene, one)) for one in (100, percent - 1, percent) if one)
    return (
        f"Its strips would not fit {size[0]}x{size[1]}, because Blender scales them only by whole "
        f"percentages of {whole}. Use --resolution {' or '.join(near)}."
    )


def against_layers(scene: Any, *, is_alone: bool) -> str:
    """Check the selected view layers against the compositor. A multilayer EXR always contains the rendered
    layers. If a layer `is_alone`, as in a batch, no other can be added to its job."""
    read = _layers_read(scene)
    if not read or any(read.values()) or scene.render.image_settings.file_format == "OPEN_EXR_MULTILAYER":
        return ""
    chosen = " and ".join(repr(layer.name) for layer in scene.view_layers if layer.use)
    if is_alone:
        return (
            f"Its compositor combines other view layers, so the frames of {chosen} would be empty. "
            "Leave that layer out, or use --file-format exr-layers to get the layers themselves."
        )
    words = [word for name in read for word in ("--view-layer", name)]
    flags = list2cmdline(words) if WINDOWS else shlex.join(words)  # this process cannot know the user's shell
    return (
        f"Its compositor reads none of the requested view layers, so the frames would be empty. "
        f"Add {flags}, or use --file-format exr-layers to get the layers themselves."
    )


def empty_layers(scene: Any) -> list[str]:
    """Return the view layers that the compositor reads but that are not rendered."""
    return [name for name, is_rendered in _layers_read(scene).items() if not is_rendered]


def _layers_read(scene: Any) -> dict[str, bool]:
    """Return the scene's own view layers that the compositor reads, and whether each is rendered."""
    read = () if is_sequence(scene) else {node.layer for node in layer_nodes(scene)}
    return {layer.name: layer.use for layer in scene.view_layers if layer.name in read}
