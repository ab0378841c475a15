"""The built-in path tracer as an engine session. Importing this loads numba."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from mesh.engines.builtin.compile_lock import compile_ahead, compile_in_turn, compile_notice, end_helper
from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.settings import Options, RenderSettings
from mesh.engines.contract import Control, GivenUp, Scene, Session
from mesh.model.units import Unit
from mesh.render.pixels import Payload


class BuiltinSession(Session):
    def __init__(self, scene: Scene[Options], kernels: Path) -> None:
        """Compiled kernels are in the folder `kernels`. Raises MeshError where the scene or the settings are wrong."""
        self._kernels = kernels
        self._helper = compile_ahead(kernels, (sys.executable, "-P", "-m", "mesh.engines.builtin.compiling"))
        settings = replace(RenderSettings.of(scene.options, scene.picture), build=scene.build.name)
        try:
            self._renderer = BuiltinRenderer(scene.folder, scene.entry, settings, scene.frames, scene.threads)
        except BaseException:
            end_helper(self._helper)
            raise
        # What people should know of the scene they were told at submit.
        self.warnings = compile_notice(kernels)

    def render(self, unit: Unit, control: Control) -> Payload:
        with self._compiling(unit, control) as progress:
            payload = self._renderer.render(unit, progress, control.limit)
        if not payload.unit.size:
            raise GivenUp
        return payload

    @contextmanager
    def _compiling(self, unit: Unit, control: Control) -> Iterator[Callable[[float], None]]:
        """Around what may have kernels compiled; gives what is to be told of progress, which ends that."""
        with compile_in_turn(self._kernels, lambda: control.limit() <= unit.start) as compiled:

            def progress(fraction: float) -> None:
                compiled()
                control.progress(fraction)

            yield progress
