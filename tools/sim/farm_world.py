"""The disks and engines of simulated nodes, which perform effects such as Fetch, Render and Persist.

A disk survives restarts, but a kill may lose the last records written. An engine renders one unit at a
time, with its buckets in ascending order, and reports progress.
"""

from __future__ import annotations

import math
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial

from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.lanes import OPEN_JOBS
from mesh.model.manifest import Manifest
from mesh.model.scene_parts import FileSelection, FrameRange, SceneParts
from mesh.model.units import Unit
from mesh.sched.events import RestoredRecord
from mesh.wire.effects import (
    Attempt,
    BlobFailed,
    BlobReady,
    Compare,
    Compared,
    DropBlob,
    Effect,
    FailRender,
    Fetch,
    MergeSums,
    Persist,
    Pin,
    Render,
    RenderDone,
    RenderEnded,
    RenderFailed,
    RenderProgress,
    RenderWorking,
    Shorten,
    StopRender,
    StoreBlob,
    Unpin,
)
from tools.sim.disks import Disk
from tools.sim.host import Host
from tools.sim.pixels import HashedPictures, Pictures, is_small
from tools.sim.rendering import Rendering, Stuck
from tools.sim.simulation import Simulation
from tools.sim.sums import SimulatedSums
from tools.sim.transfers import Transfers
from tools.sim.uplinks import Uplinks

PIXEL_BYTES = 100_000
SMALL_BYTES = 100
"""The size of about half of all results. These are sent inline with the request to replicate them."""
WORKING_SECONDS = 5.0
"""The interval between the heartbeats of an engine that is computing."""
_ROUNDING = 1e-6
"""A wait of fewer seconds counts as over, because adding it to the clock might not advance the clock."""
STORE_SECONDS = 0.005
"""The time from the end of rendering until the result is durable."""
_MERGE_SECONDS = 0.1
_SAMPLE_REPORTS = (0.02, 0.1, 0.4, 0.7)


@dataclass(slots=True)
class FarmWorld:
    """Performs the scheduler's effects. Scenarios set its fields to inject faults, and read its counters."""

    rng: random.Random
    bucket_seconds: Callable[[int, JobId, int], float]
    """(host, job, frame) -> seconds."""
    fails: Callable[[int, Unit], str | None] = lambda _host, _unit: None
    """Returns the reason why a unit fails on a host, or None."""
    lineage: Callable[[int, Render], bytes] = lambda _host, _effect: b""
    """What a host states for a unit of a chained job."""
    scene_too_large: Callable[[int], int] = lambda _host: 0
    """Returns the minimum bytes that a scene needs if the host has too little memory, and 0 otherwise."""
    opening_seconds: Callable[[int], float] = lambda _host: 0.0
    """Returns how long a host takes to load a scene that is not open. Infinity means that it hangs."""
    stuck: Callable[[int, Render], Stuck | None] = lambda _host, _effect: None
    """Whether a host's renderer shows no progress for a while before it renders a unit."""
    open_scenes: int = OPEN_JOBS
    """The number of scenes that a host keeps open."""
    loading: float = 0.0
    """Seconds that all hosts have spent on opening scenes."""
    lies: Callable[[int, Unit], bool] = lambda _host, _unit: False
    """Returns whether a host produces an incorrect result for a unit."""
    postpones: Callable[[int, Digest], bool] = lambda _host, _root: False
    """Whether a host has no room for a scene yet."""
    post_processing_seconds: float = 0.5
    """The duration of post-processing, for frames that have it."""
    post_processing_slowness: Callable[[int], float] = lambda _host: 1.0
    steps: int = 10
    """The number of progress reports for a unit. With 0, the engine is silent until it is done."""
    reports_samples: bool = False
    """Whether an engine also reports progress within a unit of one bucket, as Blender does for a whole frame."""
    measures: bool = False
    """Whether an engine reports a unit's time as soon as it ends, and not only with the stored result."""
    fetch_seconds: float = 0.005
    transfers: Transfers = field(default_factory=Transfers)
    uplinks: Uplinks = field(default_factory=Uplinks)
    torn: float = 0.0
    """The probability that a kill loses the last few records written."""
    lacking: int = 0
    """How often a unit started without one of its pieces on disk. Only a disk that loses blobs causes
    that."""
    result_bytes: Callable[[JobId, Unit], int] = lambda _job, _unit: 0
    """The size of a result, if it matters."""
    rendered: int = 0
    """The number of buckets rendered, including duplicates."""
    pictures: Pictures = field(default_factory=HashedPictures)
    sums: SimulatedSums = field(default_factory=SimulatedSums)
    sizes: dict[Digest, int] = field(default_factory=dict)
    """The sizes of the blobs that take space on a finite disk."""
    started: list[tuple[float, int, Unit]] = field(default_factory=list)
    disks: dict[int, Disk] = field(default_factory=dict)
    busy: dict[int, float] = field(default_factory=dict)
    """Seconds each host has spent rendering."""
    spent: dict[JobId, float] = field(default_factory=dict)
    """Seconds all hosts have spent on each job."""
    split: dict[Digest, tuple[FrameRange, ...]] = field(default_factory=dict)
    """The scenes that are split. A disk has each part under the key of its selection."""
    _opened: dict[tuple[int, int], dict[Digest, float]] = field(default_factory=dict)
    """By host and process run, the time at which each scene has loaded. The most recently used is
    last."""
    _engines: dict[int, dict[Attempt, Rendering]] = field(default_factory=dict)
    """Each host's queue of units. The first one is being rendered."""
    _written: dict[int, list[tuple[JobId, tuple[str, ...]]]] = field(default_factory=dict)

    def disk(self, host: Host) -> Disk:
        return self.disks.setdefault(host.place.index, Disk())

    def records(self, host: Host) -> tuple[RestoredRecord, ...]:
        """Return the records that `host` restores when it boots, in key order."""
        found = sorted(self.disk(host).records.items(), key=lambda item: item[0])
        return tuple(RestoredRecord(job, key, record) for (job, key), record in found)

    def booted(self, simulation: Simulation, host: Host) -> None:
        pass

    def killed(self, simulation: Simulation, host: Host) -> None:  # noqa: ARG002  # the World's signature
        index = host.place.index
        self._engines.pop(index, None)
        if self.torn and self.rng.random() < self.torn:
            for written in self._written.get(index, [])[-self.rng.randrange(1, 6) :]:
                self.disk(host).records.pop(written, None)

    def perform(self, simulation: Simulation, host: Host, effect: Effect) -> None:
        disk = self.disk(host)
        match effect:
            case Fetch():
                self._fetch(simulation, host, effect)
            case DropBlob(root):
                self.transfers.drop(host, root)
            case StoreBlob(job, root):
                if disk.full:
                    simulation.deliver(host, BlobFailed(root, "the disk is full"), STORE_SECONDS)
                else:
                    disk.blobs[root] = None
                    disk.pins.setdefault(root, {})[job] = None
                    simulation.deliver(host, BlobReady(root), STORE_SECONDS)
            case Render():
                self._render(simulation, host, effect)
            case Shorten(_, unit, attempt, stop):
                rendering = self._engine(host).get(attempt)
                if rendering is not None:
                    in_progress = rendering.effect.seconds is not None  # a sample is always completed
                    rendering.stop = min(rendering.stop, max(stop, unit.start + rendering.done + in_progress))
            case StopRender():
                self._dequeue(simulation, host, effect.attempt)
            case FailRender(job, unit, attempt, reason):
                if attempt in self._engine(host):
                    self._dequeue(simulation, host, attempt)
                    simulation.deliver(host, RenderFailed(job, unit, attempt, reason))
            case Persist():
                self._persist(host, effect)
            case Compare():
                equal = self.pictures.alike(effect)
                found = Compared(effect.job, effect.renderer, effect.pixels, effect.piece, equal)
                simulation.deliver(host, found)
            case MergeSums():
                simulation.deliver(host, self.sums.merge(effect, disk.blobs), _MERGE_SECONDS)
            case Pin(job, root):
                disk.pins.setdefault(root, {})[job] = None
            case Unpin():
                disk.unpin(effect)
            case _:
                raise TypeError(f"the farm's world cannot perform {effect}")

    # --- disks --------------------------------------------------------------------------------------

    def _persist(self, host: Host, effect: Persist) -> None:
        """Write a record. An empty key deletes all of the job's records, and a record of None deletes one."""
        records = self.disk(host).records
        if not effect.key:
            for key in [key for key in records if key[0] == effect.job]:
                del records[key]
        elif effect.record is None:
            records.pop((effect.job, effect.key), None)
        else:
            records[effect.job, effect.key] = effect.record
            if self.torn:
                self._written.setdefault(host.place.index, []).append((effect.job, effect.key))

    def _fetch(self, simulation: Simulation, host: Host, effect: Fetch) -> None:
        """Simulate a fetch. The holders and the disk are checked when the transfer ends, since they may
        change."""
        disk = self.disk(host)
        if effect.root in disk.blobs or (effect.root in disk.files and self._store(disk, effect.root)):
            simulation.deliver(host, BlobReady(effect.root, self.parts(host, effect.root)))
            return
        life = host.process_run

        def arrive() -> None:
            if host.process_run != life or not host.running:
                return
            asked = self._reachable(simulation, host, effect)
            if disk.full:
                simulation.deliver(host, BlobFailed(effect.root, "the disk is full"))
            elif not any(self.disk(other).serves(effect.root) for other in asked):
                lacking = tuple(other.place.node for other in (host, *asked))
                simulation.deliver(host, BlobFailed(effect.root, "nobody has it", lacking))
            elif self.postpones(host.place.index, effect.root):
                simulation.deliver(host, BlobFailed(effect.root, "no room yet", is_postponed=True))
            elif self._store(disk, effect.root):
                simulation.deliver(host, BlobReady(effect.root, self.parts(host, effect.root)))
            else:
                simulation.deliver(host, BlobFailed(effect.root, "the disk is full"))

        def begin() -> None:
            size = self.sizes.get(effect.root, 0) if self.uplinks.lines else 0
            reachable = self._reachable(simulation, host, effect) if size else []
            holders = [other for other in reachable if self.disk(other).serves(effect.root)]
            if holders:
                self.uplinks.send(simulation, holders, host, effect.root, size, arrive)
            else:
                self.transfers.begin(simulation, host, effect.root, arrive)

        simulation.at(simulation.now + self.fetch_seconds, begin)

    def part_keys(self, scene: Digest) -> list[Digest]:
        numbers = range(len(self.split.get(scene, ())))
        return [FileSelection(scene, NodeId(b""), number).key for number in numbers]

    def parts(self, host: Host, scene: Digest) -> SceneParts | None:
        """Return what a host's disk reports about a scene that is split."""
        if scene not in self.split:
            return None
        blobs, keys = self.disk(host).blobs, enumerate(self.part_keys(scene))
        return SceneParts(self.split[scene], sum(1 << number for number, key in keys if key in blobs))

    def _reachable(self, simulation: Simulation, host: Host, effect: Fetch) -> list[Host]:
        """Return the holders that are running and that `host` can connect to."""
        others = (simulation.host_of(node) for node in effect.holders)
        return [
            holder
            for holder in others
            if holder.running and simulation.network.connectable(host.place.index, holder.place.index)
        ]

    def _store(self, disk: Disk, root: Digest) -> bool:
        return disk.store(root, self.sizes.get(root, 0))

    @property
    def rendering(self) -> list[int]:
        """The hosts whose engines have something to render."""
        return [index for index, engine in self._engines.items() if engine]

    # --- engines ------------------------------------------------------------------------------------

    def _engine(self, host: Host) -> dict[Attempt, Rendering]:
        return self._engines.setdefault(host.place.index, {})

    def _render(self, simulation: Simulation, host: Host, effect: Render) -> None:
        """Assert that the host has the unit's scene files, and queue the unit on its engine."""
        blobs = self.disk(host).blobs
        assert effect.manifest.scene_root in blobs, (
            f"node {host.place.index} was asked to render without the scene"
        )
        if parts := self.parts(host, effect.manifest.scene_root):
            assert not parts.read_by(effect.unit.frame) & ~(parts.here & effect.parts), (
                "a frame lacks its files"
            )
        needs_pieces = (
            self._is_post_processing(effect.manifest, effect.unit.start) or effect.manifest.inputs is not None
        )
        assert bool(effect.pieces) == needs_pieces, (
            "a unit lacks the pieces that it needs, or has pieces that it does not need"
        )
        engine = self._engine(host)
        engine[effect.attempt] = rendering = Rendering(effect, effect.unit.stop, simulation.now)
        if len(engine) == 1:
            self._begin(simulation, host, rendering)

    def _dequeue(self, simulation: Simulation, host: Host, attempt: Attempt) -> None:
        """Remove a unit from the engine's queue. If it was being rendered, start the next one."""
        engine = self._engine(host)
        was_first = bool(engine) and next(iter(engine)) == attempt
        if engine.pop(attempt, None) is not None and was_first and engine:
            self._begin(simulation, host, next(iter(engine.values())))

    def _begin(self, simulation: Simulation, host: Host, rendering: Rendering) -> None:
        """Start the unit at the head of the queue, unless a piece is missing or a failure is injected."""
        effect = rendering.effect
        self.started.append((simulation.now, host.place.index, effect.unit))
        rendering.began = simulation.now
        if not all(piece in self.disk(host).blobs for piece in effect.pieces):
            self.lacking += 1
            lost = RenderFailed(effect.job, effect.unit, effect.attempt, "a piece is gone", unstored=True)
            self._end(simulation, host, rendering, lost)
            return
        reason = self.fails(host.place.index, effect.unit)
        needs = self.scene_too_large(host.place.index)
        if needs:
            reason = "the scene does not fit into memory"
        if reason is not None:
            failed = RenderFailed(effect.job, effect.unit, effect.attempt, reason, scene_needs=needs)
            self._after(
                simulation, host, rendering, 0.05, lambda: self._end(simulation, host, rendering, failed)
            )
            return
        self._open(simulation, host, rendering)

    def _open(self, simulation: Simulation, host: Host, rendering: Rendering) -> None:
        """Load the scene if necessary, and then render. Send heartbeats while it loads, unless it hangs."""
        effect = rendering.effect
        seconds = self.opening_seconds(host.place.index)
        scenes, scene = (
            self._opened.setdefault((host.place.index, host.process_run), {}),
            effect.manifest.scene_root,
        )
        if scene not in scenes:
            rendering.load_seconds = seconds
            self.loading += seconds
        scenes[scene] = scenes.pop(scene, simulation.now + seconds)
        if len(scenes) > self.open_scenes:
            del scenes[next(iter(scenes))]
        left = scenes[scene] - simulation.now
        if left == math.inf:
            return
        if left < _ROUNDING:
            self._wait_while_stuck(simulation, host, rendering, self.stuck(host.place.index, effect))
            return

        def heartbeat() -> None:
            simulation.deliver(host, RenderWorking(effect.job, effect.unit, effect.attempt))
            self._open(simulation, host, rendering)

        self._after(simulation, host, rendering, min(left, WORKING_SECONDS), heartbeat)

    def _wait_while_stuck(
        self, simulation: Simulation, host: Host, rendering: Rendering, stuck: Stuck | None
    ) -> None:
        """Render once the renderer is no longer stuck. Until then, send the events that a real one would."""
        if stuck is None or stuck.seconds <= 0:
            self._render_chunk(simulation, host, rendering)
            return
        effect, rest = rendering.effect, replace(stuck, seconds=stuck.seconds - WORKING_SECONDS)

        def heartbeat() -> None:
            if stuck.computes:
                simulation.deliver(host, RenderWorking(effect.job, effect.unit, effect.attempt))
            if stuck.pass_seconds:
                fraction = (simulation.now - rendering.began) / stuck.pass_seconds % 1.0
                simulation.deliver(host, RenderProgress(effect.job, effect.unit, effect.attempt, fraction))
            self._wait_while_stuck(simulation, host, rendering, rest)

        self._after(simulation, host, rendering, WORKING_SECONDS, heartbeat)

    def _render_chunk(self, simulation: Simulation, host: Host, rendering: Rendering) -> None:
        """Render the next few buckets, and then report progress or finish the unit."""
        effect = rendering.effect
        unit = effect.unit
        chunk = max(1, unit.size // self.steps) if self.steps else unit.size
        count = min(chunk, rendering.left) if effect.seconds is None else 1
        seconds = count * self.bucket_seconds(host.place.index, effect.job, unit.frame)
        if count and self._is_post_processing(effect.manifest, unit.start + rendering.done + count - 1):
            last_step = self.post_processing_seconds * self.post_processing_slowness(host.place.index)
            seconds = seconds * (count - 1) / count + last_step

        def step() -> None:
            now_count = min(count, rendering.left)
            rendering.done += now_count
            self.rendered += now_count
            self.busy[host.place.index] = self.busy.get(host.place.index, 0.0) + seconds
            self.spent[effect.job] = self.spent.get(effect.job, 0.0) + seconds
            is_due = effect.seconds is not None and simulation.now - rendering.began >= effect.seconds
            if rendering.left <= 0 or is_due:
                self._finish(simulation, host, rendering)
                return
            fraction = rendering.done / unit.size
            simulation.deliver(host, RenderProgress(effect.job, unit, effect.attempt, fraction))
            self._render_chunk(simulation, host, rendering)

        if self.reports_samples and unit.size == 1:
            for fraction in _SAMPLE_REPORTS:
                report = RenderProgress(effect.job, unit, effect.attempt, fraction)
                self._after(
                    simulation, host, rendering, fraction * seconds, partial(simulation.deliver, host, report)
                )
        self._after(simulation, host, rendering, seconds, step)

    def _is_post_processing(self, job_manifest: Manifest, bucket: int) -> bool:
        """Return whether this position stands for a frame's post-processing."""
        return (
            job_manifest.picture.has_last_step or job_manifest.is_progressive
        ) and bucket == job_manifest.divisions

    def _finish(self, simulation: Simulation, host: Host, rendering: Rendering) -> None:
        """Store the result of the buckets that were rendered and report it, or report a full disk."""
        effect = rendering.effect
        unit = Unit(effect.unit.frame, effect.unit.start, effect.unit.start + rendering.done)
        full = RenderFailed(effect.job, unit, effect.attempt, "the disk is full", unstored=True)
        if self.disk(host).full:
            self._end(simulation, host, rendering, full)
            return
        render = self.sums.render if effect.manifest.is_progressive else self.pictures.render
        pixels = render(effect, unit, false=self.lies(host.place.index, unit))
        size, block = (SMALL_BYTES, b"root") if is_small(pixels) else (PIXEL_BYTES, b"")
        if large := self.result_bytes(effect.job, unit):
            size, block, self.sizes[pixels] = large, b"", large
        if not self._store(self.disk(host), pixels):
            self._end(simulation, host, rendering, full)
            return
        seconds = simulation.now - rendering.began - rendering.load_seconds
        measured = seconds if effect.manifest.is_progressive or self.measures else 0.0
        simulation.deliver(
            host, RenderEnded(effect.job, unit, effect.attempt, size, measured, rendering.load_seconds)
        )
        self.disk(host).fresh = pixels
        lineage = self.lineage(host.place.index, effect)
        done = RenderDone(effect.job, unit, effect.attempt, pixels, size, seconds, block, lineage=lineage)
        self._dequeue(simulation, host, effect.attempt)
        simulation.deliver(host, done, STORE_SECONDS)

    def _end(self, simulation: Simulation, host: Host, rendering: Rendering, event: object) -> None:
        self._dequeue(simulation, host, rendering.effect.attempt)
        simulation.deliver(host, event)

    def _after(
        self,
        simulation: Simulation,
        host: Host,
        rendering: Rendering,
        seconds: float,
        action: Callable[[], None],
    ) -> None:
        """Call `action` after `seconds` unless the rendering was stopped. A paused host defers the call."""
        attempt = rendering.effect.attempt

        def later() -> None:
            if self._engine(host).get(attempt) is not rendering:
                return
            if host.paused:
                simulation.at(simulation.now + 0.5, later)
            else:
                action()

        simulation.at(simulation.now + seconds, later)
