"""The session of a bake job. One Blender simulates from the first frame on, and each unit returns one frame's cache files."""

from __future__ import annotations

import math
from pathlib import Path
from typing import Any

from mesh.engines.bakes import CACHE_FILE
from mesh.engines.blender.addons.loading import AddonFailed
from mesh.engines.blender.baking import archive
from mesh.engines.blender.file_monitor import FileMonitor
from mesh.engines.blender.frame_log import LogSplitter
from mesh.engines.blender.program import BlenderDied, BlenderFailed
from mesh.engines.blender.session import FrameFailed, check_disk_space, start_blender
from mesh.engines.blender.settings import BakeOptions, Options, cache_folder
from mesh.engines.blender.sleep_watch import SleepWatch
from mesh.engines.contract import Control, FailedHere, File, Files, GivenUp, Scene, Session
from mesh.model.frames import FrameSet
from mesh.model.lineage import STATE_BYTES
from mesh.model.units import Unit


class BakeSession(Session):
    def __init__(self, scene: Scene[Options], bake: BakeOptions) -> None:
        self._scene = scene
        self._bake = bake
        self._log = LogSplitter()
        self._monitor = FileMonitor(scene.work)
        self._run: _Run | None = None
        self._failure: tuple[int, FailedHere | AddonFailed] | None = None
        """The frame at which the last run failed. Later frames fail with it, instead of each simulating up to there."""

    def render(self, unit: Unit, control: Control) -> Files:
        if self._failure and unit.frame > self._failure[0]:
            raise self._failure[1]
        self._failure = None
        try:
            with self._monitor.judging(control):
                run = self._run = self._run or _Run(self._scene, self._bake, self._monitor, self._log)
                target = self._scene.work / "frame.zip"
                lineage = run.pack(unit, control, target)
        except GivenUp:
            self._run = None  # Blender was ended in the middle of a frame
            raise
        except (FailedHere, AddonFailed) as error:
            if self._run is not None:
                self._run.blender.close()
            self._run, self._failure = None, (unit.frame, error)
            raise
        return Files(unit, (File(CACHE_FILE, target),), self._log.take(), lineage=lineage)


class _Run:
    """One Blender's bake. It keeps all its files, so it can return any frame again."""

    def __init__(
        self, scene: Scene[Options], bake: BakeOptions, monitor: FileMonitor, log: LogSplitter
    ) -> None:
        self._scene, self._bake, self._monitor = scene, bake, monitor
        self._frames = FrameSet.of(scene.frames)
        self._view = monitor.open(scene)
        self._folder = monitor.scratch_folder(cache_folder(Path(self._view.map.scene)))
        self.blender = start_blender(scene, "baker", log, monitor)
        self._simulations: list[dict[str, Any]] = []
        self._final = -math.inf
        """The last frame whose files Blender has finished."""
        self._digests: dict[Path, bytes] = {}
        self._states = [bytes(STATE_BYTES)]
        """A digest of everything before each frame of the job."""

    def pack(self, unit: Unit, control: Control, target: Path) -> bytes:
        """Bake as far as needed, write a frame's archive, and return its lineage. Raises GivenUp and FailedHere."""
        options, frame = self._scene.options, unit.frame
        if not self._simulations:
            self._simulations = self._ask(
                "load",
                unit,
                control,
                file=self._view.place(self._view.map.scene),
                root=self._view.root,
                absolute=bool(options.home),
                scripts=options.allow_scripts,
                wishes=options.wishes(self._bake.size),
                keys=self._bake.simulations,
                matched=self._bake.simulations[: self._bake.matched],
                last_frame=self._bake.extended_to,
                prefix=archive.PREFIX,
            )
        needed = max(archive.frame_read(one, frame) for one in self._simulations)
        if needed > self._final:
            final = self._ask("advance", unit, control, frame=needed)
            self._final = math.inf if final is None else final
        if self._final == math.inf:
            self.blender.close()
        place = self._frames.place(frame)
        # A run that takes over from another node also digests the frames before its first, so that the two can be compared.
        while len(self._states) <= place + 1:
            files = self._files(self._frames[len(self._states) - 1])
            self._states.append(archive.next_state(self._states[-1], map(self._digest, files)))
        lineage = self._states[place] + self._states[place + 1]
        archive.write_archive(target, self._folder, self._files(frame), lineage)
        return lineage

    def _files(self, frame: int) -> list[Path]:
        return [file for one in self._simulations for file in archive.files_of(self._folder, one, frame)]

    def _digest(self, file: Path) -> bytes:
        if file not in self._digests:
            self._digests[file] = archive.content_digest(file)
        return self._digests[file]

    def _ask(self, function: str, unit: Unit, control: Control, **arguments: object) -> Any:
        watch = SleepWatch(self.blender, self._scene)

        def look() -> None:
            if control.limit() <= unit.start:
                raise GivenUp
            watch.look()

        def hear(about: str, what: Any) -> None:
            watch.heard(about)
            self._monitor.hear(about, what)

        try:
            return self.blender.ask(function, hear, look, **arguments)
        except (BlenderDied, BlenderFailed) as error:
            if function == "load":
                check_disk_space(error)
            raise FrameFailed(reason=error) from error
