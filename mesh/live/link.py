"""Measures the link to one node, and chooses how many bytes may be in flight and how precise they are.

Bytes that were handed to a socket cannot be taken back when their picture becomes outdated. The window therefore shrinks
as soon as receipts show a queue, as in LEDBAT (RFC 6817), and a new picture waits behind `_QUEUE_SECONDS` of old ones.
"""

from __future__ import annotations

import math

from mesh.wire.live import MAX_BAND, BandFormat

_QUEUE_SECONDS = 0.03
_FIRST_WINDOW = 128 << 10
"""Enough for a coarse picture, which therefore never waits for a receipt."""
_MIN_WINDOW, _MAX_WINDOW = 16 << 10, 4 << 20
_NEAR_RATE, _FAR_RATE = 100e6, 2e6
"""Bytes per second that are assumed until a transfer has been timed."""
_PACK_BELOW = 8e6
"""On a faster link, compressing takes longer than it saves."""
_FREE_SECONDS = 0.005
"""A picture is sent at full precision if that takes no longer than this."""


class LinkEstimate:
    def __init__(self, *, is_near: bool, max_rate: float) -> None:
        self.window = _FIRST_WINDOW
        self.rate = _NEAR_RATE if is_near else _FAR_RATE
        self.free_at = 0.0
        """When the configured rate allows the next band."""
        self._max_rate = max_rate or math.inf
        self._round_trip = math.inf

    @property
    def band_bytes(self) -> int:
        return min(self.window // 4, MAX_BAND)

    def format_for(self, values: int) -> BandFormat:
        """Choose the precision for a picture of this many `values`: the slower the link, the more compact the format."""
        rate = min(self.rate, self._max_rate)
        if 4 * values <= rate * _FREE_SECONDS:
            return BandFormat.FLOAT
        return BandFormat.PACKED if rate < _PACK_BELOW else BandFormat.HALF

    def sent(self, size: int, now: float) -> None:
        """Charge a band against the configured rate limit, which delays the next band."""
        self.free_at = max(self.free_at, now - _QUEUE_SECONDS) + size / self._max_rate

    def confirmed(self, size: int, seconds: float, *, window_full: bool) -> None:
        """Adapt the window to the receipt for a band that was sent `seconds` ago.

        The window shrinks if the delay shows a queue. Otherwise it grows, but only if it was full.
        """
        self._round_trip = min(self._round_trip, seconds)
        if seconds > self._round_trip + _QUEUE_SECONDS:
            self.window = max(_MIN_WINDOW, self.window - size // 2)
        elif window_full:
            self.window = min(_MAX_WINDOW, self.window + size // 2)

    def completed(self, size: int, seconds: float) -> None:
        """Update the rate from a finished transfer. A small transfer is ignored, because it measures only
        the round trip."""
        if size >= _FIRST_WINDOW:
            measured = size / max(seconds - self._round_trip, seconds / 2, 1e-6)
            self.rate = max(measured, self.rate / 2)  # a busy peer is not a slow link
