"""An engine that only sleeps and hashes, for the scheduler's tests and benchmarks.

A whole frame takes `milliseconds`, and a bucket takes its share of that. The environment variable
MESH_TEST_SLOWNESS multiplies the time, to simulate a slower machine. The result is a digest of the request,
so equal units have equal bytes on every node.

With post-processing, the pieces of a frame are pixels, and the finished frame is a digest of all of them,
which does not depend on how the frame was split. A second file lists the pieces.

In a progressive still or a live view, all samples together take `milliseconds` at the job's size. See
`sampling.py`.
"""

from __future__ import annotations

import hashlib
import os
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated

from mesh.engines.contract import (
    Build,
    Control,
    Engine,
    File,
    Files,
    GivenUp,
    Needed,
    Plan,
    Scene,
    Session,
    Wish,
)
from mesh.engines.options import option
from mesh.engines.sampling import LiveSession, LiveShot, SummingSession
from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import Range
from mesh.model.features import Feature
from mesh.model.live_view import LiveView, SceneOutline
from mesh.model.samples import SampleNumber, SampleSet
from mesh.model.traits import Picture, Traits
from mesh.model.units import Unit

if TYPE_CHECKING:  # imports numpy
    from mesh.render.pixels import Payload
    from mesh.sums.sums import Sums

SLOWNESS = "MESH_TEST_SLOWNESS"
PLANES = ("R", "G", "B")
DEFAULT_SAMPLES = 64
_NAP_SECONDS = 0.1
"""The interval between checks for cancellation, so that a unit stops promptly however long its buckets
take."""


@dataclass(frozen=True, slots=True)
class Options:
    milliseconds: Annotated[int, Range(0, 1 << 31)] = option(64, "How long a frame takes.")
    seed: int = option(0, "Seed that changes the results.")
    last_step: Annotated[int, Range(0, 1 << 31)] = option(
        0, "How long post-processing of a whole frame takes. Default: no post-processing."
    )
    samples: SampleNumber = option(
        0, "Samples of a progressive still or a live view. Default: 64.", feature=Feature.PROGRESSIVE
    )


class Sleep(Engine[Options]):
    name = "sleep"
    about = "nothing; it only waits, for testing"
    options = Options
    runs_programs = False
    sums_samples = True
    renders_live = True

    def builds(self, settings: Mapping[str, object]) -> tuple[Build, ...]:  # noqa: ARG002 - it has none
        return (Build("sleep-2"),)

    def plan(self, wish: Wish[Options]) -> Plan[Options]:
        width, height = wish.size or (64, 64)
        picture = Picture(width, height, 16, files=("*.0.txt",))
        if wish.options.last_step:
            picture = Picture(width, height, 16, PLANES, ("*.txt", "*.pieces.txt"), has_last_step=True)
        options = wish.options
        if wish.progressive:
            options = replace(options, samples=options.samples or DEFAULT_SAMPLES)
            files = picture.files if options.last_step else ()
            picture = replace(picture, planes=(*PLANES, "A"), files=files)
        return Plan((Needed(wish.scene.name, wish.scene),), wish.frames or (1,), picture, options)

    def traits(self, options: Options) -> Traits:
        return Traits(samples=options.samples)

    def open(self, scene: Scene[Options]) -> Session:
        return Finishing(scene) if scene.picture.has_last_step else Sleeping(scene)


class Sleeping(SummingSession, LiveSession):
    def __init__(self, scene: Scene[Options]) -> None:
        self._seed, self._picture = scene.options.seed, scene.picture
        self._slowness = float(os.environ.get(SLOWNESS, "1"))
        self._bucket_seconds = self._slowness * scene.options.milliseconds / 1000 / scene.picture.grid.count
        self._frame_seconds = self._slowness * scene.options.milliseconds / 1000
        self._step_seconds = self._slowness * scene.options.last_step / 1000
        self._samples = scene.options.samples or DEFAULT_SAMPLES

    def render_samples(self, frame: int, start: int, stop: int, control: Control) -> Sums:
        from mesh.engines.sleep.sampling import expected_sums

        seconds = self._frame_seconds * (stop - start) / self._samples
        _sleep_until(time.monotonic() + seconds, Unit(frame, start, stop), control)
        size = self._picture.width, self._picture.height
        return expected_sums(frame, self._samples, SampleSet.of(start, stop), size, self._seed)

    def finish_sums(self, sums: Sums, control: Control) -> Payload | Files:
        from mesh.engines.sleep.sampling import finished_frame

        _sleep_until(time.monotonic() + self._step_seconds, Unit(sums.frame, 0, 1), control)
        return finished_frame(sums, self._picture, self._seed)

    def outline(self, frame: int) -> SceneOutline:  # noqa: ARG002 - nothing moves
        width, height = self._picture.width, self._picture.height
        matrix = (1.0, 0.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 0.0, 1.0, 5.0)
        view = LiveView(width, height, matrix, 0.5, 0.5 * height / width)
        denoise = self._picture.has_last_step
        return SceneOutline((-1.0, -1.0, -1.0), (1.0, 1.0, 1.0), view, "y", self._samples, denoise)

    def render_view(self, shot: LiveShot, start: int, stop: int, control: Control) -> Sums:
        from mesh.engines.sleep.sampling import view_sums

        area = shot.view.width * shot.view.height / (self._picture.width * self._picture.height)
        seconds = self._frame_seconds * area * (stop - start) / shot.total
        _sleep_until(time.monotonic() + seconds, Unit(shot.frame, start, stop), control)
        return view_sums(shot, start, stop)

    def denoise_view(self, shot: LiveShot, sums: Sums, control: Control) -> Sums:
        from mesh.engines.sleep.sampling import marked_as_denoised

        _sleep_until(time.monotonic() + self._step_seconds, Unit(shot.frame, 0, 1), control)
        return marked_as_denoised(sums)

    def render(self, unit: Unit, control: Control) -> Payload | Files:
        slept = self._sleep(unit, unit.stop, control)
        digest = hashlib.sha256()
        for bucket in range(slept.start, slept.stop):
            digest.update(f"{self._seed}/{unit.frame}/{bucket};".encode())
        return Files(slept, (File(f"*.{unit.start}.txt", digest.digest()),))

    def _sleep(self, unit: Unit, stop: int, control: Control) -> Unit:
        """Sleep for each of the unit's buckets before `stop` that is still wanted, and return the range
        that was covered. Raises GivenUp."""
        began = time.monotonic()
        bucket = unit.start
        while bucket < min(stop, control.limit()):
            # Sleep until a deadline rather than for a duration, so that the overshoots do not accumulate.
            _sleep_until(began + (bucket + 1 - unit.start) * self._bucket_seconds, unit, control)
            bucket += 1
            control.progress((bucket - unit.start) / unit.size)
        if bucket == unit.start:
            raise GivenUp
        return Unit(unit.frame, unit.start, bucket)


class Finishing(Sleeping):
    """A session whose frames have a post-processing step."""

    def render(self, unit: Unit, control: Control) -> Payload | Files:
        buckets = self._picture.grid.count
        slept = self._sleep(unit, min(unit.stop, buckets), control)
        pixels = self._pixels(slept)
        if slept.stop == buckets < min(unit.stop, control.limit()):
            try:
                return self.finish(unit.frame, [pixels], control)
            except GivenUp:
                if control.limit() <= unit.start:
                    raise
        return pixels

    def finish(self, frame: int, pieces: Sequence[Payload], control: Control) -> Files:
        last = Unit(frame, self._picture.grid.count, self._picture.positions)
        _sleep_until(time.monotonic() + self._step_seconds, last, control)
        digest = hashlib.sha256(b"".join(bucket.tobytes() for piece in pieces for bucket in piece.buckets))
        made_of = " ".join(f"{piece.unit.start}-{piece.unit.stop}" for piece in pieces)
        files = File("*.txt", digest.hexdigest().encode()), File("*.pieces.txt", made_of.encode())
        return Files(Unit(frame, 0, self._picture.positions), files)

    def _pixels(self, unit: Unit) -> Payload:
        import numpy as np  # only sessions that produce pixels need it

        from mesh.render.pixels import Payload

        def bucket(index: int) -> np.ndarray[tuple[int, int, int], np.dtype[np.float32]]:
            rect = self._picture.grid.rect(index)
            shown = np.array([self._seed, unit.frame, index], np.float32)
            return np.broadcast_to(shown, (rect.height, rect.width, len(PLANES))).copy()

        return Payload(unit, self._picture.grid, PLANES, tuple(map(bucket, range(unit.start, unit.stop))))


def _sleep_until(due: float, unit: Unit, control: Control) -> None:
    while (pause := due - time.monotonic()) > 0:  # even sleep(0) would yield the processor
        if control.limit() <= unit.start:
            raise GivenUp
        time.sleep(min(pause, _NAP_SECONDS))
