"""Quarantines flapping members: those with a grey failure, such as a link that loses most packets in one direction.

A member is quarantined if a quorum suspects it repeatedly, and released once it has been stable for a while.
In quarantine it gets no new work, and its own accusations are ignored. Suspicions of it use the maximum
timeout, and the rest of the node is notified only if one ends in its death.

Each node decides for itself from the signed accusations that all nodes receive, so they agree without a
vote. A single accuser cannot cause a quarantine, however often it accuses.
"""

from __future__ import annotations

from collections import deque
from dataclasses import field

from mesh.gossip.config import GossipConfig
from mesh.gossip.formulas import accusers_for_quarantine
from mesh.lazy.dataclasses import dataclass
from mesh.wire.gossip import Handle

_MAX_EPISODES = 8
_MAX_TRACKED = 4096


@dataclass(slots=True)
class _FlapHistory:
    """The recent suspicions of one member."""

    episodes: deque[tuple[float, frozenset[Handle]]] = field(
        default_factory=lambda: deque(maxlen=_MAX_EPISODES)
    )
    """The start time and the accusers of each suspicion that reached a quorum."""
    quarantined: bool = False
    in_current_boot: bool = True
    """Whether the last episode happened in the member's current boot."""


class Quarantine:
    def __init__(self, config: GossipConfig) -> None:
        self._config = config
        self._histories: dict[Handle, _FlapHistory] = {}

    def __contains__(self, handle: Handle) -> bool:
        history = self._histories.get(handle)
        return history is not None and history.quarantined

    def is_flapping(self, handle: Handle) -> bool:
        """Whether a member is quarantined, and has had an episode in its current boot.

        Relay elections use this. They must ignore earlier boots, because neither the member itself nor
        nodes that were off at the time know of those episodes, so the nodes would elect different relays.
        """
        return handle in self and self._histories[handle].in_current_boot

    def on_restart(self, handle: Handle) -> None:
        """Notes that a member has restarted. It stays in quarantine, but may be elected as a relay."""
        if handle in self._histories:
            self._histories[handle].in_current_boot = False

    def record_episode(
        self, handle: Handle, start: float, accusers: frozenset[Handle], others: int, now: float
    ) -> bool:
        """Records a suspicion that has reached a quorum. Returns whether this puts the member into quarantine.

        That takes enough episodes within the window, with enough distinct accusers among them. `others` counts
        the live members of the member's site, less two; a small site needs fewer accusers. `start` is when the
        suspicion began, and a second call with the same `start` updates the episode.
        """
        if handle not in self._histories and len(self._histories) >= _MAX_TRACKED:
            return False
        history = self._histories.setdefault(handle, _FlapHistory())
        history.in_current_boot = True
        if history.episodes and history.episodes[-1][0] == start:
            history.episodes.pop()
        history.episodes.append((start, accusers))
        recent = [
            episode for episode in history.episodes if now - episode[0] <= self._config.quarantine_window
        ]
        distinct = frozenset[Handle]().union(*(accusers for _, accusers in recent))
        needed_accusers = accusers_for_quarantine(self._config.quarantine_accusers, others)
        if (
            history.quarantined
            or len(recent) < self._config.quarantine_episodes
            or len(distinct) < needed_accusers
        ):
            return False
        history.quarantined = True
        return True

    def release_stable(self, now: float) -> list[Handle]:
        """Forgets the members whose last episode is older than the window. Returns those that this releases
        from quarantine."""
        window = self._config.quarantine_window
        expired = [
            handle for handle, history in self._histories.items() if now - history.episodes[-1][0] > window
        ]
        return [handle for handle in expired if self._histories.pop(handle).quarantined]

    def forget(self, handle: Handle) -> None:
        self._histories.pop(handle, None)

    def check(self) -> None:
        assert len(self._histories) <= _MAX_TRACKED
        assert all(history.episodes for history in self._histories.values()), (
            "a member's history has no episode"
        )
