"""Sends pictures to other nodes, without ever building a queue.

Each session has one slot for each role of picture and destination. While a slot's transfer is under way, one more picture
waits: newer sums are added to it, and any other picture replaces it. A slow link therefore carries fewer pictures, each with
more samples.
"""

from __future__ import annotations

from collections import deque
from dataclasses import field, replace

from mesh.lazy.dataclasses import dataclass
from mesh.live.context import SILENCE_SECONDS, LiveContext
from mesh.live.link import LinkEstimate
from mesh.live.pictures import LivePicture, encode_band, value_bytes
from mesh.model.ids import NodeId
from mesh.sums.sums import merge
from mesh.wire.live import BandFormat, BandVerdict, LiveBand, LiveId, LiveReceipt, PictureRole

_RETRY_SECONDS = 0.25
_RELAY_REFUSALS = 20
"""After this many, sums go straight to the viewer."""
_IDLE_SECONDS = 300.0
"""How long the measurements of an unused link are kept."""


@dataclass(slots=True, eq=False)
class _Transfer:
    picture: LivePicture
    number: int
    format: BandFormat
    begins_at: float
    refusals: int = 0
    offset: int = 0
    size: int = 0
    in_flight: deque[tuple[int, float]] = field(default_factory=deque)
    """The size and sending time of each band that has no receipt yet."""

    @property
    def values_left(self) -> int:
        return int(self.picture.sums.values.size) - self.offset


_Slot = tuple[LiveId, PictureRole]


@dataclass(slots=True)
class _Destination:
    link: LinkEstimate
    used_at: float
    transfers: dict[_Slot, _Transfer] = field(default_factory=dict)
    waiting: dict[_Slot, LivePicture] = field(default_factory=dict)

    @property
    def is_full(self) -> bool:
        in_flight = sum(size for transfer in self.transfers.values() for size, _ in transfer.in_flight)
        return in_flight >= self.link.window


class PictureSender:
    def __init__(self, context: LiveContext) -> None:
        self._context = context
        self._destinations: dict[NodeId, _Destination] = {}
        self.local: deque[LivePicture] = deque()
        """Pictures for another role of this node."""

    def send(self, to: NodeId, picture: LivePicture) -> None:
        """Put a picture into its slot for `to`, combined with any picture that waits there. `advance` transmits it."""
        context = self._context
        if to == context.me:
            self.local.append(picture)
            return
        if to not in self._destinations:
            link = LinkEstimate(is_near=context.farm.is_near(to), max_rate=context.farm.max_rate(to))
            self._destinations[to] = _Destination(link, context.now)
        waiting, slot = self._destinations[to].waiting, (picture.session, picture.role)
        waiting[slot] = _combined(waiting[slot], picture) if slot in waiting else picture

    def drop(self, session: LiveId, roles: tuple[PictureRole, ...], before_epoch: float) -> None:
        """Abandon a session's pictures of these roles and earlier epochs."""
        for destination in self._destinations.values():
            for slot in ((session, role) for role in roles):
                if slot in destination.waiting and destination.waiting[slot].epoch < before_epoch:
                    del destination.waiting[slot]
                if slot in destination.transfers and destination.transfers[slot].picture.epoch < before_epoch:
                    del destination.transfers[slot]

    def on_receipt(self, sender: NodeId, receipt: LiveReceipt) -> None:
        """Handle the receipt for a band: abandon the transfer, restart it later, or confirm its oldest band in flight."""
        found = self._find(sender, receipt.transfer)
        if found is None:
            return
        destination, slot, transfer = found
        now = self._context.now
        if receipt.verdict is BandVerdict.UNWANTED:
            del destination.transfers[slot]
        elif receipt.verdict is BandVerdict.LATER:
            self._retry(sender, slot, transfer.refusals + 1)
        elif transfer.in_flight:
            was_full = destination.is_full
            size, sent_at = transfer.in_flight.popleft()
            destination.link.confirmed(size, now - sent_at, window_full=was_full)
            transfer.refusals = 0
            if not transfer.in_flight and not transfer.values_left:
                destination.link.completed(transfer.size, now - transfer.begins_at)
                del destination.transfers[slot]

    def on_send_failed(self, to: NodeId, band: LiveBand) -> None:
        if (found := self._find(to, band.transfer)) is not None:
            self._retry(to, found[1], _RELAY_REFUSALS)

    def advance(self) -> None:
        """Retry timed-out transfers, start waiting pictures, fill each link's window, and forget idle links."""
        context = self._context
        for to, destination in list(self._destinations.items()):
            for slot, transfer in list(destination.transfers.items()):
                if transfer.in_flight and context.reached(transfer.in_flight[0][1] + SILENCE_SECONDS):
                    self._retry(to, slot, _RELAY_REFUSALS)
        for to, destination in list(self._destinations.items()):
            for slot in [
                waiting_slot
                for waiting_slot in destination.waiting
                if waiting_slot not in destination.transfers
            ]:
                self._begin(destination, slot, destination.waiting.pop(slot), context.now)
            if destination.transfers:
                destination.used_at = context.now
                self._fill_window(to, destination)
            elif context.reached(destination.used_at + _IDLE_SECONDS):
                del self._destinations[to]

    def _find(self, to: NodeId, number: int) -> tuple[_Destination, _Slot, _Transfer] | None:
        if (destination := self._destinations.get(to)) is not None:
            for slot, transfer in destination.transfers.items():
                if transfer.number == number:
                    return destination, slot, transfer
        return None

    def _begin(
        self, destination: _Destination, slot: _Slot, picture: LivePicture, at: float, refusals: int = 0
    ) -> None:
        form = destination.link.format_for(picture.sums.values.size)
        destination.transfers[slot] = _Transfer(picture, next(self._context.numbers), form, at, refusals)

    def _retry(self, to: NodeId, slot: _Slot, refusals: int) -> None:
        """Restart a transfer after a pause. Sums that a relay has refused too often go straight to the viewer instead."""
        destination = self._destinations[to]
        picture = destination.transfers.pop(slot).picture
        viewer = picture.session.viewer
        if picture.role is PictureRole.SUMS and to != viewer and refusals >= _RELAY_REFUSALS:
            self.send(viewer, picture)
        else:
            self._begin(destination, slot, picture, self._context.now + _RETRY_SECONDS, refusals)

    def _fill_window(self, to: NodeId, destination: _Destination) -> None:
        """Send bands while the window and the rate limit allow. The transfer with the least left to send goes first."""
        context, link = self._context, destination.link
        while not destination.is_full:
            ready = [
                candidate
                for candidate in destination.transfers.values()
                # After a refusal, a single band asks whether the receiver has room.
                if candidate.values_left
                and not (candidate.refusals and candidate.in_flight)
                and context.reached(candidate.begins_at)
            ]
            if not ready or not context.reached(link.free_at):
                return
            transfer = min(ready, key=lambda candidate: candidate.values_left)
            start, picture = transfer.offset, transfer.picture
            transfer.offset += min(transfer.values_left, link.band_bytes // value_bytes(transfer.format))
            data = encode_band(picture.sums, start, transfer.offset, transfer.format)
            context.send(to, LiveBand(transfer.number, picture.label, start, transfer.format, data))
            transfer.in_flight.append((len(data), context.now))
            transfer.size += len(data)
            link.sent(len(data), context.now)


def _combined(waiting: LivePicture, new: LivePicture) -> LivePicture:
    """Return the picture that should wait in a slot: sums of one epoch are added, and any other new
    picture wins.

    New sums that cannot be added are dropped. The viewer then has their samples rendered again.
    """
    if new.role is not PictureRole.SUMS or new.epoch != waiting.epoch:
        return new
    old = waiting.sums
    if old.values.shape != new.sums.values.shape or old.samples.overlaps(new.sums.samples):
        return waiting
    return replace(new, sums=merge(old, new.sums))
