"""Applies the user's overrides to the open file. All other render settings stay as the file has them."""

from __future__ import annotations

import math
from typing import Any

import bpy

from . import addons
from .appearance import add_passes, set_colors, set_display
from .compositor_follow import Followed, follow_camera, follow_layer, set_camera
from .identity import active_cameras, cameras_of, find
from .outputs import compositing_nodes, writes_layers
from .overrides import override

_RENDERERS = {"cycles": "CYCLES", "workbench": "BLENDER_WORKBENCH"}
_FORMATS = {
    "png": "PNG",
    "jpeg": "JPEG",
    "tiff": "TIFF",
    "webp": "WEBP",
    "exr": "OPEN_EXR",
}
_MOST_PERCENT = 32767


def settle(
    *,
    scene: str = "",
    camera: str = "",
    view_layers: tuple[str, ...] = (),
    composite_layer: bool = False,
    composite_camera: bool = False,
    renderer: str | None = None,
    samples: int | None = None,
    file_format: str | None = None,
    size: tuple[int, int] | None = None,
    passes: tuple[str, ...] = (),
    keep_passes: bool = False,
    frame_display: str = "",
    view: str = "",
    look: str = "",
    exposure: float | None = None,
    followed: Followed | None = None,
) -> Any:
    """Return the scene to be rendered, with these choices made in it. `followed` receives the changes to its compositor.

    Raises RuntimeError for a choice that the file does not offer.
    """
    chosen, followed = scene_called(scene), followed or Followed()
    if addons.sources:  # many add-ons work on the active scene, whichever one is rendered
        for window in bpy.context.window_manager.windows:
            if window.scene != chosen:
                window.scene = chosen
    if camera:
        viewpoint = find(camera, cameras_of(chosen), "camera")
        if composite_camera:
            follow_camera(chosen, viewpoint, followed)
        set_camera(chosen, viewpoint)
    for name in view_layers:
        _check_layer(chosen, name)
    for layer in chosen.view_layers if view_layers else ():
        override(layer, "use", layer.name in view_layers)
    if renderer:
        chosen.render.engine = _RENDERERS.get(renderer) or eevee()
    if samples:
        set_samples(chosen, samples)
    if size and tuple(size) != size_of(chosen):
        _resize(chosen, size)
    add_passes(chosen, passes)
    if passes and not (keep_passes or writes_layers(chosen)):
        file_format = "exr-layers"  # no other format can hold passes
    if file_format == "exr-layers":
        write_layers(chosen)
    elif file_format:
        _write_as(chosen, _FORMATS[file_format])
    set_colors(chosen, view, look, exposure)
    if frame_display:
        set_display(chosen, frame_display)
    if composite_layer and len(view_layers) == 1:
        follow_layer(chosen, chosen.view_layers[view_layers[0]], followed)
    return chosen


def set_samples(scene: Any, samples: int) -> None:
    override(scene.cycles, "samples", samples)
    override(scene.eevee, "taa_render_samples", samples)
    for layer in scene.view_layers:
        # A layer follows the scene only while its own count is 0.
        override(layer, "samples", samples if layer.samples else 0)


def scene_called(name: str) -> Any:
    """Return the scene with this name, or the active scene if `name` is empty. Raises RuntimeError."""
    return find(name, bpy.data.scenes, "scene") if name else bpy.context.scene


def render_scene(scene: Any, **options: object) -> None:
    """Run Blender's render operator. Its argument for the scene is a bare name, which means the first of several namesakes."""
    if bpy.data.scenes[scene.name] == scene:
        bpy.ops.render.render(scene=scene.name, **options)
    else:
        with bpy.context.temp_override(scene=scene):
            bpy.ops.render.render(**options)


def check_camera(scene: Any) -> None:
    """Raises RuntimeError if the picture needs a camera that the scene lacks."""
    if needs_camera(scene):
        raise RuntimeError(f"The scene {scene.name!r} has no camera. Add one and save the file.")


def needs_camera(scene: Any) -> bool:
    return not (has_viewpoint(scene) or _only_composites(scene))


def has_viewpoint(scene: Any) -> bool:
    """Whether the scene names a camera, or strips make its picture."""
    editor = scene.sequence_editor
    strips = (editor and getattr(editor, "strips", None)) or (editor and getattr(editor, "sequences", None))
    is_sequence = scene.render.use_sequencer and strips
    return bool(active_cameras(scene) or is_sequence)


def _only_composites(scene: Any) -> bool:
    """Whether it has a compositor that reads no render of a scene without a camera."""
    nodes = list(compositing_nodes(scene))
    inner = {node.node_tree for node in nodes if node.type == "GROUP"}

    def lacks_camera(node: Any) -> bool:
        if node.type == "GROUP_INPUT" and node.id_data not in inner:  # since 5.0 it can stand for the render
            return any(socket.is_linked for socket in node.outputs)
        return node.type == "R_LAYERS" and not (node.scene or scene).camera

    return bool(nodes) and not any(map(lacks_camera, nodes))


def write_images(scene: Any) -> float:
    """Make Blender write an image for each frame. A movie, or a format that this version does not know, becomes PNG.

    Returns the movie's frame rate, or 0 if the file does not ask for a movie.
    """
    render, is_movie = scene.render, scene.render.is_movie_format
    if not saves_output(scene):
        override(render, "save_output", True)
    if is_movie or not knows_format(scene):
        _write_as(scene, "PNG")
    return float(render.fps / render.fps_base) if is_movie else 0.0


def saves_output(scene: Any) -> bool:
    """Since 5.2, a scene can leave all writing to its File Output nodes."""
    return bool(getattr(scene.render, "save_output", True))


def knows_format(scene: Any) -> bool:
    """A format that Blender has dropped, or has not got yet, has no name."""
    return bool(scene.render.image_settings.file_format)


def size_of(scene: Any) -> tuple[int, int]:
    """Return the size of the whole image in pixels, rounded as Blender rounds it."""
    return size_at(scene, scene.render.resolution_percentage)


def size_at(scene: Any, percent: int) -> tuple[int, int]:
    return scene.render.resolution_x * percent // 100, scene.render.resolution_y * percent // 100


def percent_for(scene: Any, size: tuple[int, int]) -> int:
    """The least at which its picture is as large as that."""
    render = scene.render
    least: float = max(100 * size[0] / render.resolution_x, 100 * size[1] / render.resolution_y)
    return min(math.ceil(least), _MOST_PERCENT)


def _resize(scene: Any, size: tuple[int, int]) -> None:
    """By its percentage where one gives that size: only then does Blender scale strips, and all else that is measured in pixels."""
    render, percent = scene.render, percent_for(scene, size)
    if size_at(scene, percent) != tuple(size):
        (render.resolution_x, render.resolution_y), percent = size, 100
    render.resolution_percentage = percent


def write_layers(scene: Any) -> None:
    """Make Blender write multilayer EXR. It is lossless, so that later compositing gets the exact passes."""
    _write_as(scene, "OPEN_EXR_MULTILAYER")
    scene.render.image_settings.color_depth, scene.render.image_settings.exr_codec = "32", "ZIP"


def _write_as(scene: Any, name: str) -> None:
    form = scene.render.image_settings
    if hasattr(form, "media_type"):  # since 5.0, it determines the available formats
        form.media_type = "MULTI_LAYER_IMAGE" if name == "OPEN_EXR_MULTILAYER" else "IMAGE"
    form.file_format = name


def eevee() -> str:
    """Its name has changed with 4.2, and back with 5.0."""
    return "BLENDER_EEVEE_NEXT" if (4, 2) <= bpy.app.version < (5, 0) else "BLENDER_EEVEE"


def _check_layer(scene: Any, name: str) -> None:
    if name not in scene.view_layers:
        available = ", ".join(sorted(scene.view_layers.keys()))
        raise RuntimeError(f"This file has no view layer named {name!r}. Available: {available}.")


def generates_mipmaps() -> bool:
    """Since 5.2, Cycles can write mipmaps beside the textures. If it cannot, it renders a different image without them."""
    return any(getattr(scene.render, "use_auto_generate_texture_cache", False) for scene in bpy.data.scenes)


def keep_mipmaps_in(folder: str) -> None:
    """Have Cycles generate its mipmaps in `folder`, because the scene's files are read-only."""
    paths = bpy.context.preferences.filepaths
    if hasattr(paths, "texture_cache_directory"):
        paths.texture_cache_directory = folder if generates_mipmaps() else ""
