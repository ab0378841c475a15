"""Refines the picture of one epoch: hands out its samples in ranges, and merges their sums.

Sums name their samples, and are merged only if none of those is in the picture yet. A range may therefore be handed out
again whenever it seems lost, and still no sample counts twice.
"""

from __future__ import annotations

import math

from mesh.lazy.dataclasses import dataclass
from mesh.live.context import LiveContext
from mesh.live.sending import PictureSender
from mesh.live.viewer.denoising import Denoising
from mesh.live.viewer.loans import Loan, Loans
from mesh.live.viewer.previews import coarse_size
from mesh.model.ids import NodeId
from mesh.model.live_view import Deltas
from mesh.model.samples import SampleSet
from mesh.sums.sums import Sums, merge
from mesh.wire.live import LiveId, LiveTarget, PictureLabel, PictureRole, RenderedRange

_TASKS_AHEAD = 2
"""A machine holds this many tasks, so that it never waits for the next one."""
_MIN_RANGE_SECONDS, _MAX_RANGE_SECONDS = 0.15, 2.0
_MIN_TIMEOUT, _FIRST_TURNAROUND = 2.0, 5.0


@dataclass(slots=True, eq=False)
class _Range:
    """Samples that were handed out and are not merged yet."""

    loan: Loan
    start: int
    stop: int
    granted_at: float
    is_rendered: bool = False

    @property
    def samples(self) -> SampleSet:
        return SampleSet.of(self.start, self.stop)


class Refinement:
    def __init__(
        self,
        context: LiveContext,
        sender: PictureSender,
        loans: Loans,
        session: LiveId,
        target: LiveTarget,
        deltas: Deltas,
        divisor: int,
    ) -> None:
        """`divisor` is the factor by which the coarse picture that is shown was reduced."""
        self._context, self._loans = context, loans
        self.target, self._deltas = target, deltas
        self._pixels = target.view.width * target.view.height
        self._began_at = context.now
        powers = range(divisor.bit_length() - 2, 0, -1)
        self._coarse_sizes = [coarse_size(target.view, 1 << power) for power in powers]
        self._has_begun = False
        self._free = SampleSet.of(0, target.total)
        """The samples that are neither merged nor handed out."""
        self._ranges: list[_Range] = []
        self.denoising = Denoising(context, sender, loans, session, target, deltas)
        self.merged: Sums | None = None
        self.rendered_by: dict[NodeId, str] = {}
        """The names of the machines that have rendered a range."""

    @property
    def samples(self) -> SampleSet:
        return SampleSet() if self.merged is None else self.merged.samples

    @property
    def is_sampled(self) -> bool:
        return self.samples.count == self.target.total

    @property
    def is_done(self) -> bool:
        return self.is_sampled and self.denoising.is_done

    def check(self) -> None:
        assert not self._free.overlaps(self.samples), "merged samples would be rendered again"
        known = self._free | self.samples
        for granted in self._ranges:
            known |= granted.samples
        assert known == SampleSet.of(0, self.target.total), "samples were lost"

    # --- events ---------------------------------------------------------------------------------------

    def wants(self, sender: NodeId, label: PictureLabel) -> bool:
        """Return whether a picture is still useful: it has this epoch, comes from one of the session's
        machines, and fits its role."""
        target, size = self.target, (label.width, label.height)
        if label.epoch != target.epoch or not self._loans.is_source(sender):
            return False
        if label.role is PictureRole.COARSE:
            return self.merged is None and size in self._coarse_sizes
        if size != (target.view.width, target.view.height):
            return False
        if label.role is PictureRole.DENOISED:
            return self.denoising.expects(sender, label.samples)
        return (
            label.guides == target.denoise
            and label.samples.runs[-1][1] <= target.total
            and not self.is_sampled
        )

    def on_sums(self, sums: Sums) -> None:
        """Merge sums into the picture, unless a sample would count twice.

        In that case the sums are dropped, and the rendered ranges that they cover are handed out again.
        """
        if sums.samples.overlaps(self.samples):
            for granted in [granted for granted in self._ranges if granted.samples.overlaps(sums.samples)]:
                if granted.is_rendered:
                    self._take_back(granted)
            return
        self.merged = sums if self.merged is None else merge(self.merged, sums)
        self._free -= sums.samples
        self._retire_merged_ranges()

    def on_rendered(self, loan: Loan, rendered: RenderedRange) -> None:
        """Record that a machine has rendered a range: measure its speed, and free the samples that it has left out."""
        if rendered.start >= rendered.stop:
            return
        loan.pixel_seconds = max(1e-12, rendered.seconds / (rendered.stop - rendered.start) / self._pixels)
        loan.is_timed, self.rendered_by[loan.node] = True, loan.lender.name
        for granted in self._ranges:
            if granted.loan is loan and granted.start == rendered.start and rendered.stop <= granted.stop:
                if rendered.stop < granted.stop:
                    self._free |= SampleSet.of(rendered.stop, granted.stop) - self.samples
                granted.stop, granted.is_rendered = rendered.stop, True
        self._retire_merged_ranges()

    # --- handing out work -----------------------------------------------------------------------------

    def advance(self) -> None:
        """Reclaim the ranges of lost machines, start denoising if it is due, and keep every ready machine
        supplied with ranges.

        Overdue ranges are reclaimed only once no free samples are left.
        """
        if self.is_done:
            return
        for granted in [granted for granted in self._ranges if not granted.is_rendered]:
            if not self._loans.is_current(granted.loan):
                self._take_back(granted)
        ready = self._loans.ready(self._pixels)
        if not ready:
            return
        self._loans.direct_relays(self.target)
        if not self._has_begun:
            self._has_begun = True
            self._request_coarse(ready)
        self.denoising.advance(self.merged, ready)
        ready = [loan for loan in ready if not self.denoising.occupies(loan)] or ready
        if not self._free.count:
            self._reclaim_overdue(ready)
        for depth in range(_TASKS_AHEAD):
            for loan in ready:
                if self._free.count and self._load(loan) <= depth:
                    self._grant(loan, len(ready))

    def _load(self, loan: Loan) -> int:
        """Return how many unfinished tasks of this epoch a machine has."""
        return len(loan.queued) if loan.epoch == self.target.epoch else 0

    def _request_coarse(self, ready: list[Loan]) -> None:
        """Request coarse pictures, each twice the size of the last, unless a full-size sample is known to be quick."""
        if not ready[0].is_timed or ready[0].pixel_seconds * self._pixels > _MIN_RANGE_SECONDS:
            for place, size in enumerate(self._coarse_sizes):
                self._loans.send_task(ready[place % len(ready)], self.target, self._deltas, (0, 1), size)

    def _grant(self, loan: Loan, machines: int) -> None:
        """Give a machine the next range of free samples. A machine that has not been timed gets one
        sample.

        Ranges grow as the picture converges, because each costs a transfer. They shrink again towards the
        total, so that all `machines` get a share.
        """
        now = self._context.now
        seconds = min(max((now - self._began_at) / 4, _MIN_RANGE_SECONDS), _MAX_RANGE_SECONDS)
        share = math.ceil(self._free.count / machines / _TASKS_AHEAD)
        count = max(1, min(int(seconds / loan.pixel_seconds / self._pixels), share)) if loan.is_timed else 1
        start, end = self._free.runs[0]
        granted = _Range(loan, start, min(end, start + count), now)
        self._free -= granted.samples
        self._ranges.append(granted)
        self._loans.send_task(loan, self.target, self._deltas, (granted.start, granted.stop))

    def _reclaim_overdue(self, ready: list[Loan]) -> None:
        """Free the ranges that an idle machine would have delivered several times over."""
        idle = [loan.turnaround or _FIRST_TURNAROUND for loan in ready if not self._load(loan)]
        if idle:
            timeout = _MIN_TIMEOUT + 3 * min(idle)
            for granted in [
                granted for granted in self._ranges if self._context.reached(granted.granted_at + timeout)
            ]:
                self._take_back(granted)
                if not granted.is_rendered:  # it is at least this slow
                    min_pixel_seconds = timeout / (granted.stop - granted.start) / self._pixels
                    granted.loan.pixel_seconds = max(granted.loan.pixel_seconds, min_pixel_seconds)

    def _take_back(self, taken: _Range) -> None:
        self._ranges.remove(taken)
        self._free |= taken.samples - self.samples

    def _retire_merged_ranges(self) -> None:
        """Forget the ranges that are completely merged, and record their machines' turnaround."""
        for granted in [granted for granted in self._ranges if not (granted.samples - self.samples).count]:
            granted.loan.turnaround = self._context.now - granted.granted_at
            self._ranges.remove(granted)
