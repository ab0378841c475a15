"""The last step of a frame that was rendered in pieces: Cycles denoises it, and Blender goes on as if Cycles had just rendered it,
with compositor, sequencer, File Output nodes and stamps."""

from __future__ import annotations

from array import array
from collections.abc import Callable
from typing import Any

import bpy

from .open_render import CYCLES, cycles_with
from .pieces import PIXEL, aim, passes_of
from .settle import size_of


def denoise(scene: Any, noisy: str, denoised: str) -> None:
    """Denoises an EXR with the settings of the scene. Raises what Cycles does."""
    import _cycles

    (layer,) = (one for one in scene.view_layers if one.use)
    settings = (bpy.context.preferences.as_pointer(), scene.as_pointer(), layer.as_pointer())
    _cycles.denoise(*settings, input=[noisy], output=[denoised])


def finish(scene: Any, render: Callable[[], None], file: str) -> None:
    """Have `render` render the frame with the pixels of `file`: one pass after the other, rows from the bottom."""
    passes = passes_of(scene)
    errors: list[Exception] = []

    def put(engine: Any, depsgraph: Any) -> None:
        try:
            layer = depsgraph.view_layer_eval.name  # first: Cycles may free the graph as it renders
            if any(name.startswith("Crypto") for name, _ in passes):
                # Only Cycles knows the names that belong to its mattes, and writes them down as it renders.
                aim(engine, scene, PIXEL)
                CYCLES["update"](engine, bpy.data, depsgraph)
                CYCLES["render"](engine, depsgraph)
            width, height = size_of(scene)
            result = engine.begin_result(0, 0, width, height, layer=layer)
            with open(file, "rb") as pixels:
                for name, channels in passes:
                    values = array("f")
                    values.fromfile(pixels, width * height * len(channels))
                    result.layers[0].passes[name].rect.foreach_set(values)
            engine.end_result(result)
        except Exception as error:  # noqa: BLE001 - raised again below: Blender would only print it
            errors.append(error)
            engine.report({"ERROR"}, str(error))

    try:
        with cycles_with(render=put):
            render()
    finally:
        if errors:
            raise errors[0]
