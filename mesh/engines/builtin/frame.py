"""The built-in path tracer with one open scene, from which a session requests pixels.

It keeps the scene, its textures and trees, and the last frame's world, so a new frame rebuilds only what has moved.
Threads share a frame strip by strip (`strips.py`). The pixels do not depend on which thread takes which strip.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property, partial
from itertools import count
from pathlib import Path
from queue import SimpleQueue

import numpy as np
from numpy.typing import NDArray

from mesh.engines.builtin.geometry import GeometryKeeper
from mesh.engines.builtin.light import (
    choose_camera,
    choose_pose,
    gather_lights,
    read_environment,
    white_level,
)
from mesh.engines.builtin.materials import albedos_wanted, pack_materials
from mesh.engines.builtin.meter import common_exposure, looked_at, small
from mesh.engines.builtin.notes import Names, frame_facts, seen_names
from mesh.engines.builtin.outline import outline
from mesh.engines.builtin.settings import RenderSettings
from mesh.engines.builtin.shutter import Moment, moments
from mesh.engines.builtin.strips import Strips
from mesh.engines.support.memory import check_memory
from mesh.lazy.dataclasses import dataclass
from mesh.model.units import Grid, Rect, Unit
from mesh.render.albedo import albedo_tables
from mesh.render.camera import Pose, camera_record
from mesh.render.film import add_samples, resolve
from mesh.render.filter import make_filter
from mesh.render.layers import channels_of, exact_of
from mesh.render.pixels import EXPOSURE, Notes, Payload
from mesh.render.sampler import make_sequence
from mesh.render.tally import Bench, Tally, columns_of, make_bench, make_tally
from mesh.render.world import Limits, Shade, Tables, World
from mesh.scenes import open_scene
from mesh.scenes.description import SceneDescription, Snapshot
from mesh.scenes.folder import scene_file

_MAX_PIXEL_BYTES = 512 << 20
"""The maximum bytes of pixels that are held at once. A whole frame of 16384 x 16384 pixels would take 15 GB.

The rest of a larger unit goes back to the scheduler, which has it rendered next.
"""


@dataclass(frozen=True, slots=True)
class Shot:
    """One frame: its world at each moment of the shutter interval, and the metadata for its files."""

    frame: int
    worlds: tuple[tuple[Moment, World], ...]
    facts: tuple[tuple[str, str], ...]
    names: tuple[Names, ...]
    """The names for each moment. They can differ, because an object that is scaled to zero is left out."""


class BuiltinRenderer:
    """Opens `entry` inside `scene_dir`.

    Raises MeshError if the scene or the settings are invalid, and SceneTooLarge or MemoryError if it does not fit
    here.
    """

    def __init__(
        self, scene_dir: Path, entry: str, settings: RenderSettings, frames: Sequence[int], threads: int
    ) -> None:
        self.settings = settings
        self._scene = open_scene(
            scene_file(scene_dir, entry),
            scene=settings.scene,
            clip=settings.clip,
            variant=settings.variant,
            without=settings.without,
            foreseen=partial(check_memory, entry),
        )
        self._environment = read_environment(scene_dir, self._scene, settings)
        self._materials = pack_materials(self._scene.materials, self._scene.images)
        self._albedo = albedo_tables(*albedos_wanted(self._scene.materials))
        self.keeper = GeometryKeeper(self._scene)
        first = self._scene.at(0.0)
        start = self.keeper.place(first)
        self.box = start.low, start.high
        self._outline = None if first.cameras else outline(self._scene, first)
        self._filter = make_filter()
        self._columns = columns_of(settings.layers)
        self._grid = Grid(settings.width, settings.height, settings.bucket)
        self._shot: Shot | None = None
        self.threads = max(threads, 1)
        self._pool = ThreadPoolExecutor(self.threads, thread_name_prefix="render")
        self._benches: SimpleQueue[Bench] = SimpleQueue()
        for _ in range(self.threads):
            self._benches.put(make_bench())
        # Settings that the scene cannot satisfy are refused now, not at the first frame.
        self.shot(frames[0] if frames else 1)

    @property
    def scene(self) -> SceneDescription:
        return self._scene

    def shot(self, frame: int) -> Shot:
        """Everything the kernels need for `frame`; the last one is kept."""
        if self._shot is None or self._shot.frame != frame:
            self._shot = self._build(frame, self.settings, apart=self.settings.shutter > 0.0)
        return self._shot

    def pose(self, snapshot: Snapshot, frame: int) -> Pose:
        """Return the camera that the job uses for a frame."""
        return choose_pose(snapshot, self.box, self.settings, frame, self._outline)

    @cached_property
    def exposure(self) -> float | None:
        """The exposure that suits the whole job. Metering leaves the current frame as it is."""
        settings = small(self.settings)
        frames = looked_at(self._scene.duration, settings)
        return common_exposure(
            self._metering_picture(self._build(frame, settings, apart=True), settings) for frame in frames
        )

    def _metering_picture(self, shot: Shot, settings: RenderSettings) -> NDArray[np.float32]:
        """Render a small picture for metering, (height, width, 3)."""
        columns = columns_of(())
        picture = np.zeros((settings.height, settings.width, len(columns)), np.float32)

        def render_row(row: Rect, bench: Bench) -> None:
            resolve(self._sum(shot, row, bench), columns, bench, picture[row.y0 : row.y1])

        rows = [Rect(0, y, settings.width, y + 1) for y in range(settings.height)]
        self.in_parallel(render_row, rows, lambda _: None)
        return picture[:, :, :3]

    def _build(self, frame: int, settings: RenderSettings, apart: bool) -> Shot:
        snapshot = self._scene.at((frame - 1) / settings.fps)
        sequence = make_sequence(settings.seed, frame, settings.samples, settings.max_depth)
        worlds: list[tuple[Moment, World]] = []
        named = []
        clamp = settings.clamp
        for moment in moments(frame, settings):
            at = (
                snapshot
                if moment.offset == 0.0
                else self._scene.at((frame - 1) / settings.fps, moment.offset / settings.fps)
            )
            placed = self.keeper.place(at, apart)
            pose = choose_pose(at, self.box, settings, frame + moment.offset, self._outline)
            names = Names.of(at, self._scene.materials)
            named.append(names)
            if not worlds:
                clamp *= max(1.0, white_level(at, placed, self._environment))
            world = World(
                placed.everything,
                Shade(placed.solid, placed.sheer, placed.sheer_ids, int(placed.has_sheer)),
                placed.geometry,
                self._materials,
                self._environment,
                gather_lights(at, placed, self._environment),
                sequence,
                Tables(
                    camera_record(pose, settings.width, settings.height),
                    self._filter,
                    self._albedo,
                    names.object_hashes,
                    names.material_hashes,
                ),
                Limits(
                    settings.max_depth,
                    np.float32(clamp),
                    settings.samples,
                    np.float32(settings.noise),
                ),
            )
            worlds.append((moment, world))
        camera = choose_camera(snapshot, settings)
        pose = choose_pose(snapshot, self.box, settings, frame, self._outline)
        facts = frame_facts(frame, settings, camera.name if camera else "", pose)
        return Shot(frame, tuple(worlds), facts, tuple(named))

    def render(self, unit: Unit, progress: Callable[[float], None], limit: Callable[[], int]) -> Payload:
        """Render a unit. `progress` is called in this thread with the finished share.

        Buckets from `limit()` on are left out, and so are those beyond the memory limit. The result may be an empty
        unit.
        """
        shot = self.shot(unit.frame)
        asked, unit = unit, self._part_that_fits(unit)
        strips = Strips(unit, self._grid, self.settings.samples, limit)
        buckets = {index: self._black(self._grid.rect(index)) for index in range(unit.start, unit.stop)}

        def work(reports: SimpleQueue[bool]) -> None:
            """One thread's part."""
            bench = self._benches.get()
            try:
                while (strip := strips.take()) is not None:
                    part, whole = strip.rect, self._grid.rect(strip.bucket)
                    rows = slice(part.y0 - whole.y0, part.y1 - whole.y0)
                    columns = slice(part.x0 - whole.x0, part.x1 - whole.x0)
                    tally = self._sum(shot, part, bench)
                    resolve(tally, self._columns, bench, buckets[strip.bucket][rows, columns])
                    strips.put(strip)
                    reports.put(True)
            finally:
                self._benches.put(bench)
                reports.put(False)

        self._run_in_all_threads(work, lambda: progress(strips.progress * unit.size / asked.size))
        done: list[NDArray[np.float32]] = []
        while len(done) < unit.size and strips.done(unit.start + len(done)):
            done.append(buckets[unit.start + len(done)])
        covered = Unit(unit.frame, unit.start, unit.start + len(done))
        planes = channels_of(self.settings.layers)
        return Payload(covered, self._grid, planes, tuple(done), self.notes(unit.frame, done))

    def notes(self, frame: int, buckets: Sequence[NDArray[np.float32]]) -> Notes:
        """Return the metadata for some buckets of a frame."""
        shot, layers = self.shot(frame), self.settings.layers
        facts = shot.facts if self.exposure is None else (*shot.facts, (EXPOSURE, f"{self.exposure:g}"))
        return Notes(facts, exact_of(layers), seen_names(shot.names, layers, buckets))

    def in_parallel(
        self, render: Callable[[Rect, Bench], None], rects: Sequence[Rect], progress: Callable[[float], None]
    ) -> None:
        """Share rectangles among the threads. An exception ends its thread's part, and is raised when all have ended."""
        left, finished = iter(rects), count(1)

        def work(reports: SimpleQueue[bool]) -> None:
            bench = self._benches.get()
            try:
                for rect in left:
                    render(rect, bench)
                    reports.put(True)
            finally:
                self._benches.put(bench)
                reports.put(False)

        self._run_in_all_threads(work, lambda: progress(next(finished) / len(rects)))

    def _part_that_fits(self, unit: Unit) -> Unit:
        """Return the start of a unit that fits into `_MAX_PIXEL_BYTES`, but at least one bucket."""
        side = self.settings.bucket
        max_buckets = max(1, _MAX_PIXEL_BYTES // (4 * side * side * len(self._columns)))
        return Unit(unit.frame, unit.start, min(unit.stop, unit.start + max_buckets))

    def _run_in_all_threads(
        self, work: Callable[[SimpleQueue[bool]], None], moved: Callable[[], None]
    ) -> None:
        """Run `work` in every thread. Call `moved` in this thread each time that one reports a finished part."""
        reports: SimpleQueue[bool] = SimpleQueue()
        threads = [self._pool.submit(work, reports) for _ in range(self.threads)]
        ended = 0
        while ended < len(threads):
            if reports.get():
                moved()
            else:
                ended += 1
        for thread in threads:
            thread.result()

    def _black(self, rect: Rect) -> NDArray[np.float32]:
        return np.zeros((rect.height, rect.width, len(self._columns)), np.float32)

    def _sum(self, shot: Shot, rect: Rect, bench: Bench) -> Tally:
        """Trace all samples of a rectangle's pixels, and return their sums."""
        tally = make_tally(rect.width * rect.height, self._columns)
        for moment, world in shot.worlds:
            add_samples(
                world, rect.x0, rect.y0, rect.x1, rect.y1, moment.start, moment.stop, tally, bench, None
            )
        return tally

    def close(self) -> None:
        self._pool.shutdown(wait=True)
