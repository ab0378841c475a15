"""Live views of the built-in renderer.

A new view replaces only the camera. Deltas rebuild the lights and the tree above the instances, but no mesh's tree and
no texture. A live view has no motion blur and no adaptive sampling.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import replace
from functools import lru_cache

import numpy as np

from mesh.engines.builtin.deltas import EditedScene
from mesh.engines.builtin.errors import BadView
from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.light import gather_lights, white_level
from mesh.engines.builtin.materials import with_factors
from mesh.engines.builtin.tracing import SampleRun, trace
from mesh.engines.contract import Control
from mesh.engines.sampling import GUIDES, LiveShot
from mesh.model.live_view import MAX_VIEW_SIDE, Deltas, LiveView, Projection, SceneOutline
from mesh.model.look import DenoiserMissing
from mesh.model.samples import SampleSet
from mesh.model.units import Unit
from mesh.render.camera import Pose, Vector, camera_record, pose_of
from mesh.render.denoise import denoised
from mesh.render.environment import Environment
from mesh.render.sampler import make_sequence
from mesh.render.world import Limits, Shade, World
from mesh.scenes.description import Snapshot
from mesh.scenes.matrices import determinant3
from mesh.sums.sums import FIXED_ONE, RGBA, Sums

_MAX_REFUSALS = 8
"""The number of refused deltas that are reported."""


class LiveRenderer:
    def __init__(self, renderer: BuiltinRenderer, frame: int) -> None:
        """`frame` is the one that `renderer` has already built."""
        self._renderer = renderer
        self._settings = renderer.settings
        self._opened = renderer.shot(frame).worlds[0][1]
        self._snapshot = lru_cache(1)(self._snapshot_at)
        self._edited = lru_cache(1)(self._edit)
        self._environment = lru_cache(1)(self._scaled_environment)

    def outline(self, frame: int) -> SceneOutline:
        settings, pose = self._settings, self._renderer.pose(self._snapshot(frame), frame)
        view = view_of(pose, settings.width, settings.height)
        return SceneOutline(*self._renderer.box, view, "y", settings.samples, False, self._renderer.exposure)

    def render(self, shot: LiveShot, unit: Unit, control: Control, progress: Callable[[float], None]) -> Sums:
        """Return the sums of the unit's samples. Raises GivenUp, BadView."""
        settings, view = self._settings, shot.view
        world, scene = self._edited(shot.frame, shot.deltas)
        for refusal in scene.refusals[:_MAX_REFUSALS]:
            control.warn(refusal)
        for camera in scene.snapshot.cameras:
            if view.camera and camera.name == view.camera:
                view = replace(
                    view, aperture_radius=camera.aperture_radius, focus_distance=camera.focus_distance
                )
        world = world._replace(
            sequence=make_sequence(settings.seed, shot.frame, shot.total, settings.max_depth),
            tables=world.tables._replace(camera=camera_record(pose_for(view), view.width, view.height)),
            limits=world.limits._replace(samples=shot.total),
        )
        planes, size = (*RGBA, *GUIDES) if shot.guides else RGBA, (view.width, view.height)
        runs = [SampleRun(world, unit.start, unit.stop)]
        values = trace(self._renderer, runs, size, planes, progress, lambda: control.limit() > unit.start)
        samples = SampleSet.of(unit.start, unit.stop)
        return Sums(shot.frame, shot.total, samples, planes, values / FIXED_ONE, self._renderer.exposure)

    def _snapshot_at(self, frame: int) -> Snapshot:
        return self._renderer.scene.at((frame - 1) / self._settings.fps)

    def _edit(self, frame: int, deltas: Deltas) -> tuple[World, EditedScene]:
        """Return the world without its camera and sequence."""
        settings, original = self._settings, self._renderer.scene.materials
        scene = EditedScene(self._snapshot(frame), original, deltas)
        placed = self._renderer.keeper.place(scene.snapshot, apart=True, materials=scene.materials)
        environment = self._environment(scene.environment_factor)
        clamp = settings.clamp * max(1.0, white_level(scene.snapshot, placed, environment))
        changed = {row: one for row, one in enumerate(scene.materials) if one is not original[row]}
        world = self._opened._replace(
            everything=placed.everything,
            shade=Shade(placed.solid, placed.sheer, placed.sheer_ids, int(placed.has_sheer)),
            geometry=placed.geometry,
            materials=with_factors(self._opened.materials, changed),
            environment=environment,
            lights=gather_lights(scene.snapshot, placed, environment),
            limits=Limits(settings.max_depth, np.float32(clamp), settings.samples, np.float32(0.0)),
        )
        return world, scene

    def _scaled_environment(self, factor: float) -> Environment:
        environment, scale = self._opened.environment, np.float32(factor)
        if factor == 1.0:
            return environment
        return environment._replace(radiance=environment.radiance * scale, mean=environment.mean * scale)


def denoised_sums(sums: Sums, control: Control) -> Sums:
    """Without Open Image Denoise, this warns and returns the noisy sums."""
    try:
        colors = denoised(sums.mean(sums.planes), sums.planes)
    except DenoiserMissing:
        control.warn(
            "The view is not denoised. Install the denoiser with `pip install 'render-mesh[denoise]'`."
        )
        return sums
    values = np.concatenate([colors.transpose(2, 0, 1) * float(sums.count), sums.values[3:4] / sums.one])
    return replace(sums, planes=RGBA, values=values)


def pose_for(view: LiveView) -> Pose:
    """Return the camera of a view. Raises BadView.

    The kernels know only centred windows of square pixels. A stretched `right` axis and a sheared `back` axis give
    them any other window. They cannot clip, but an orthographic view starts its rays at the near plane.
    """
    if determinant3(view.matrix) == 0.0:
        raise BadView
    pose = pose_of([view.matrix[at : at + 4] for at in (0, 4, 8)])
    stretch = view.half_width * view.height / (view.half_height * view.width)
    right = _combined(pose, (0.0, 0.0, 0.0), stretch, 0.0, 0.0)
    if view.projection is Projection.ORTHOGRAPHIC:
        origin = _combined(pose, pose.origin, view.shift_x, view.shift_y, -view.clip_start)
        return Pose(origin, right, pose.up, pose.back, height=2.0 * view.half_height)
    back = _combined(pose, pose.back, -view.shift_x, -view.shift_y, 0.0)
    yfov = 2.0 * math.atan(view.half_height)
    return Pose(pose.origin, right, pose.up, back, yfov, None, view.aperture_radius, view.focus_distance)


def _combined(pose: Pose, start: Vector, right: float, up: float, back: float) -> Vector:
    x, y, z = (start[k] + right * pose.right[k] + up * pose.up[k] + back * pose.back[k] for k in range(3))
    return x, y, z


def view_of(pose: Pose, width: int, height: int) -> LiveView:
    (a, e, i), (b, f, j), (c, g, k), (d, h, m) = pose.right, pose.up, pose.back, pose.origin
    half = math.tan(pose.yfov / 2.0) if pose.height is None else pose.height / 2.0
    shrink = -(-max(width, height) // MAX_VIEW_SIDE)
    return LiveView(
        max(1, width // shrink),
        max(1, height // shrink),
        (a, b, c, d, e, f, g, h, i, j, k, m),
        half * width / height,
        half,
        Projection.PERSPECTIVE if pose.height is None else Projection.ORTHOGRAPHIC,
        clip_start=0.0,
        aperture_radius=pose.aperture_radius,
        focus_distance=pose.focus_distance,
    )
