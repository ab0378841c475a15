"""How many more machines the waiting work would keep busy for a whole billing period."""

from __future__ import annotations

from collections.abc import Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId

_ROUNDING = 1e-6
"""Seconds. Without it, a rounding error could turn exactly one period into none."""


@dataclass(frozen=True, slots=True)
class JobDemand:
    """What is left of a job that cloud machines may render."""

    job: JobId
    machines: int
    """How many machines can work on it at once."""
    seconds: float | None
    """The time that one machine would need, or None before anything has been rendered."""
    is_stranded: bool = False
    """No running node may render it."""


def more_machines(demands: Sequence[JobDemand], *, local: int, cloud: int, period: float, boot: float) -> int:
    """Return how many more cloud machines the waiting work would keep busy for a whole billing `period`.

    `local` machines are rendering, and `cloud` ones are running or starting. A new one needs `boot`
    seconds to join, during which those continue to work. If no cloud machine runs, an unmeasured job that
    no node may render gets at least one.
    """
    working = local + cloud
    measured = [demand for demand in demands if demand.seconds is not None]
    # The long work of a job that one machine must do alone is no reason to start machines for other jobs.
    seconds_left = (
        sum(min(demand.seconds or 0.0, demand.machines * (period + boot)) for demand in measured)
        - working * boot
    )
    wanted = (
        min(int((seconds_left + _ROUNDING) // period), sum(demand.machines for demand in measured)) - working
    )
    # Nothing is known about a job until one machine has begun it.
    must_measure = cloud == 0 and any(
        demand.seconds is None and demand.is_stranded and demand.machines for demand in demands
    )
    return max(wanted, int(must_measure))
