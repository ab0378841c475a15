"""Answers the requests of `work.py` in the renderer process."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from mesh.engines.contract import Control, Files, Session
from mesh.engines.registry import engine
from mesh.engines.sampling import LiveSession, LiveShot, SummingSession
from mesh.engines.support.slices import Slicer
from mesh.engines.work import DenoiseView, DescribeScene, FinishSums, SampleView, SampleWork, SumSamples
from mesh.errors import MeshError
from mesh.model.live_view import current_frame
from mesh.model.manifest import Manifest
from mesh.model.units import Unit
from mesh.render.pixels import Payload
from mesh.sums.codec import decode_sums, encode_sums
from mesh.sums.noise import with_control
from mesh.sums.sums import RGBA, BadSums, Sums, merge
from mesh.wire.codec import encode_record

WorkResult = tuple[Unit, bytes | Payload | Files]


class CannotSample(MeshError):
    """The renderer {engine} cannot render {what}."""

    kind = "CannotSample"


class SampleWorker:
    """Serves one job's session, and remembers its speed from one request to the next."""

    def __init__(self, session: Session, manifest: Manifest) -> None:
        self._session = session
        self._manifest = manifest
        self._slicer = Slicer(engine(manifest.engine).sample_step)
        self._view_slicer, self._view_size = Slicer(), (0, 0)

    def answer(self, work: SampleWork, unit: Unit, pieces: Sequence[str], control: Control) -> WorkResult:
        """Return the unit that was done, and its result. Raises CannotSample, BadSums and the session's errors."""
        match work:
            case SumSamples():
                return self._sum_samples(work, unit, control)
            case FinishSums():
                picture = self._manifest.picture
                session, sums = self._summing(), _merged(pieces, (picture.width, picture.height))
                if (sums.frame, sums.total) != (unit.frame, self._manifest.traits.samples):
                    raise BadSums(reason="they belong to another frame or job")
                return unit, session.finish_sums(sums, control)
            case SampleView():
                return self._sample_view(work, unit, control)
            case DenoiseView(view=view, deltas=deltas):
                sums = _merged(pieces, (view.width, view.height))
                shot = LiveShot(current_frame(deltas, unit.frame), view, deltas, sums.total, guides=True)
                denoised = self._live().denoise_view(shot, sums, control)
                return unit, encode_sums(denoised.only(RGBA))
            case DescribeScene():
                return unit, encode_record(self._live().outline(unit.frame))

    def _sum_samples(self, work: SumSamples, unit: Unit, control: Control) -> WorkResult:
        session = self._summing()
        self._check_range(unit, self._manifest.traits.samples)

        def render(start: int, stop: int, control: Control) -> Sums:
            return with_control(session.render_samples(unit.frame, start, stop, control))

        return _encoded(unit, self._slicer.collect(unit, render, control, work.seconds, work.deadline))

    def _sample_view(self, work: SampleView, unit: Unit, control: Control) -> WorkResult:
        session, view = self._live(), work.view
        self._check_range(unit, work.total)
        if self._view_size != (view.width, view.height):
            self._view_slicer, self._view_size = Slicer(), (view.width, view.height)
        shot = LiveShot(current_frame(work.deltas, unit.frame), view, work.deltas, work.total, work.guides)
        sums = self._view_slicer.collect(unit, partial(session.render_view, shot), control, work.seconds)
        return _encoded(unit, sums)

    def _check_range(self, unit: Unit, total: int) -> None:
        if not 0 <= unit.start < unit.stop <= total:
            what = f"the samples {unit.start} to {unit.stop} of {total}"
            raise CannotSample(engine=self._manifest.engine, what=what)

    def _summing(self) -> SummingSession:
        if not isinstance(self._session, SummingSession):
            raise CannotSample(engine=self._manifest.engine, what="progressive stills")
        return self._session

    def _live(self) -> LiveSession:
        if not isinstance(self._session, LiveSession):
            raise CannotSample(engine=self._manifest.engine, what="live views")
        return self._session


def _encoded(unit: Unit, sums: Sums) -> WorkResult:
    return replace(unit, stop=unit.start + sums.count), encode_sums(sums)


def _merged(files: Sequence[str], size: tuple[int, int]) -> Sums:
    """Read the files one at a time, because sums are large."""
    sums: Sums | None = None
    for file in files:
        part = decode_sums(Path(file).read_bytes(), size)
        sums = part if sums is None else merge(sums, part)
    if sums is None:
        raise BadSums(reason="none of them has arrived")
    return sums
