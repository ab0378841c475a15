"""How many nodes each job is due: the balance that Netrender's rule settles at, computed outright.

Netrender's master gives the next free node to the job with the least rating, which is

    usage / priority  +  usage of its category / greatest priority in that category

(usage in nodes, averaged over a while). In balance all jobs that could use more nodes have one rating. No
master is needed to find that balance: every node solves for it from the jobs and nodes that it knows of,
and since all know nearly the same, nobody has to watch what the others do, and stale views cannot make
nodes swing from job to job. What averaging usage does for whole nodes, turns do here: see `whole`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId

_ROUNDS = 60
"""Of bisection: to about 1e-15 of the range."""
_ROUNDING = 1e-9
_GOLDEN = 0.6180339887498949

Kind = tuple[int, float]
"""A job's `priority` and `most`. A queue of hundreds of jobs has only a few kinds."""


@dataclass(frozen=True, slots=True)
class Demand:
    job: JobId
    priority: int
    category: str
    most: float
    """Nodes that it may have and could use."""


def due(demands: Sequence[Demand], nodes: float) -> dict[JobId, float]:
    """Nodes due to each job; they add up to `nodes`, or to what all jobs together could use."""
    if not demands:
        return {}
    if sum(demand.most for demand in demands) <= nodes:
        return {demand.job: demand.most for demand in demands}
    categories: dict[str, Counter[Kind]] = {}
    for demand in demands:
        categories.setdefault(demand.category, Counter())[demand.priority, demand.most] += 1
    low, high = 0.0, 2.0 * nodes + 1.0
    for _ in range(_ROUNDS):
        rating = (low + high) / 2
        if sum(_total(kinds, _level(kinds, rating)) for kinds in categories.values()) < nodes:
            low = rating
        else:
            high = rating
    levels = {category: _level(kinds, high) for category, kinds in categories.items()}
    return {one.job: _use(one.priority, one.most, levels[one.category]) for one in demands}


def _level(kinds: Counter[Kind], rating: float) -> float:
    """The nodes for each point of priority in one category, if all jobs that want more have this rating."""
    greatest = max(priority for priority, _ in kinds)
    low, high = 0.0, rating * greatest
    for _ in range(_ROUNDS):
        total = (low + high) / 2
        if _total(kinds, rating - total / greatest) > total:
            low = total
        else:
            high = total
    return rating - high / greatest


def _total(kinds: Counter[Kind], level: float) -> float:
    return sum(count * _use(*kind, level) for kind, count in kinds.items())


def _use(priority: int, most: float, level: float) -> float:
    return min(max(0.0, priority * level), most)


def whole(dues: dict[JobId, float], turn: int) -> dict[JobId, int]:
    """The same in whole nodes, for one turn. The nodes that are due to several jobs in part go round among them, so
    that over the turns each job has what it is due: systematic sampling of the remainders, its phases spread by the
    golden ratio. Two jobs alike on three nodes have two and one, and one and two."""
    phase = ((turn + 0.5) * _GOLDEN) % 1.0
    counts: dict[JobId, int] = {}
    given, reached = 0, 0.0
    names = sorted(dues)
    rest = {job: dues[job] - int(dues[job] + _ROUNDING) for job in names}
    for job in names:
        reached += rest[job]
        if job == names[-1]:
            reached = round(reached, 6)  # whole, where the dues add up to whole nodes
        most = int(reached + phase)
        counts[job] = int(dues[job] + _ROUNDING) + most - given
        given = most
    return counts
