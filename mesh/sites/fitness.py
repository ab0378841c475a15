"""Rates a node as a relay, in one byte that it publishes in its record and that relay elections use.

The most important factor is whether other sites can dial it. Next is its uptime, because a machine that
has been up for days is likely to stay up (Bustamante and Qiao, "Friendships that last", 2003). Then come
its bandwidth, its round-trip time to other sites, and its load. Small changes are not published and a
current relay gets a bonus, so that elections are stable.
"""

from __future__ import annotations

import math
from enum import IntFlag
from functools import lru_cache

from mesh.config.settings import RelayDuty
from mesh.model.sites import ALWAYS, NEVER

OPEN, UPTIME, RATE, NEAR, IDLE, RELAY_BONUS = 96, 44, 40, 28, 20, 24
"""The maximum points for each factor. With the one point that every node gets, they stay below ALWAYS."""
FULL_UPTIME = 7 * 86_400.0
"""The uptime in seconds that earns all points."""
RATES = (1e5, 1e8)
"""The bytes per second that earn no points, and all points."""
ROUND_TRIPS = (0.3, 0.01)
"""The round-trip times in seconds that earn no points, and all points."""
STEP = 12
"""A smaller change of fitness is not published."""


def fitness(
    duty: RelayDuty,
    *,
    is_open: bool,
    uptime: float,
    rate: float,
    round_trip: float | None,
    load: float,
    in_office: bool,
) -> int:
    """Return a node's fitness as a relay, from 0 to 255. A `duty` of always or never overrides the
    measurements.

    `is_open` says whether other sites can dial it, and `in_office` whether it is a relay now. `uptime` is
    in seconds. `rate` is the highest network throughput seen, in bytes per second. `round_trip` is the
    seconds to another site, or None if it reaches none. `load` is the busy share of the machine.
    """
    if duty is not RelayDuty.AUTO:
        return ALWAYS if duty is RelayDuty.ALWAYS else NEVER
    points = 1.0 + OPEN * is_open + RELAY_BONUS * in_office + IDLE * (1 - load)
    points += UPTIME * min(1.0, math.log1p(uptime / 60) / math.log1p(FULL_UPTIME / 60))
    points += RATE * _log_scale(rate, *RATES)
    points += NEAR * (0.0 if round_trip is None else _log_scale(round_trip, *ROUND_TRIPS))
    return round(points)


class Merit(IntFlag):
    """A rough breakdown of a node's fitness, beyond what its record shows anyway. It is only for display."""

    HOURS = 1
    DAYS = 2
    FAST = 4
    NEAR = 8
    FAR = 16
    BUSY = 32


def merits(*, uptime: float, rate: float, round_trip: float | None, load: float) -> int:
    """Return the `Merit` flags for the inputs of `fitness`. A node is fast, near or not busy if it earns at
    least half of those points."""
    found = Merit.HOURS * (uptime >= 3600) | Merit.DAYS * (uptime >= 86_400)
    if round_trip is not None:
        found |= Merit.NEAR.value if _log_scale(round_trip, *ROUND_TRIPS) >= 0.5 else Merit.FAR.value
    return found | Merit.FAST * (_log_scale(rate, *RATES) >= 0.5) | Merit.BUSY * (load > 0.5)


@lru_cache(maxsize=256)
def describe_merits(flags: int, *, is_open: bool, in_office: bool) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Describe a node's merits as a relay. Returns the points in its favour and those against it."""
    facts = (
        (is_open, "accepts outside connections", "no connection from outside yet"),
        (
            flags & Merit.HOURS,
            f"up for over {'a day' if flags & Merit.DAYS else 'an hour'}",
            "up for less than an hour",
        ),
        (flags & Merit.FAST, "fast network", "little traffic seen"),
        (flags & Merit.NEAR, "near other sites", "far from other sites" if flags & Merit.FAR else ""),
        (not flags & Merit.BUSY, "not busy", "busy"),
        (in_office, "already a relay", ""),
    )
    return (
        tuple(good for holds, good, _ in facts if holds),
        tuple(bad for holds, _, bad in facts if bad and not holds),
    )


def _log_scale(value: float, worst: float, best: float) -> float:
    """Return where `value` lies between `worst` (0) and `best` (1), on a logarithmic scale."""
    if value <= 0:
        return 0.0
    return min(1.0, max(0.0, math.log(value / worst) / math.log(best / worst)))


def fitness_to_publish(published: int, measured: int) -> int:
    """Return the fitness to publish. A small change is ignored, unless it is to or from NEVER or ALWAYS."""
    if NEVER in (published, measured) or ALWAYS in (published, measured) or abs(measured - published) >= STEP:
        return measured
    return published
