"""Asks for the first, coarse picture of each epoch, and adapts its size to how long that takes.

While the user navigates, a preview that is being rendered is never cancelled, or none would ever finish. The epochs that
pass in the meantime are skipped.
"""

from __future__ import annotations

from collections import deque

from mesh.lazy.dataclasses import dataclass
from mesh.live.context import LiveContext
from mesh.live.viewer.loans import Loan, Loans, delay_of
from mesh.model.ids import NodeId
from mesh.model.live_view import Deltas, LiveView
from mesh.wire.live import LiveTarget, PictureLabel

_USUAL_DIVISOR, _MAX_DIVISOR = 8, 32
_MAX_PENDING = 3
_TIMINGS = 5
_FLUID_SECONDS, _TOLERABLE_SECONDS = 0.04, 0.4
"""The limits on the delay: for sizes above the usual one, and for all others."""
_MIN_TIMEOUT, _FIRST_TIMEOUT = 0.1, 0.5


def coarse_size(view: LiveView, divisor: int) -> tuple[int, int]:
    return max(1, view.width // divisor), max(1, view.height // divisor)


@dataclass(frozen=True, slots=True)
class _Pending:
    loan: Loan
    epoch: int
    size: tuple[int, int]
    asked_at: float


class CoarsePreviews:
    def __init__(self, context: LiveContext, loans: Loans) -> None:
        self._context = context
        self._loans = loans
        self._pending: dict[NodeId, _Pending] = {}
        self._delays: deque[float] = deque(maxlen=_TIMINGS)
        self.divisor = _USUAL_DIVISOR

    def is_rendering(self, node: NodeId) -> bool:
        return node in self._pending

    def expects(self, sender: NodeId, label: PictureLabel) -> bool:
        asked = self._pending.get(sender)
        return asked is not None and (asked.epoch, asked.size) == (label.epoch, (label.width, label.height))

    def arrived(self, sender: NodeId) -> None:
        """Record that the preview from `sender` has arrived, and stop waiting for those of the same or
        earlier epochs.

        If all recent previews were too slow, their width and height are halved. If all would be fast
        enough with four times the pixels, they are doubled.
        """
        asked = self._pending[sender]
        self._pending = {
            node: pending for node, pending in self._pending.items() if pending.epoch > asked.epoch
        }
        self._delays.append(self._context.now - asked.asked_at)
        if len(self._delays) < _TIMINGS:
            return
        if self.divisor < _MAX_DIVISOR and min(self._delays) > _max_delay(self.divisor):
            self.divisor *= 2
            self._delays.clear()
        elif self.divisor > 1 and 4 * max(self._delays) < _max_delay(self.divisor // 2):
            self.divisor //= 2
            self._delays.clear()

    def request(self, target: LiveTarget, deltas: Deltas) -> None:
        """Ask the fastest free machine for a preview of this epoch, unless one is expected soon or too
        many are pending.

        A machine whose preview is late is marked as slow, and no longer keeps another one from being
        asked.
        """
        context = self._context
        self._pending = {
            node: pending for node, pending in self._pending.items() if self._loans.is_current(pending.loan)
        }
        timeout = max(_MIN_TIMEOUT, 2 * max(self._delays)) if self._delays else _FIRST_TIMEOUT
        on_time = []
        for pending in self._pending.values():
            if context.reached(pending.asked_at + timeout):
                pending.loan.is_slow = True
            else:
                on_time.append(pending)
        if len(on_time) >= _MAX_PENDING or any(pending.epoch == target.epoch for pending in on_time):
            return
        size = coarse_size(target.view, self.divisor)
        pixels = size[0] * size[1]
        loan = next((ready for ready in self._loans.ready(pixels) if ready.node not in self._pending), None)
        # It is better to wait for a busy machine than to ask one that takes more than twice as long.
        if loan is None or any(
            delay_of(loan, pixels) > 2 * delay_of(pending.loan, pixels) for pending in on_time
        ):
            return
        self._loans.send_task(loan, target, deltas, (0, 1), size)
        self._pending[loan.node] = _Pending(loan, target.epoch, size, context.now)
        context.wake(context.now + timeout)


def _max_delay(divisor: int) -> float:
    """Return the longest acceptable delay for previews that are reduced by `divisor`."""
    return _FLUID_SECONDS if divisor < _USUAL_DIVISOR else _TOLERABLE_SECONDS
