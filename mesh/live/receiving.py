"""Assembles pictures from their bands. A picture counts only once it is whole, so a sender may die at any point."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from mesh.lazy.dataclasses import dataclass
from mesh.live.context import SILENCE_SECONDS, LiveContext
from mesh.live.pictures import LivePicture, Values, decode_band, is_valid_label, live_sums, shape_of
from mesh.model.ids import NodeId
from mesh.wire.live import BandVerdict, LiveBand, LiveId, LiveReceipt, PictureLabel, PictureRole

_MAX_PARTIAL = 8
"""How many full-size sums of a session may arrive at once. This bounds the memory on a farm of any size."""


@dataclass(slots=True, eq=False)
class _Partial:
    """A picture of which only some bands have arrived. `offset` is the number of values received."""

    transfer: int
    label: PictureLabel
    values: Values
    heard_at: float
    offset: int = 0


class PictureReceiver:
    def __init__(self, context: LiveContext, judge: Callable[[NodeId, PictureLabel], BandVerdict]) -> None:
        """`judge(sender, label)` decides whether this node wants a picture."""
        self._context = context
        self._judge = judge
        self._partial: dict[tuple[NodeId, LiveId, PictureRole], _Partial] = {}

    def on_band(self, sender: NodeId, band: LiveBand) -> LivePicture | None:
        """Add a band to its picture and send a receipt. Returns the picture if it is now complete.

        A band that is not accepted also discards the earlier bands of its picture.
        """
        label = band.label
        key = sender, label.session, label.role
        verdict = self._judge(sender, label) if is_valid_label(label) else BandVerdict.UNWANTED
        partial = self._partial.pop(key, None)
        if verdict is BandVerdict.TAKEN and band.offset == 0 and self._has_room(label):
            partial = _Partial(band.transfer, label, np.empty(shape_of(label), np.float32), self._context.now)
        if verdict is BandVerdict.TAKEN:
            verdict = BandVerdict.LATER if partial is None else self._add(partial, band)
        self._context.send(sender, LiveReceipt(band.transfer, verdict))
        if partial is None or verdict is not BandVerdict.TAKEN:
            return None
        if partial.offset < partial.values.size:
            self._partial[key] = partial
            return None
        return LivePicture(label.session, label.epoch, label.role, live_sums(label.samples, partial.values))

    def advance(self) -> None:
        """Forget the pictures whose senders have gone silent."""
        for key, partial in list(self._partial.items()):
            if self._context.reached(partial.heard_at + SILENCE_SECONDS):
                del self._partial[key]

    def _has_room(self, label: PictureLabel) -> bool:
        """Return whether another picture may begin to arrive. Only sums are limited, and partial sums of
        earlier epochs are dropped."""
        if label.role is not PictureRole.SUMS:
            return True
        others = {
            key: partial for key, partial in self._partial.items() if key[1:] == (label.session, label.role)
        }
        outdated = [key for key, partial in others.items() if partial.label.epoch < label.epoch]
        for key in outdated:
            del self._partial[key]
        return len(others) - len(outdated) < _MAX_PARTIAL

    def _add(self, partial: _Partial, band: LiveBand) -> BandVerdict:
        """Decode a band into its picture, if it is the next one and is valid. Returns the verdict for the receipt."""
        if (partial.transfer, partial.offset, partial.label) != (band.transfer, band.offset, band.label):
            return BandVerdict.LATER  # a band was lost with its connection
        values = decode_band(band.data, band.format, band.label.samples.count)
        if values is None or band.offset + values.size > partial.values.size:
            return BandVerdict.UNWANTED
        partial.offset += values.size
        partial.values.reshape(-1)[band.offset : partial.offset] = values
        partial.heard_at = self._context.now
        return BandVerdict.TAKEN
