"""Slow transfers of blobs to simulated nodes, with the progress forecasts that a real fetcher would send."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from mesh.blocks.forecast import FORECAST_SECONDS
from mesh.model.ids import Digest
from mesh.wire.effects import BlobComing
from tools.sim.host import Host
from tools.sim.simulation import Simulation


@dataclass(slots=True)
class Transfers:
    """Tracks slow transfers. All tables are keyed by (host index, blob)."""

    slow: dict[tuple[int, Digest], float] = field(default_factory=dict)
    """The seconds that each slow transfer takes. Any other blob arrives at once."""
    spent: dict[tuple[int, Digest], float] = field(default_factory=dict)
    """The seconds already transferred. An interrupted transfer resumes from there."""
    _running: dict[tuple[int, Digest], object] = field(default_factory=dict)

    def begin(self, simulation: Simulation, host: Host, root: Digest, arrive: Callable[[], None]) -> None:
        """Start or resume a transfer. Call `arrive` at its end, unless it is dropped or the host dies
        first."""
        key, process_run = (host.place.index, root), host.process_run
        if key not in self.slow:
            arrive()
            return

        def step() -> None:
            if self._running.get(key) is not step or host.process_run != process_run or not host.running:
                return
            self.spent[key] = self.spent.get(key, 0.0) + FORECAST_SECONDS
            left = self.slow[key] - self.spent[key]
            if left <= 0:
                arrive()
                return
            simulation.deliver(host, BlobComing(root, left))
            simulation.at(simulation.now + FORECAST_SECONDS, step)

        self._running[key] = step
        simulation.at(simulation.now + FORECAST_SECONDS, step)

    def drop(self, host: Host, root: Digest) -> None:
        self._running.pop((host.place.index, root), None)
