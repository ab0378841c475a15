"""The fetcher's tuning parameters: request windows, timeouts and announcements."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class FetchConfig:
    """Windows and batches are in blocks, and times in seconds.

    A peer's *request window* is the number of blocks that may be requested from it and not yet be on disk.
    """

    initial_window: int = 8
    """The request window of a new peer."""
    min_window: int = 2
    max_window: int = 64
    """The largest window for a near peer. Each `round_trip_step` of round-trip time adds as much again,
    because a longer path holds more data in flight."""
    usual_block: int = 256 << 10
    """If a peer's blocks are larger on average, as those of results are, its window holds fewer. They wait in memory."""
    max_window_small_blocks: int = 320
    """The limit while only blocks of up to `small_block` bytes are requested. Larger batches make each of them cheaper."""
    small_block: int = 32 << 10
    round_trip_step: float = 0.125
    max_round_trip: float = 0.5
    """The longest round trip that enlarges the window. A longer one indicates a slow peer rather than a long path."""
    grow_below_delay: float = 0.5
    """The window grows by one if a block takes less than this on top of the round trip."""
    shrink_above_delay: float = 1.0
    """The window shrinks by one if a block takes more than this on top of the round trip. Blocks that
    are queued at a slow peer are not being fetched from faster ones."""
    only_route_factor: int = 3
    """Multiplies both delays and the window's growth for a remote peer whose blocks no other site
    passes on. All that matters then is that the link is never idle, however busy its ends are."""
    max_open: int = 8192
    """Blocks of one blob that are scheduled at a time. The rest wait in a list, which takes far less memory."""
    batch: int = 4
    """Blocks that are assigned to one peer before the next peer has its turn."""
    max_pulled: int = 64
    """The maximum number of blocks that one agent is asked to pull through at a time."""
    max_refusals: int = 2
    """After this many agents have failed to get a block, this node asks the sources itself."""
    soft_timeout: float = 2.0
    """After this much silence, a peer's blocks are also requested from other peers. The peer may still
    answer, but gets no new requests meanwhile."""
    timeout: float = 10.0
    """After this much further silence, a peer's requests are withdrawn and it is backed off. An agent
    is passed over after this much silence in all."""
    min_rate_near: float = 1 << 20
    min_rate_far: float = 64 << 10
    """The lowest expected rates in bytes per second, within a site and between sites. A peer's
    timeouts are extended by the time that its first `initial_window` requested blocks take at this rate."""
    initial_backoff: float = 1.0
    """The first back-off of a peer. It doubles with each strike."""
    max_strikes: int = 4
    """After this many timeouts and broken connections in a row, a peer no longer counts as a holder."""
    max_store_checks: int = 20
    """How many times the store is checked for a blob before the fetch fails. A faulty disk may lose
    blocks as fast as they arrive."""
    partners: int = 16
    """How many co-fetchers of this site a node chooses to announce its blocks to. It accepts up to twice as many."""
    announce_delay: float = 0.25
    """How long announcements are collected before they are sent."""
    grace: float = 0.5
    """A block that a co-fetcher has requested from a holder is left to that node for this long, plus
    twice the time that the holder takes for a block."""

    def window_for(self, round_trip: float) -> int:
        """Return the largest request window for a peer with this round-trip time."""
        return self.max_window * (1 + int(round_trip / self.round_trip_step))
