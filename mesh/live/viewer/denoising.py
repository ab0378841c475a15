"""Has a worker denoise the merged sums of one epoch. The viewer's own machine may lack the renderer."""

from __future__ import annotations

import math

from mesh.live.context import LiveContext
from mesh.live.pictures import LivePicture
from mesh.live.sending import PictureSender
from mesh.live.viewer.loans import Loan, Loans
from mesh.model.ids import NodeId
from mesh.model.live_view import Deltas
from mesh.model.samples import SampleSet
from mesh.sums.sums import Sums
from mesh.wire.live import LiveId, LiveTarget, PictureRole

_FIRST_SAMPLES = 16
"""The picture is denoised at this many samples, at four times as many and so on, and at the total."""
_PATIENCE_SECONDS = 15.0
"""A second machine is asked after this long without a result, and a third after twice as long again."""


class Denoising:
    def __init__(
        self,
        context: LiveContext,
        sender: PictureSender,
        loans: Loans,
        session: LiveId,
        target: LiveTarget,
        deltas: Deltas,
    ) -> None:
        self._context, self._sender, self._loans = context, sender, loans
        self._session, self._target, self._deltas = session, target, deltas
        self._noisy: Sums | None = None
        """The sums that are being denoised."""
        self._asked: list[Loan] = []
        self._overdue_at = 0.0
        self.samples = 0
        """The number of samples in the last denoised picture."""
        self.error = ""
        """Set while no machine is able to denoise."""

    @property
    def is_done(self) -> bool:
        return not self._target.denoise or self.samples == self._target.total or bool(self.error)

    def occupies(self, loan: Loan) -> bool:
        return loan in self._asked

    def expects(self, sender: NodeId, samples: SampleSet) -> bool:
        """Return whether `sender` was asked to denoise exactly these samples."""
        return (
            self._noisy is not None
            and self._noisy.samples == samples
            and self._loans.get(sender) in self._asked
        )

    def arrived(self) -> None:
        """Record that the expected picture has arrived, and stop sending the noisy one to other machines."""
        assert self._noisy is not None
        self.samples, self._noisy, self._asked = self._noisy.count, None, []
        self._sender.drop(self._session, (PictureRole.NOISY,), math.inf)

    def advance(self, merged: Sums | None, ready: list[Loan]) -> None:
        """Send the merged sums to a worker if a denoised picture is due, or to one more worker if it is
        overdue.

        Near workers are preferred. If every worker in `ready` has failed to denoise, `error` is set.
        """
        context, total = self._context, self._target.total
        if merged is None or not self._target.denoise:
            return
        self._asked = [
            loan for loan in self._asked if self._loans.is_current(loan) and not loan.denoise_error
        ]
        for loan in self._asked:
            loan.is_slow = True
        if not self._asked:
            is_due = (
                merged.count == total or max(_FIRST_SAMPLES, 4 * self.samples) <= merged.count <= total // 2
            )
            self._noisy = merged if is_due else None
        if self._noisy is None or (self._asked and not context.reached(self._overdue_at)):
            return
        candidates = [loan for loan in ready if not loan.denoise_error and loan not in self._asked]
        self.error = "" if candidates or self._asked else ready[0].denoise_error
        if candidates:
            loan = min(candidates, key=lambda candidate: not context.farm.is_near(candidate.node))
            self._overdue_at = context.now + math.ldexp(_PATIENCE_SECONDS, len(self._asked))
            self._asked.append(loan)
            self._loans.send_task(loan, self._target, self._deltas)
            noisy = LivePicture(self._session, self._target.epoch, PictureRole.NOISY, self._noisy)
            self._sender.send(loan.node, noisy)
