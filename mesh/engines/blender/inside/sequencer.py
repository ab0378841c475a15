"""Supports splitting frames that the sequencer builds from one shot, with titles, images and effects on top.

The pieces are those of the shot. They are rendered when the sequencer calls Cycles, so Blender itself decides
which frame of the shot is needed. In post-processing, the sequencer receives the assembled pieces every time
that it calls Cycles. So it must not need a second image.
"""

from __future__ import annotations

from typing import Any

from .datablocks import all_strips, strips
from .settle import percent_for, size_at, size_of


def is_sequence(scene: Any) -> bool:
    """Return whether sequencer strips produce the scene's image."""
    return any(strip.type != "SOUND" for strip in strips(scene))


def shot_of(scene: Any) -> Any:
    """Return the scene whose pieces Cycles renders.

    If there is exactly one scene strip, and it is unmuted and shows a camera, that is the strip's scene.
    Otherwise it is `scene` itself. Muted strips are counted too, because keyframes may unmute them.
    """
    shown = [strip for strip in all_strips(scene) if strip.type == "SCENE"]
    if len(shown) == 1 and not shown[0].mute and shown[0].scene_input == "CAMERA":
        return shown[0].scene or scene
    return scene


def against_sequence(scene: Any) -> dict[str, bool]:
    """Return the sequencer's possible reasons not to split the scene's frames, worded for users, and
    whether each applies. Reasons within the shot itself are not included."""
    shot = shot_of(scene)
    if shot == scene:  # Blender does not render a strip of the scene that contains it
        return {"strips that do not show exactly one other scene": is_sequence(scene)}
    return {
        "a speed strip": any(strip.type == "SPEED" for strip in all_strips(scene)),  # it blends two frames
        "a strip that does not use its scene's camera": not shot.camera
        or any(getattr(strip, "scene_camera", None) for strip in strips(scene)),
        "a strip whose scene has a different resolution": size_of(shot) != size_of(scene),
        "strips inside a strip's scene": is_sequence(shot),
        "strips in stereo or in a render region": scene.render.use_multiview or scene.render.use_border,
    }


def against_size(scene: Any, size: tuple[int, int] | None) -> str:
    """Return why the saved scene cannot have this resolution, if so. Strips keep their pixel size, so they would be
    cropped or get a border."""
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
