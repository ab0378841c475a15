"""The rules of work stealing as pure functions: how much a thief gets, and which victim it asks."""

from __future__ import annotations

import random
from collections.abc import Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.sched.state.estimates import inverse
from mesh.sched.state.pace import Pace

_MIN_SPEED_RATIO = 1 / 20
"""The ratio of two nodes' speeds is clamped to the range between this and its inverse."""
_ALMOST_A_FRAME = 0.75
"""A share of at least this fraction of a frame is rounded to whole frames. This applies to the first
distribution of a job, and to frames with post-processing."""


@dataclass(frozen=True, slots=True)
class VictimWork:
    """A victim's work on one job, in buckets."""

    owned: int
    """Owned and not started."""
    tail: int
    """The end of the running unit, which the engine has not reached."""
    in_progress: int
    """Being rendered, and so not available."""
    frame_size: int
    """The size of a whole frame."""
    min_piece: int
    """The smallest piece that is worth a steal."""
    chunk: int
    """The most that one node gets in one grant, or 0 for no limit."""
    nodes: int = 1
    """How many nodes the victim's work is for: itself, and the subtrees that have not had their shares."""
    has_post_processing: bool = False
    """Whether frames have post-processing, for which the pieces of a split frame must be collected again."""


@dataclass(frozen=True, slots=True)
class Portion:
    """The buckets that a thief gets: from the end of the owned work, or else from the end of the running unit."""

    owned: int = 0
    tail: int = 0


def portion(
    victim_work: VictimWork, mine: float, thief: float, *, i_render: bool, idle: bool, nodes: int = 1
) -> Portion:
    """Return how much a thief gets. `thief` and `mine` are the two speeds in buckets per second, or 0 if unknown.

    The thief gets half or, if both speeds are known, so much that both nodes finish together. During the
    first distribution of a job, each side may stand for several nodes (`nodes` and `victim_work.nodes`), and they
    share in that proportion.

    Work is divided into whole frames while there are at least two, and then into buckets, but not into pieces
    below `min_piece`. Work that is too small to divide goes whole to a thief that is `idle`, but not to one that
    only prefetches. A victim that will not render the job next (`i_render` is false) still keeps half of many
    frames, because other thieves will come.
    """
    fraction = _thief_fraction(thief, mine, nodes, victim_work.nodes)
    limit = victim_work.chunk * nodes or victim_work.owned + victim_work.tail
    is_distributing = max(nodes, victim_work.nodes) > 1
    if victim_work.owned:
        if not i_render and victim_work.owned <= (1 if is_distributing else victim_work.frame_size):
            return Portion(owned=min(victim_work.owned, limit))  # it would only sit idle here
        fair_share = fraction * (victim_work.owned + victim_work.tail + victim_work.in_progress)
        is_below_a_frame = is_distributing and fair_share < _ALMOST_A_FRAME * nodes * victim_work.frame_size
        if victim_work.owned >= 2 * victim_work.frame_size and not is_below_a_frame:
            frames = min(
                max(1, round(fair_share / victim_work.frame_size)),
                victim_work.owned // victim_work.frame_size,
            )
            return Portion(owned=min(frames * victim_work.frame_size, limit))
        count = min(round(fair_share), victim_work.owned)
        # With more nodes than units, every share would be rounded to nothing.
        if is_distributing and idle and victim_work.in_progress:
            count = max(1, count)
        # Round most of a frame up to a whole one, so that its pieces need not be collected again.
        prefers_whole_frame = (
            victim_work.has_post_processing and victim_work.in_progress and not is_distributing
        )
        if (
            prefers_whole_frame
            and _ALMOST_A_FRAME * victim_work.frame_size
            <= count
            < victim_work.frame_size
            <= victim_work.owned
        ):
            count = victim_work.frame_size
        if not is_distributing and (
            count < victim_work.min_piece or victim_work.owned - count < victim_work.min_piece
        ):
            # The work is too small to divide. An idle thief gets all of it if the victim is busy, and any
            # thief does if the victim would not render it.
            count = victim_work.owned if not i_render or (idle and victim_work.in_progress) else 0
        return Portion(owned=min(count, limit))
    count = min(round(fraction * (victim_work.tail + victim_work.in_progress)), victim_work.tail)
    return Portion(tail=min(count, limit)) if count >= max(1, victim_work.min_piece) else Portion()


def deliverable(share: Portion, victim_work: VictimWork, thief: Pace, deadline: float) -> Portion:
    """Reduce a share to what the thief can deliver in `deadline` seconds, when the victim would have delivered everything."""
    count = thief.buckets_within(deadline, victim_work.frame_size)
    if count >= victim_work.frame_size:
        count -= count % victim_work.frame_size
    elif count < victim_work.min_piece:
        count = 0
    return Portion(owned=min(share.owned, count), tail=min(share.tail, count))


def worth_asking(spare: float, theirs: float, mine: float, grain_seconds: float) -> bool:
    """Return whether a victim with `spare` buckets would grant some of them to this thief.

    `theirs` is the victim's speed and `mine` the thief's, in buckets per second or 0 if unknown. This is the
    rule of `portion` with a margin of 50 %, because the victim keeps rendering while the request travels, and
    grants no piece that takes less than `grain_seconds`.
    """
    if spare < 1:
        return False
    speed = theirs or mine
    if speed <= 0:
        return True
    if 0 < (spare + 1) * mine < theirs:  # the victim would finish before the thief's first bucket
        return False
    grain = min_piece_size(inverse(speed), grain_seconds)
    return (spare + 1) * _thief_fraction(mine, theirs, 1, 1) >= 1.5 * grain - 0.5


def _thief_fraction(thief: float, mine: float, nodes: int, others: int) -> float:
    """Return the fraction of a victim's work that the thief must get for both to finish together. The thief
    stands for `nodes` nodes, and the victim for `others`."""
    ratio = min(max(thief / mine, _MIN_SPEED_RATIO), 1 / _MIN_SPEED_RATIO) if thief > 0 and mine > 0 else 1.0
    return nodes * ratio / (nodes * ratio + others)


def worth_speculating(left: float, need: float, cost: float, factor: float, *, is_slow: bool = False) -> bool:
    """Return whether speculative execution pays. The straggler will deliver the unit in `left` seconds, and
    an idle node would take `need`.

    It must save `factor` times the `cost` of a steal. Unless the straggler `is_slow`, the unit itself may be
    the cause, so the idle node must also need at most half the time.
    """
    return (is_slow or left >= 2 * need) and left - need >= factor * cost


@dataclass(frozen=True, slots=True)
class VictimCandidate:
    """A possible victim."""

    node: NodeId
    spare: int
    """Its last known spare work in buckets, or 0 if unknown."""
    cost: float
    """Seconds that a steal from it takes."""


def choose_victim(victims: Sequence[VictimCandidate], rng: random.Random) -> VictimCandidate | None:
    """Draw two victims, weighted by spare work per second of steal cost, and return the better one.

    This balances almost optimally, without all thieves asking the same node (the power of two choices,
    Mitzenmacher 2001).
    """
    if not victims:
        return None
    weights = [_spare_per_cost(victim) for victim in victims]
    pair = rng.choices(victims, weights, k=2)
    return max(pair, key=_spare_per_cost)


def _spare_per_cost(victim: VictimCandidate) -> float:
    return (victim.spare + 1) / (victim.cost + 0.001)


def min_piece_size(pace: float, seconds: float) -> int:
    """Return how many buckets take `seconds` at `pace` seconds each: at least one, or 0 if the pace is unknown."""
    if pace <= 0:
        return 0
    return max(1, round(seconds * inverse(pace)))
