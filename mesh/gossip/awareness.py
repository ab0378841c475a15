"""The local health score: how likely it is that this node itself is the slow one (Lifeguard, section 4.1).

The score rises when a probe fails, unless every helper has answered with a Nack or the target is a pool's
worker. It also rises when the timer that starts or ends a probe fires late, and when this node has to refute an
accusation. It falls with every successful probe. A higher score stretches probe intervals and timeouts, so that
an overloaded node does not accuse healthy ones.
"""

from __future__ import annotations


class Awareness:
    """A score from 0 (healthy) to `limit`."""

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.score = 0

    def add(self, delta: int) -> None:
        self.score = max(0, min(self.limit, self.score + delta))

    def scale(self, seconds: float) -> float:
        """Stretches a timeout or interval by the factor 1 + score."""
        return seconds * (1 + self.score)
