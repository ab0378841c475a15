"""The session of a job that renders behind a bake. Each frame gets only the cache files of its window.

Blender lists cache files once, and particles keep state from earlier frames. The file is therefore opened again for each
frame, which makes the picture depend on nothing but the scene and that window.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from mesh.engines.bakes import CACHE_FILE
from mesh.engines.blender.baking import archive
from mesh.engines.blender.program import BlenderDied, BlenderFailed, Program
from mesh.engines.blender.session import BlenderSession, FrameFailed, check_disk_space
from mesh.engines.blender.settings import BakeOptions, Options, cache_folder
from mesh.engines.blender.sleep_watch import SleepWatch
from mesh.engines.contract import Control, FailedHere, Files, InputFrame, Scene
from mesh.model.units import Unit
from mesh.system import files


class CacheDeleted(FailedHere):
    """Blender deleted the cache file {name} while it rendered frame {frame}. Bake the scene in Blender, or render with --play-simulations."""


class FollowerSession(BlenderSession):
    _may_force_data = False  # no data outlives a frame here, so it would only cost memory

    def __init__(self, scene: Scene[Options], bake: BakeOptions) -> None:
        self._bake = bake
        super().__init__(scene)

    def render(self, unit: Unit, control: Control) -> Files:  # noqa: ARG002 - it always refuses
        raise archive.BadCache(frame=unit.frame, reason="the job names no bake to read it from")

    def process(self, unit: Unit, inputs: Sequence[InputFrame], control: Control) -> Files:
        window = self._scene.options.cache_window
        if [one.frame for one in inputs] != list(range(unit.frame - window, unit.frame + window + 1)):
            raise archive.BadCache(frame=unit.frame, reason="the bake lacks a frame that it reads")
        if self._blender is None:
            self._open()
        cached = self._replace_caches(inputs)
        with self._log.opening():
            keys = self._bake.simulations
            self._load_from(self._view, behind_bake=keys, matched=keys[: self._bake.matched])
        rendered = super().render(unit, control)
        assert isinstance(rendered, Files), "a job with inputs has whole frames"
        if gone := next((file for file in cached if not file.exists()), None):
            raise CacheDeleted(name=gone.name, frame=unit.frame)
        return rendered

    def _load(self) -> Program:
        """Start a Blender, and have it save a copy of the file in which the simulations count as baked."""
        options = self._scene.options
        view = self._view = self._monitor.open(self._scene)
        self._folder = self._monitor.scratch_folder(cache_folder(Path(view.map.scene)))
        blender = self._start()
        try:
            blender.ask(
                "attach_bake",
                hear=self._monitor.hear,
                look=SleepWatch(blender, self._scene).look,
                file=view.place(view.map.scene),
                root=view.root,
                absolute=bool(options.home),
                scripts=options.allow_scripts,
                scene=options.scene,
                keys=self._bake.simulations,
                matched=self._bake.simulations[: self._bake.matched],
                last_frame=max(self._scene.frames),
                prefix=archive.PREFIX,
            )
        except (BlenderDied, BlenderFailed) as error:
            blender.close()
            check_disk_space(error)
            raise FrameFailed(reason=error) from error
        self._blender = blender
        return blender

    def _replace_caches(self, inputs: Sequence[InputFrame]) -> list[Path]:
        for old in self._folder.glob(f"{archive.PREFIX}*"):
            if old.is_dir():
                files.remove_tree(old)
            else:
                files.remove(old)
        cached = []
        for one in inputs:
            file = one.file(CACHE_FILE)
            cached += archive.extract(file, one.frame, self._bake.simulations, self._folder, archive.PREFIX)[
                1
            ]
            files.remove(file)
        return cached
