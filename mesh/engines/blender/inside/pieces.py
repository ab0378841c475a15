"""Renders pieces of a frame with Cycles, so that they can be assembled into a bit-identical copy of a
whole-frame render.

Blender evaluates the scene, and Cycles builds its acceleration structures, once for each `render()`. So the
frame is kept open: all pieces are rendered within one call, which lasts until a different request arrives.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from typing import Any

import bpy

from .compositor_inputs import reads_render
from .datablocks import grease_pencils
from .identity import active_cameras
from .open_render import CYCLES, NOT_RUN, run_in_render, temporarily, trace, write_passes
from .outputs import compositing_nodes, shown_in
from .overrides import is_animated
from .piece_versions import CUTS_BEFORE, CUTS_SINCE
from .rpc import answer, follow, tell
from .sequencer import against_sequence, shot_of
from .settle import render_scene, size_of

PIXEL = (0, 0, 1, 1)
"""The smallest area: left, bottom, right and top, in pixels from the lower left corner."""
_TILE_STEP, _LARGEST_TILE = 128, 8192
"""Cycles splits a frame that is larger than one tile. It rounds a tile size above `_TILE_STEP` up to a
multiple of that, and limits it to `_LARGEST_TILE`."""
_SAMPLING = (
    "use_adaptive_sampling",
    "use_guiding",
    "time_limit",
    "shading_system",
    "use_sample_subset",
    "use_auto_tile",
    "tile_size",
)


def kept_whole_by(scene: Any) -> list[str]:
    """Return the reasons, worded for users, why the scene's frames cannot be split: the pieces would not
    add up to exactly Blender's whole-frame render."""
    return [what for what, is_so in against_sequence(scene).items() if is_so] or _against_shot(shot_of(scene))


def _against_shot(scene: Any) -> list[str]:
    render, cycles = scene.render, scene.cycles
    if render.engine != "CYCLES":
        return ["a renderer other than Cycles"]
    if not CUTS_SINCE <= bpy.app.version < CUTS_BEFORE:
        since, before = ("{}.{}".format(*version) for version in (CUTS_SINCE, CUTS_BEFORE))
        return [f"Blender {bpy.app.version_string} (splitting needs at least {since}, and below {before})"]
    layers = [layer for layer in scene.view_layers if layer.use]
    has = {
        "no view layer": not layers,
        "several view layers": len(layers) > 1,
        "a second scene": scenes_of(scene) != [scene],
        "a render region": render.use_border,
        "stereo": render.use_multiview,
        "Freestyle": render.use_freestyle,
        "OSL": cycles.shading_system,
        "a time limit": cycles.time_limit,
        "a subset of samples": getattr(cycles, "use_sample_subset", False),
        "path guiding": getattr(cycles, "use_guiding", False),  # it learns from the whole frame
        "grease pencil": grease_pencils(scene),
        **dict.fromkeys(animated_layout(scene), True),
        **dict.fromkeys(_animated(cycles, _SAMPLING), True),
        **(_against_denoising(scene, layers[0]) if layers and denoises(scene) else {}),
    }
    return [what for what, is_so in has.items() if is_so]


def animated_layout(scene: Any) -> list[str]:
    """Name the animated settings that decide which passes a frame has, and how it is finished. Jobs read those only once."""
    found = _animated(scene.render, ("use_border", "use_multiview", "use_freestyle"))
    found += _animated(scene.cycles, (name for name in dir(scene.cycles) if "denois" in name))
    for layer in scene.view_layers:
        found += _animated(layer, ("use",))
        for holder in (layer, layer.cycles) if layer.use else ():
            found += _animated(holder, (name for name in dir(holder) if "denois" in name or "pass_" in name))
    return found + [what for thing in bpy.data.objects for what in _animated(thing, ("is_shadow_catcher",))]


def _animated(holder: Any, names: Iterable[str]) -> list[str]:
    settings = holder.bl_rna.properties
    return [
        f"the animated setting {settings[name].name!r}"
        for name in names
        if is_animated(holder, name) and name in settings
    ]


def scenes_of(scene: Any) -> list[Any]:
    """Return the scene, and the scenes whose images it uses through strips or the compositor."""
    shown = shown_in(scene)
    read = (node.scene for other in shown for node in compositing_nodes(other) if reads_render(node))
    return list(dict.fromkeys([*shown, *filter(None, read)]))


def denoises(scene: Any) -> bool:
    """Whether Cycles denoises the frame, before the compositor gets it."""
    return scene.cycles.use_denoising and all(
        layer.cycles.use_denoising for layer in scene.view_layers if layer.use
    )


def _against_denoising(scene: Any, layer: Any) -> dict[str, bool]:
    """Return the possible reasons why the denoiser's input cannot be reproduced exactly from pieces, and
    whether each applies.

    If Cycles counts each pixel's samples, the denoiser receives means. Otherwise it receives sums, which can
    be recovered exactly only if the sample count is a power of two.
    """
    cycles, samples = scene.cycles, layer.samples or scene.cycles.samples
    varies = is_animated(cycles, "samples") or is_animated(layer, "samples")
    exact = (
        cycles.use_adaptive_sampling or tile_of(scene) > 0 or (samples & (samples - 1) == 0 and not varies)
    )
    catches = any(thing.is_shadow_catcher and thing.type != "LIGHT" for thing in bpy.data.objects)
    return {
        "a denoiser other than OpenImageDenoise": cycles.denoiser != "OPENIMAGEDENOISE",
        "denoising at a film exposure other than 1": cycles.film_exposure != 1
        or is_animated(cycles, "film_exposure"),
        "denoising with a fixed sample count that is not a power of two": not exact,
        "denoising of a shadow catcher": catches or layer.cycles.use_pass_shadow_catcher,
    }


def about(scene: Any) -> dict[str, object]:
    """Return the information that is needed to split the scene's frames and to reassemble them."""
    finished = passes_of(scene)
    with _for_pieces(scene, 1):
        passes = passes_of(scene)
    return {
        "planes": [
            channel if name == "Combined" else f"{name}.{channel}"
            for name, channels in passes
            for channel in channels
        ],
        "passes": passes,
        "finished": finished,
        "adaptive": scene.cycles.use_adaptive_sampling,
        "tile": tile_of(scene),
        "denoises": denoises(scene),
        "moves": camera_moves(scene),
    }


def tile_of(scene: Any) -> int:
    """Return the side of the tiles in which Cycles would render a whole frame, or 0 if it uses a single
    tile."""
    cycles, (width, height) = scene.cycles, size_of(scene)
    side = cycles.tile_size
    if side > _TILE_STEP:
        side = min(-(-side // _TILE_STEP) * _TILE_STEP, _LARGEST_TILE)
    is_one = side * side >= width * height and max(width, height) <= _LARGEST_TILE
    return 0 if is_one or not cycles.use_auto_tile else side


def render_pieces(
    scene: Any, render: Callable[[], None], frame: int, area: list[int], rows: int, file: str
) -> None:
    """Render an area of a frame and the areas that are requested after it, and answer each request
    separately.

    `rows` is the height of the tallest area. `render` renders the frame. All passes of an area are written to
    `file`.
    """
    opened = _Frame(scene, frame, area, file)
    with _for_pieces(scene, rows):
        # If no strip shows the scene in this frame, post-processing will not use its pieces.
        for start in (render, lambda: render_scene(scene)):
            if run_in_render(start, opened.render, opened.update):
                return
    raise RuntimeError(NOT_RUN)


class _Frame:
    """Replaces the Cycles render callbacks while a frame is open.

    Cycles reads the border when it starts a render, but renders the border that it read the previous time. So
    one pixel is rendered before each area, which takes a few milliseconds. Cycles also forgets the camera's
    motion, unless it synchronises the whole scene again.
    """

    def __init__(self, scene: Any, frame: int, area: list[int], file: str) -> None:
        self._scene, self._frame, self._area, self._file = scene, frame, area, file

    def update(self, engine: Any, data: Any, depsgraph: Any) -> None:
        aim(engine, self._scene, self._area)
        CYCLES["update"](engine, data, depsgraph)

    def render(self, engine: Any, depsgraph: Any) -> None:
        passes, moves = passes_of(self._scene), camera_moves(self._scene)
        while True:
            tell("begun")
            aim(engine, self._scene, PIXEL)
            samples = trace(engine, depsgraph)
            left, bottom, right, top = self._area
            write_passes(engine, passes, (right - left, top - bottom), self._file)
            answer({"samples": samples})
            if (given := follow("piece", frame=self._frame)) is None:
                return
            self._area = given["area"]
            if moves:
                self.update(engine, bpy.data, depsgraph)
            else:
                aim(engine, self._scene, self._area)
                CYCLES["render"](engine, depsgraph)


def aim(engine: Any, scene: Any, area: Any) -> None:
    """Set the area of the frame that Cycles renders when it next reads the render settings."""
    left, bottom, right, top = area
    width, height = size_of(scene)
    render = engine.path_resolve("render")  # `engine.render` is a method, which hides the property
    render.use_border = True
    # Add half a pixel, because Cycles truncates the coordinates to integers.
    render.border_min_x, render.border_max_x = (left + 0.5) / width, (right + 0.5) / width
    render.border_min_y, render.border_max_y = (bottom + 0.5) / height, (top + 0.5) / height


def camera_moves(scene: Any) -> bool:
    """Return whether the camera may move in a way that affects motion blur or the motion vector pass."""
    seen = scene.render.use_motion_blur or any(layer.use_pass_vector for layer in scene.view_layers)
    return seen and any(
        camera.animation_data or camera.data.animation_data or camera.parent or camera.constraints
        for camera in active_cameras(scene)
    )


def passes_of(scene: Any) -> list[tuple[str, str]]:
    """The passes of a frame, each with its channels."""
    from cycles.engine import list_render_passes

    (layer,) = (one for one in scene.view_layers if one.use)
    return [(name, channels) for name, channels, _ in list_render_passes(scene, layer)]


def _for_pieces(scene: Any, rows: int) -> AbstractContextManager[None]:
    """Turn off everything that needs the whole frame, and turn on the passes that post-processing needs."""
    render, cycles = scene.render, scene.cycles
    changes: list[tuple[Any, dict[str, Any]]] = [
        (render, {"use_border": True, "use_crop_to_border": True, "use_compositing": False}),
        (
            render,
            {"border_min_x": 0.0, "border_max_x": 1.0, "border_min_y": 0.0, "use_persistent_data": True},
        ),
        (render, {"border_max_y": min(1.0, (rows + 0.5) / size_of(scene)[1]), "use_sequencer": False}),
        *(
            (layer.cycles, {"denoising_store_passes": True, "pass_debug_sample_count": True})
            for layer in scene.view_layers
            if denoises(scene)
        ),
        (cycles, {"use_denoising": False, "use_auto_tile": False}),
    ]
    return temporarily(changes)
