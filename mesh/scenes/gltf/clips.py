"""Finds which clips play, and the times of their keyframes, from the JSON alone. Standard library only.

By default, Blender exports each object's action as its own clip, so one shot consists of many clips that play
together. A character's walk and run are clips too, but only one of them can play. The two cases differ in whether the
clips animate the same things.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.scenes.gltf.cursor import MAX_MAGNITUDE, Value
from mesh.scenes.gltf.pointers import pointer_of


@dataclass(frozen=True, slots=True)
class KeyframeRange:
    """The times of a clip's keyframes, in seconds.

    `first` and `last` are None if the file does not state them. `step` is the smallest mean interval of any channel,
    or 0 if no channel has two keyframes.
    """

    first: float | None
    last: float | None
    step: float


def played_together(animations: Sequence[Value]) -> tuple[int, ...]:
    """Return the clips that play by default: the first, and each later one that animates nothing that a chosen one does."""
    moved: set[str] = set()
    played: list[int] = []
    for at, animation in enumerate(animations):
        moves = {pointer_of(channel) for channel in animation.objects("channels")} - {""}
        if not moves & moved:
            played.append(at)
            moved |= moves
    return tuple(played)


def keys_of(animation: Value, accessors: Sequence[Value]) -> KeyframeRange:
    """Read a clip's time range from the bounds that glTF requires of its time accessors."""
    firsts: list[float | None] = []
    lasts: list[float | None] = []
    steps = []
    for sampler in animation.objects("samplers"):
        index = sampler.index("input", len(accessors), "accessors")
        if index < 0:
            continue
        low, high = (_bound(accessors[index], key) for key in ("min", "max"))
        count = accessors[index].integer("count", 1)
        firsts.append(low)
        lasts.append(high)
        if count > 1 and low is not None and high is not None and high > low:
            steps.append((high - low) / (count - 1))
    return KeyframeRange(_stated(min, firsts), _stated(max, lasts), min(steps, default=0.0))


def _bound(accessor: Value, key: str) -> float | None:
    """Return the first component of an accessor's `min` or `max`, or None if it is missing or implausible."""
    stated = accessor.fields.get(key)
    first = stated[0] if isinstance(stated, list) and stated else None
    return float(first) if isinstance(first, int | float) and abs(first) <= MAX_MAGNITUDE else None


def _stated(choose: Callable[[list[float]], float], times: Sequence[float | None]) -> float | None:
    known = [time for time in times if time is not None]
    return choose(known) if known and len(known) == len(times) else None
