"""Encodes one segment, or joins all of them, in the renderer process. Only one frame or segment is open at a time."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from mesh.engines.contract import Control, File, Files, GivenUp, InputFrame, Scene, Session
from mesh.engines.movie_options import MovieOptions, frame_name
from mesh.media.encoding import encode_segment, join
from mesh.media.frames import SourceImage, read_frame
from mesh.model.units import Unit
from mesh.scenes.folder import scene_file


class MovieSession(Session):
    def __init__(self, scene: Scene[MovieOptions]) -> None:
        self._scene, self._options = scene, scene.options
        self._name = f"*{scene.options.settings.extension}"
        self._target = scene.work / f"movie{scene.options.settings.extension}"

    def render(self, unit: Unit, control: Control) -> Files:
        """Encode a segment from images in the scene."""
        options = self._options
        names = (
            frame_name(frame - options.first, options.extension) for frame in options.frames_of(unit.frame)
        )
        return self._encode(unit, (scene_file(self._scene.folder, name) for name in names), control)

    def process(self, unit: Unit, inputs: Sequence[InputFrame], control: Control) -> Files:
        options = self._options
        if not options.joins:
            return self._encode(unit, _deleted_after_use(one.image(options.look) for one in inputs), control)
        join(
            _deleted_after_use(one.file(self._name) for one in inputs),
            options.count,
            scene_file(self._scene.folder, options.sound) if options.sound else None,
            self._target,
            options.settings,
            lambda done: _report(unit, control, done / options.count),
        )
        return Files(unit, (File(self._name, self._target),))

    def _encode(self, unit: Unit, paths: Iterable[Path], control: Control) -> Files:
        scene, options = self._scene, self._options
        frames = options.frames_of(unit.frame)

        def images() -> Iterator[SourceImage]:
            for done, path in enumerate(paths):
                _report(unit, control, done / len(frames))
                yield read_frame(path, options.view, scene.folder)

        encode_segment(
            images(),
            self._target,
            options.settings,
            size=(scene.picture.width, scene.picture.height),
            threads=scene.threads,
            numbers=frames if options.burn_in else None,
        )
        return Files(unit, (File(self._name, self._target),))


def _report(unit: Unit, control: Control, fraction: float) -> None:
    if control.limit() <= unit.start:
        raise GivenUp
    control.progress(fraction)


def _deleted_after_use(paths: Iterable[Path]) -> Iterator[Path]:
    for path in paths:
        try:
            yield path
        finally:
            path.unlink(missing_ok=True)
