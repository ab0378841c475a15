"""Slow lines between simulated sites. Results share a line equally, and their receivers get the fetcher's real forecasts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from mesh.blocks.forecast import Forecast
from mesh.blocks.recipe import BLOCK_MAX
from mesh.model.ids import Digest
from mesh.wire.effects import BlobComing
from tools.sim.host import Host
from tools.sim.simulation import Simulation

MEGABIT = 125_000
"""In bytes."""
_TICK_SECONDS = 0.05


@dataclass(frozen=True, slots=True)
class Line:
    """A site's connection to the internet, in bytes per second."""

    up: float
    down: float


_FAST = Line(1000 * MEGABIT, 1000 * MEGABIT)


@dataclass(slots=True)
class _Flow:
    sender: Host
    receiver: Host
    size: int
    arrive: Callable[[], None]
    sent: float = 0.0
    forecast: Forecast = field(default_factory=Forecast)


@dataclass(slots=True)
class Uplinks:
    lines: dict[str, Line] = field(default_factory=dict)
    """By site. All other sites have fast lines."""
    departures: list[tuple[str, Digest]] = field(default_factory=list)
    """Every transfer that has started between two sites, with the site that it left."""
    _flows: dict[tuple[int, int, Digest], _Flow] = field(default_factory=dict)
    """By the receiver's index, its process run, and the blob."""

    def send(
        self,
        simulation: Simulation,
        holders: Sequence[Host],
        receiver: Host,
        root: Digest,
        size: int,
        arrive: Callable[[], None],
    ) -> None:
        """Call `arrive` when the blob has crossed from the best holder, or when either end has died."""
        key = receiver.place.index, receiver.process_run, root
        if any(holder.place.site == receiver.place.site for holder in holders):
            arrive()
        elif flow := self._flows.get(key):
            flow.sender = self._fastest((flow.sender, *holders))
        else:
            if not self._flows:
                simulation.at(simulation.now + _TICK_SECONDS, lambda: self._tick(simulation))
            sender = self._fastest(holders)
            self._flows[key] = _Flow(sender, receiver, size, arrive)
            self.departures.append((sender.place.site, root))

    def _fastest(self, holders: Sequence[Host]) -> Host:
        return max(holders, key=lambda holder: self._line(holder).up)

    def _line(self, host: Host) -> Line:
        return self.lines.get(host.place.site, _FAST)

    def _tick(self, simulation: Simulation) -> None:
        """Advance each transfer by its share of the slower line, and send forecasts or complete it."""
        leaving = Counter(flow.sender.place.site for flow in self._flows.values())
        entering = Counter(flow.receiver.place.site for flow in self._flows.values())
        for key, flow in list(self._flows.items()):
            up = self._line(flow.sender).up / leaving[flow.sender.place.site]
            down = self._line(flow.receiver).down / entering[flow.receiver.place.site]
            blocks_before = int(flow.sent // BLOCK_MAX)
            flow.sent += min(up, down) * _TICK_SECONDS
            if flow.sent >= flow.size or not (flow.sender.running and flow.receiver.running):
                del self._flows[key]
                flow.arrive()
                continue
            for _ in range(blocks_before, int(flow.sent // BLOCK_MAX)):
                if rate := flow.forecast.count(BLOCK_MAX, simulation.now):
                    simulation.deliver(flow.receiver, BlobComing(key[2], (flow.size - flow.sent) / rate))
        if self._flows:
            simulation.at(simulation.now + _TICK_SECONDS, lambda: self._tick(simulation))
