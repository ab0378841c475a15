"""Decides at submit how a job treats state that Blender carries from frame to frame, because the farm renders frames in any order."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypedDict

from mesh.engines.blender.settings import Options
from mesh.scenes.pack import listed

_CYCLE = "Dependency cycle detected"
"""Blender only prints this."""


class CarriedState(TypedDict):
    """What `inside/carried_state.py` finds. The lists hold names for users."""

    has_cuts: bool
    reads_camera: bool
    """Whether the compositor or a driver of the scene reads a camera that markers switch."""
    late_readers: list[str]
    """The readers that see the previous frame's camera, in the Blender version that inspected the file."""
    frames_after_cuts: list[int]
    """The frames of the scene's animation in which they see another camera than the frame's own."""
    starts_with_other_camera: bool
    """Whether the saved camera differs from that of the first frame."""
    has_fallible_drivers: bool
    in_kept_data: list[str]
    """What depends on the previous frame if Persistent Data is on."""
    keeps_data: bool
    """Whether the file has Persistent Data on."""
    unrepeatable: list[str]
    """What depends on the previous frame in any case."""
    has_frame_handlers: bool


def plan_carried_state(
    state: CarriedState,
    printed: Iterable[str],
    options: Options,
    frames: Sequence[int],
    playhead: int,
) -> tuple[Options, list[str]]:
    """Return the options that give Blender's frames, and notes on what may still differ."""
    has_cycle = any(_CYCLE in line for line in printed)
    is_animation = len(frames) > 1 and not options.sampling
    if (has_cycle or state["in_kept_data"]) and not options.sampling:
        options = replace(options, no_persistent_data=True)
    if _needs_camera_lag(state, options):
        options = replace(options, corrected_scene=True, camera_lag=0)  # `plan_cuts` fits it to the frames
    if state["has_fallible_drivers"]:  # also for one frame, because a resubmitted job gets no new inspection
        options = replace(options, corrected_scene=True)
    if is_animation:
        return options, list(_notes(state, options, has_cycle=has_cycle))
    # A frame other than the one at the playhead is more likely a retake of the animation than a still.
    if frames[0] in state["frames_after_cuts"] and frames[0] != playhead:
        return options, [_still_on_cut(state, frames[0])]
    return options, []


def _needs_camera_lag(state: CarriedState, options: Options) -> bool:
    """A `render_pre` handler also runs before Blender switches the camera."""
    runs_handlers = bool(options.addons) or (options.allow_scripts and state["has_frame_handlers"])
    return state["reads_camera"] or (state["has_cuts"] and runs_handlers)


def _still_on_cut(state: CarriedState, frame: int) -> str:
    return (
        f"frame {frame} is rendered as a still, so {listed(state['late_readers'])} uses this frame's camera. In Blender's animation "
        "it uses the camera before the cut. To match the animation, submit the frame together with another one"
    )


def _notes(state: CarriedState, options: Options, *, has_cycle: bool) -> Iterator[str]:
    if state["late_readers"]:
        note = (
            f"Blender passes a camera cut to {listed(state['late_readers'])} one frame late. As in the scene's own "
            "animation, the first frame after each cut uses the settings of the previous camera there"
        )
        if state["starts_with_other_camera"]:
            note += ". The scene's first frame uses its own camera, although Blender would use the one at the playhead"
        yield note
    causes = sorted({*state["unrepeatable"], *(state["in_kept_data"] if state["keeps_data"] else ())})
    if has_cycle:
        causes.append("a dependency cycle, which Blender lists in its console when it opens the file")
    if causes:
        yield (
            f"the frames may differ from Blender's own animation because of {listed(causes)}. "
            "The farm renders frames in any order, so nothing can build on the previous frame. Change that in the file, or bake its result"
        )
    if state["has_frame_handlers"] and options.allow_scripts:
        yield (
            "a script runs at every frame, and the farm renders frames in any order. "
            "If it builds on the frame before, as a simulation does, bake its result first"
        )
