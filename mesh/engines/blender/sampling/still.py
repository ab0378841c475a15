"""The session of a progressive still. The frame stays open in Blender from one slice of samples to the next."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from mesh.engines.blender.denoise import denoise
from mesh.engines.blender.inside.pass_rules import COMBINED, NOISY, SAMPLE_COUNT
from mesh.engines.blender.pass_files import Pass, Passes, read_passes, write_passes
from mesh.engines.blender.sampling.passes import PassLayout
from mesh.engines.blender.session import BlenderSession
from mesh.engines.contract import Control, Files, GivenUp
from mesh.engines.sampling import SummingSession
from mesh.model.units import Unit
from mesh.render.pixels import Pixels
from mesh.sums.sums import BadSums, Sums


class StillSession(BlenderSession, SummingSession):
    _layout: PassLayout

    def _note(self, opened: Any) -> None:
        super()._note(opened)
        self._layout = PassLayout.read(opened["layout"])

    def _load_arguments(self) -> dict[str, object]:
        return super()._load_arguments() | {"progressive": True}

    def render_samples(self, frame: int, start: int, stop: int, control: Control) -> Sums:
        """A slice that has begun is completed, because interrupting Blender would close the scene."""
        if control.limit() <= start:
            raise GivenUp
        with self._judging(control):
            passes = self._sample(frame, start, stop, self._ready().summed, control.progress)
        planes, total = self._layout.planes, self._scene.options.samples or 0
        return Sums.of_mean(frame, total, start, stop, planes, self._layout.to_planes(passes))

    def finish_sums(self, sums: Sums, control: Control) -> Files:
        with self._judging(control):
            layout = self._ready()
            if sums.planes != layout.planes:
                raise BadSums(reason="their passes are not those of the scene")
            passes = layout.to_passes(sums)
            if layout.of_first_sample:
                passes |= self._sample(sums.frame, 0, 1, layout.of_first_sample)
            passes[SAMPLE_COUNT] = np.ones_like(passes[COMBINED][..., :1])
            if layout.denoises:
                passes[NOISY], passes[COMBINED] = passes[COMBINED], self._denoised(passes, sums.count)
            file = self._scene.work / "pixels"
            write_passes(file, (passes[name] for name, _ in layout.finished))
            unit = Unit(sums.frame, 0, self._scene.picture.positions)
            return self._placed(self._finished(unit, control, "finish", file=str(file)))

    def _ready(self) -> PassLayout:
        if self._blender is None:
            self._open()
        return self._layout

    def _sample(
        self,
        frame: int,
        start: int,
        stop: int,
        passes: Sequence[Pass],
        progress: Callable[[float], None] = lambda _: None,
    ) -> Passes:
        file, picture = self._scene.work / "pixels", self._scene.picture
        self._ask(
            "sample", progress, frame=frame, first=start, count=stop - start, passes=passes, file=str(file)
        )
        return read_passes(file, passes, picture.width, picture.height)

    def _denoised(self, passes: Passes, samples: int) -> Pixels:
        """Give the denoiser what it gets within a render, where the film exposure is applied after it."""

        def run(noisy: Path, denoised: Path) -> None:
            self._ask("denoise", noisy=str(noisy), denoised=str(denoised))

        layout = self._layout
        exposure = np.array([*[layout.film_exposure or 1] * 3, 1], np.float32)
        raw = passes | {COMBINED: passes[COMBINED] / exposure, SAMPLE_COUNT: passes[SAMPLE_COUNT] * samples}
        counts_samples = layout.is_tiled or SAMPLE_COUNT in dict(layout.finished)
        return denoise(raw, run, self._scene.work, sums=not counts_samples) * exposure
