"""Estimates how long a steal takes: from measurements, from gossip's round-trip times, or from the sites of the
nodes."""

from __future__ import annotations

from mesh.sched.config import SchedConfig
from mesh.sched.events import PeerInfo

_WEIGHT = 0.2
"""The weight of the newest measurement in the moving average."""


class StealCosts:
    def __init__(self, config: SchedConfig) -> None:
        self._config = config
        self._by_site: dict[str, float] = {}
        self.average = config.steal_cost_seconds
        """The moving average of all steals, in seconds."""

    def add_sample(self, victim: PeerInfo | None, seconds: float) -> None:
        """Record that a steal took `seconds`, from the request to the grant."""
        base = self._config.steal_cost_seconds
        self.average = max(base, (1 - _WEIGHT) * self.average + _WEIGHT * seconds)
        if victim is not None:
            before = self._by_site.get(victim.site, seconds)
            self._by_site[victim.site] = max(base, (1 - _WEIGHT) * before + _WEIGHT * seconds)

    def between(self, site: str, other: str) -> float:
        """Return the default seconds for a steal between two sites, for use if nothing was measured."""
        return self._config.steal_cost_seconds if site == other else self._config.far_steal_seconds

    def of(self, node: PeerInfo | None, site: str) -> float:
        """Estimate the seconds for a steal between `node` and this node, which is at `site`.

        The estimate is the measured average for the node's site, or else a default, and never less than the
        round-trip time.
        """
        config = self._config
        if node is None:
            return config.far_steal_seconds
        seconds = self._by_site.get(node.site)
        if seconds is None:
            seconds = self.between(site, node.site) if node.rtt is None else config.steal_cost_seconds
        return max(seconds, node.rtt or 0.0)
