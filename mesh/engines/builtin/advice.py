"""Notes for the submitter on how a scene's frames, framing or lights will differ from the program that exported it.

These are pure functions of the file's contents and the request. The notes about Blender describe its own exporter.
That writes frame f at f / fps seconds, so time begins at Blender's frame 0. By default it converts lights to lux and
candela at 683 lumens per watt, while emissive materials keep Blender's values.
"""

from __future__ import annotations

from collections.abc import Sequence

from mesh.engines.builtin.settings import RenderSettings
from mesh.errors import marked
from mesh.scenes.inspection import CameraInfo, ClipInfo, SceneInfo

_BLENDER = "Khronos glTF Blender I/O"
_RATES = (12, 15, 23.976, 24, 24.024, 25, 29.97, 30, 30.03, 48, 50, 59.94, 60, 60.06, 100, 120, 240)
"""The usual frame rates. Those slightly above a whole number are what Blender makes of the NTSC rates."""
_LUX, _CANDELA = 100.0, 2000.0
"""The intensities from which a sun or a lamp is too bright for a unitless export.

In such an export, a sun has a strength of a few units, and it takes a lamp of 25 kW to reach 2000.
"""
_MAX_NAMED = 5


def advice(info: SceneInfo, frames: Sequence[int], settings: RenderSettings) -> tuple[str, ...]:
    """Return the notes for a submission of these frames, as continuations of "Note:"."""
    playing = [clip for clip in info.clips if (clip.name == settings.clip if settings.clip else clip.plays)]
    found = [*_emptiness(info), *_clips(info.clips, settings)]
    if info.generator.startswith(_BLENDER):
        found += _blenders_frames(playing, frames, settings)
        if info.lux >= _LUX or info.candela >= _CANDELA:
            found.append(
                marked(
                    "its lights are 683 times as strong as in Blender, so emissive materials and --environment look "
                    "that much too dark. Export it with the lighting mode Unitless"
                )
            )
    if len(info.cameras) > 1 and not settings.camera:
        others = _listed([camera.name for camera in info.cameras[1:]])
        found.append(
            marked(
                "its first camera, {name}, is used. Use --camera NAME to choose another: {others}",
                name=info.cameras[0].name,
                others=others,
            )
        )
    found += _framing(info.cameras, settings)
    return tuple(found)


def _emptiness(info: SceneInfo) -> list[str]:
    if info.least_memory:
        return []
    others = (
        marked(". Use --scene NAME to choose one of {scenes}", scenes=_listed(info.scenes))
        if len(info.scenes) > 1
        else ""
    )
    return ["its scene contains no meshes, so the frames show only the environment" + others]


def _clips(clips: Sequence[ClipInfo], settings: RenderSettings) -> list[str]:
    left = [clip.name for clip in clips if not clip.plays]
    if settings.clip or not left:
        return []
    names = [clip.name for clip in clips if clip.plays]
    verb = "plays" if len(names) == 1 else "play"
    return [
        marked(
            "of its clips, {names} {verb}, but not {left}. Use --clip NAME to choose one",
            names=_listed(names),
            verb=verb,
            left=_listed(left),
        )
    ]


def _listed(names: Sequence[str]) -> str:
    more = len(names) - _MAX_NAMED
    return ", ".join(names[:_MAX_NAMED]) + (f" and {more} more" if more > 0 else "")


def _blenders_frames(clips: Sequence[ClipInfo], frames: Sequence[int], settings: RenderSettings) -> list[str]:
    found: list[str] = []
    firsts = [clip.first for clip in clips if clip.first is not None]
    lasts = [clip.duration for clip in clips if clip.duration is not None]
    if not firsts or not lasts or frames[-1] <= 1:
        return []
    step = min((clip.step for clip in clips if clip.step > 0.0), default=0.0)
    fps = _rate(step, settings.fps)
    if abs(fps / settings.fps - 1.0) > 5e-4:
        found.append(
            marked(
                "Blender exported it at {fps:g} frames a second, but this job uses {job_fps:g}. Use --fps "
                "{fps:g} to match Blender's frames",
                fps=fps,
                job_fps=settings.fps,
            )
        )
    first, last = round(min(firsts) * fps), round(max(lasts) * fps)
    if first > 0:
        found.append(
            f"Blender's frames {first}-{last} are frames {first + 1}-{last + 1} here, because time starts "
            "at frame 1, not 0. "
            "Export with 'Set all glTF Animation Starting at 0' to start the animation at frame 1"
        )
    if frames[0] > last + 1 > 1:
        found.append(f"its animation ends at frame {last + 1}, before all of these frames, so it repeats")
    return found


def _rate(step: float, asked: float) -> float:
    """Infer the frame rate from the interval `step` between keyframes.

    Return `asked` if the step is a whole number of its frames, because Blender may have sampled only every second
    one, or if the step matches no usual rate.
    """
    frames = step * asked
    if step == 0.0 or (round(frames) >= 1 and abs(frames - round(frames)) < 5e-4):
        return asked
    return next((rate for rate in _RATES if abs(step * rate - 1.0) < 5e-4), asked)


def _framing(cameras: Sequence[CameraInfo], settings: RenderSettings) -> list[str]:
    """Note a picture whose aspect differs from the camera's. The vertical field of view is fixed, so the sides change."""
    camera = _chosen_camera(cameras, settings.camera)
    if camera is None or camera.aspect is None:
        return []
    framed = camera.aspect * settings.height
    if abs(framed - settings.width) <= max(1.0, 0.01 * settings.width):
        return []
    width, height = _sides(camera.aspect, max(settings.width, settings.height))
    much = "more" if framed < settings.width else "less"
    seen = f"at {settings.width}x{settings.height} the image shows {much} at the sides than its camera frames"
    return [
        marked(
            "{seen}. Use --resolution {width}x{height} to match the camera",
            seen=seen,
            width=width,
            height=height,
        )
    ]


def framed_size(cameras: Sequence[CameraInfo], name: str, usual: tuple[int, int]) -> tuple[int, int]:
    """Return the size that shows exactly what the camera `name`, or else the first, frames. Its longer side is that
    of `usual`.

    Return `usual` if there is no such camera, or it has no aspect.
    """
    camera = _chosen_camera(cameras, name)
    return usual if camera is None or camera.aspect is None else _sides(camera.aspect, max(usual))


def _chosen_camera(cameras: Sequence[CameraInfo], name: str) -> CameraInfo | None:
    return next((camera_info for camera_info in cameras if not name or camera_info.name == name), None)


def _sides(aspect: float, longest: int) -> tuple[int, int]:
    return max(1, round(longest * min(1.0, aspect))), max(1, round(longest / max(1.0, aspect)))
