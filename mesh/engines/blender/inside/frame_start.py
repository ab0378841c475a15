"""Gives each frame the state that it has in Blender's own animation, whichever frames this process has rendered before.

Blender evaluates the scene's own drivers first, and only then switches to the frame's camera. Up to 5.1 that also affects the compositor.
In an animation they therefore see the camera of the previous frame. In our renders of one frame, they would see the one at the playhead.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from ctypes import c_float
from typing import Any

import bpy

from .compositor_inputs import reads_render
from .datablocks import animated_blocks
from .driver_failures import may_fail, reads_camera
from .identity import active_cameras
from .open_render import assign, handling
from .outputs import compositing_nodes, shown_in


class FrameStart:
    def __init__(self, scene: Any, camera_lag: int | None, first_frame: int | None = None) -> None:
        """Create it while the scene is as it was opened. `camera_lag` is as in the job's options.

        `first_frame` is where the job's animation starts, by default at the scene's start.
        """
        self._scene = scene
        self._camera_lag = camera_lag
        self._first_frame = scene.frame_start if first_frame is None else first_frame
        self._valid_drivers = {key for key, driver in _drivers_by_key() if driver.is_valid}
        self.has_failed_driver = False
        """Whether a driver failed in the last render. Blender then disables it for as long as it keeps that render's data."""

    @contextmanager
    def rendering(self, frame: int) -> Iterator[None]:
        """Render the frame within this block."""
        handlers, self.has_failed_driver = bpy.app.handlers, False
        # Blender leaves the compositor's other scenes at the rendered frame.
        moved = switched_late(self._scene, in_strip=False)
        playheads = [(shot, {"frame_current": shot.frame_current}) for shot in moved]
        for key, driver in _drivers_by_key():  # an earlier frame or a bake may have disabled it
            if key in self._valid_drivers and not driver.is_valid:
                driver.is_valid = True
                driver.id_data.update_tag()  # or the viewport's copy disables it again

        def switch_cameras(scene: Any, *_: object) -> None:
            self._switch_cameras(frame, scene)

        def restore_playheads(scene: Any, *_: object) -> None:
            if scene == self._scene:
                assign(playheads)

        with ExitStack() as stack:
            if self._camera_lag is not None:
                stack.enter_context(handling(handlers.render_init, switch_cameras, first=True))
            stack.enter_context(handling(handlers.render_complete, restore_playheads))
            stack.enter_context(handling(handlers.render_cancel, restore_playheads))
            if self._scene.render.use_persistent_data:
                stack.enter_context(handling(handlers.frame_change_post, self._check_drivers))
            yield

    def sees_other_camera(self, frame: int) -> bool:
        """Whether the compositor gets another camera than the one that the frame is rendered from."""
        earlier, switched = frame - self._lag_at(frame), switched_late(self._scene, in_strip=False)
        return any(camera_at(shot, earlier) != camera_at(shot, frame) for shot in switched)

    def _lag_at(self, frame: int) -> int:
        """Blender gives its first frame the camera at the playhead. We do not, so that the playhead stays without effect."""
        lag = self._camera_lag or 0
        return lag if frame - lag >= self._first_frame else 0

    def _switch_cameras(self, frame: int, scene: Any) -> None:
        """`scene` is about to be rendered. If it is that of a strip, the sequencer has set its frame."""
        in_strip = scene != self._scene
        earlier = (scene.frame_current if in_strip else frame) - self._lag_at(frame)
        switched = switched_late(scene, in_strip=in_strip)
        assign([(shot, {"camera": camera_at(shot, earlier)}) for shot in switched])
        starts_at_playhead = bpy.app.version >= (5, 2) and not in_strip  # it switches to that camera again
        if starts_at_playhead and scene.camera != camera_at(scene, scene.frame_current):
            scene.frame_current = earlier

    def _check_drivers(self, _scene: Any, graph: Any) -> None:
        for _, block in animated_blocks():
            if (evaluated := block.evaluated_get(graph)) != block:
                pairs = zip(_drivers_of(block), _drivers_of(evaluated), strict=False)
                failed = (
                    saved.driver
                    for saved, used in pairs
                    if saved.driver.is_valid and not used.driver.is_valid
                )
                # Any other driver is broken, and would fail again after a rebuild.
                if any(may_fail(driver) or reads_camera(driver) for driver in failed):
                    self.has_failed_driver = True


def camera_at(scene: Any, frame: int) -> Any:
    """Return the camera that Blender switches to. Asking Blender would mean evaluating the whole scene at that frame."""
    markers = [marker for marker in scene.timeline_markers if marker.camera and not marker.camera.hide_render]
    if not markers:
        return scene.camera
    stretch = c_float(scene.render.frame_map_old / scene.render.frame_map_new).value
    time = int(c_float(frame * stretch).value)
    if passed := [marker for marker in markers if marker.frame <= time]:
        return max(passed, key=lambda marker: marker.frame).camera
    return min(markers, key=lambda marker: marker.frame).camera


def cut_frames(scene: Any) -> list[int] | None:
    """Return the frames that have another camera than the frame before. None if a strip has cuts, which are in its own time."""
    in_strips = (shot for shown in shown_in(scene)[1:] for shot in switched_late(shown, in_strip=True))
    if any(len(active_cameras(shot)) > 1 for shot in in_strips):
        return None
    cuts: set[int] = set()
    for shot in switched_late(scene, in_strip=False):
        stretch = shot.render.frame_map_old / shot.render.frame_map_new
        for marker in shot.timeline_markers:
            # Rounding decides at which frame a stretched time reaches the marker.
            near = range(int((marker.frame - 1) / stretch) - 1, int(marker.frame / stretch) + 3)
            cuts.update(frame for frame in near if camera_at(shot, frame) != camera_at(shot, frame - 1))
    return sorted(cuts)


def switched_late(scene: Any, *, in_strip: bool) -> list[Any]:
    """Return the scenes whose cameras Blender switches only after it has evaluated the compositor of `scene`."""
    return _composited(scene) if in_strip else [scene, *_composited(scene)]


def _composited(scene: Any) -> list[Any]:
    """Return the other scenes that Blender renders for the compositor."""
    read = dict.fromkeys(node.scene for node in compositing_nodes(scene) if reads_render(node))
    return [other for other in read if other and other != scene]


def _drivers_by_key() -> Iterator[tuple[object, Any]]:
    """A script may remove a driver, so a key takes the place of a reference."""
    for _, block in animated_blocks():
        for curve in _drivers_of(block):
            yield (block.as_pointer(), curve.data_path, curve.array_index), curve.driver


def _drivers_of(block: Any) -> Any:
    return block.animation_data.drivers if block.animation_data else ()
