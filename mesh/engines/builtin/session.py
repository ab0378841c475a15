"""The built-in path tracer as an engine session. Importing this loads numba."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from mesh.engines.builtin.compile_lock import compile_ahead, compile_in_turn, compile_notice, end_helper
from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.live import LiveRenderer, denoised_sums
from mesh.engines.builtin.plan import unsummable
from mesh.engines.builtin.progressive import ProgressiveStill
from mesh.engines.builtin.settings import Options, RenderSettings
from mesh.engines.contract import Control, GivenUp, Scene
from mesh.engines.sampling import LiveSession, LiveShot, SummingSession
from mesh.model.live_view import SceneOutline
from mesh.model.units import Unit
from mesh.render.pixels import Payload
from mesh.sums.sums import Sums


class BuiltinSession(SummingSession, LiveSession):
    def __init__(self, scene: Scene[Options], kernels: Path) -> None:
        """Compiled kernels are kept in the folder `kernels`. Raises MeshError if the scene or the settings
        are invalid."""
        self._kernels = kernels
        self._first_frame = scene.frames[0] if scene.frames else 1
        self._helper = compile_ahead(kernels, (sys.executable, "-P", "-m", "mesh.engines.builtin.compiling"))
        settings = replace(RenderSettings.of(scene.options, scene.picture), build=scene.build.name)
        try:
            self._renderer = BuiltinRenderer(scene.folder, scene.entry, settings, scene.frames, scene.threads)
        except BaseException:
            end_helper(self._helper)
            raise
        # Warnings about the scene itself were already shown at submission.
        self.warnings = compile_notice(kernels)

    def render(self, unit: Unit, control: Control) -> Payload:
        with self._compiling(unit, control) as progress:
            payload = self._renderer.render(unit, progress, control.limit)
        if not payload.unit.size:
            raise GivenUp
        return payload

    def render_samples(self, frame: int, start: int, stop: int, control: Control) -> Sums:
        unit = Unit(frame, start, stop)
        with self._compiling(unit, control) as progress:
            return self._still.render(unit, control, progress)

    def finish_sums(self, sums: Sums, control: Control) -> Payload:  # noqa: ARG002 - it takes a moment
        return self._still.finish(sums)

    def outline(self, frame: int) -> SceneOutline:
        return self._live.outline(frame)

    def render_view(self, shot: LiveShot, start: int, stop: int, control: Control) -> Sums:
        unit = Unit(shot.frame, start, stop)
        with self._compiling(unit, control) as progress:
            return self._live.render(shot, unit, control, progress)

    def denoise_view(self, shot: LiveShot, sums: Sums, control: Control) -> Sums:  # noqa: ARG002 - the sums suffice
        return denoised_sums(sums, control)

    @cached_property
    def _still(self) -> ProgressiveStill:
        if errors := unsummable(self._renderer.settings):
            raise errors[0]
        return ProgressiveStill(self._renderer)

    @cached_property
    def _live(self) -> LiveRenderer:
        return LiveRenderer(self._renderer, self._first_frame)

    @contextmanager
    def _compiling(self, unit: Unit, control: Control) -> Iterator[Callable[[float], None]]:
        """Hold the compile lock around a call that may compile kernels. Yields a progress callback, whose
        first call marks the end of compilation and releases the lock."""
        with compile_in_turn(self._kernels, lambda: control.limit() <= unit.start) as compiled:

            def progress(fraction: float) -> None:
                compiled()
                control.progress(fraction)

            yield progress
