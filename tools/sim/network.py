"""The simulated network, which loses, delays, duplicates and reorders packets, and can be partitioned.

Nodes are identified by index. A datagram's loss rate combines those of the network, the sender, the
receiver and the link.
"""

from __future__ import annotations

import random
from collections.abc import Iterable
from dataclasses import dataclass, field


@dataclass(slots=True)
class Network:
    """Probabilities range from 0 to 1, and times are in seconds. A scenario may change any field during a
    run."""

    rng: random.Random
    delay: float = 0.0005
    """The minimum one-way delay."""
    jitter: float = 0.0005
    """The mean of an additional, exponentially distributed delay."""
    loss: float = 0.0
    duplication: float = 0.0
    reordering: float = 0.0
    """Share of datagrams that are held back by up to `held`."""
    held: float = 0.05
    egress_loss: dict[int, float] = field(default_factory=dict)
    """Loss of what a node sends."""
    ingress_loss: dict[int, float] = field(default_factory=dict)
    """Loss of what a node should receive."""
    link_loss: dict[tuple[int, int], float] = field(default_factory=dict)
    """By (from, to)."""
    site_delay: float = 0.0
    """One-way delay added between nodes of different sites."""
    datagrams_between_sites: bool = True
    """False if only TCP passes between sites."""
    sites: dict[int, str] = field(default_factory=dict)
    closed: set[int] = field(default_factory=set)
    """The nodes that cannot be dialled from another site."""
    walled_in: set[int] = field(default_factory=set)
    """The nodes that cannot dial another site."""
    false_failure_rate: float = 0.0
    """The probability that a message arrives although its connection breaks and the sender gets
    `SendFailed`."""
    bandwidth: float | None = None
    """Bytes per second of one connection; None for no limit."""
    _sides: dict[int, int] = field(default_factory=dict)
    _cut: dict[tuple[int, int], None] = field(default_factory=dict)

    def partition(self, groups: Iterable[Iterable[int]]) -> None:
        """Cut the groups off from each other. A node that is in no group belongs to the first."""
        self._sides = {node: side for side, group in enumerate(groups) for node in group}

    def cut(self, source: int, to: int) -> None:
        """Drop everything from `source` to `to`. The opposite direction stays open."""
        self._cut[source, to] = None

    def swizzle(self, nodes: Iterable[int]) -> None:
        """Cut a random half of the one-way links among `nodes`, so that each node has a different view."""
        nodes = list(nodes)
        for a in nodes:
            for b in nodes:
                if a != b and self.rng.random() < 0.5:
                    self.cut(a, b)

    def heal(self) -> None:
        """Ends all partitions and cuts; losses and delays stay."""
        self._sides.clear()
        self._cut.clear()

    def passes(self, source: int, to: int) -> bool:
        """Whether anything can get from `source` to `to`."""
        return self._sides.get(source, 0) == self._sides.get(to, 0) and (source, to) not in self._cut

    def survival(self, source: int, to: int) -> float:
        """The probability that one datagram arrives."""
        if not self.passes(source, to):
            return 0.0
        kept = 1.0 - self.loss
        if self.egress_loss or self.ingress_loss or self.link_loss:
            kept *= 1.0 - self.egress_loss.get(source, 0.0)
            kept *= 1.0 - self.ingress_loss.get(to, 0.0)
            kept *= 1.0 - self.link_loss.get((source, to), 0.0)
        return kept

    def connectable(self, source: int, to: int) -> bool:
        """Return whether a connection works: both directions are open, with a loss that TCP tolerates."""
        return min(self.survival(source, to), self.survival(to, source)) > 0.4

    def dials(self, source: int, to: int) -> bool:
        """Return whether `source` can open a connection to `to`."""
        barred = to in self.closed or source in self.walled_in
        return self.connectable(source, to) and not (barred and self.sites[source] != self.sites[to])

    def segment(self, source: int, to: int) -> float:
        """Return the delay of one TCP segment. The first retransmission adds 0.2 s, and each further one
        twice the last."""
        delay, repeat = self.latency(source, to), 0.2
        kept = self.survival(source, to)
        while kept < 1.0 and repeat < 10.0 and self.rng.random() >= kept:
            delay, repeat = delay + repeat, 2 * repeat
        return delay

    def latency(self, source: int, to: int) -> float:
        """One-way delay of one packet."""
        delay = self.delay + self.rng.expovariate(1.0) * self.jitter
        if self.site_delay and self.sites.get(source) != self.sites.get(to):
            delay += self.site_delay
        return delay

    def deliveries(self, source: int, to: int) -> list[float]:
        """Return the delay of each copy of a datagram: none if it is lost, and two if it is duplicated."""
        if not self.datagrams_between_sites and self.sites[source] != self.sites[to]:
            return []
        kept = self.survival(source, to)
        if kept < 1.0 and self.rng.random() >= kept:
            return []
        delays = [self.latency(source, to)]
        if self.reordering and self.rng.random() < self.reordering:
            delays[0] += self.rng.uniform(0, self.held)
        if self.duplication and self.rng.random() < self.duplication:
            delays.append(self.latency(source, to) + self.rng.uniform(0, self.held))
        return delays
