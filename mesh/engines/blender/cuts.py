"""Which results of a scene with camera cuts are not the frames of its animation (docs/design/libraries.md).

`facts["cuts"]` is the result of `cut_frames` in `inside/frame_start.py`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from mesh.engines.blender.settings import Options
from mesh.engines.earlier_faults import FaultCondition
from mesh.scenes.pack import listed


def compare_with_animation(options: Options, facts: Any, frames: Sequence[int]) -> Options:
    """Set `differs_at_cuts` if a frame sees another camera than in the scene's animation, as a still on a cut does.

    Otherwise the job gets the animation's lag, so that it can be resubmitted with other frames.
    """
    first, _, step = facts["frames"]
    lag = options.camera_lag
    if lag is None or lag == step or options.sampling:
        return options
    for frame in frames:
        # No frame sees the camera of a frame before the scene's first.
        seen = [frame - distance if frame - distance >= first else frame for distance in (lag, step)]
        if _has_cut_among(facts["cuts"], seen):
            return replace(options, differs_at_cuts=True)
    return replace(options, camera_lag=step)


def missed_cuts(facts: Any, frames: Sequence[int]) -> dict[str, str]:
    """Return `Plan.earlier_faults`. The releases up to 0.5.0 gave every frame's late readers the camera at the playhead."""
    state = facts["carried"]
    if not state["late_readers"]:
        return {}
    # The scene's whole range counts, because an update of some frames vouches for all frames of their job.
    first, last, _ = facts["frames"]
    has_cut = _has_cut_among(facts["cuts"], (first, last, facts["frame"], *frames))
    is_affected = has_cut or state["starts_with_other_camera"]
    # An earlier save may have had its playhead behind a cut.
    condition = FaultCondition.ALWAYS if is_affected else FaultCondition.RESAVED
    return {
        condition: f"an earlier release may have given the wrong camera to {listed(state['late_readers'])}"
    }


def _has_cut_among(cuts: Sequence[int] | None, frames: Sequence[int]) -> bool:
    """Whether the camera may change between the lowest and the highest of these frames."""
    lowest, highest = min(frames), max(frames)
    return cuts is None or any(lowest < cut <= highest for cut in cuts)
