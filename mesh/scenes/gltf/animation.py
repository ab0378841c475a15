"""Animation clips: keyframe samplers with STEP, LINEAR and CUBICSPLINE interpolation.

Source: glTF 2.0 specification, section 3.11 and appendix C. Plain Python floats and our own sine and
arc cosine, so that a pose has the same bits on every machine.
"""

from __future__ import annotations

import math
import struct
from bisect import bisect_right
from collections.abc import Collection, Sequence
from enum import Enum
from itertools import pairwise

from mesh.lazy.dataclasses import dataclass
from mesh.scenes.exact import acos, sin_cos
from mesh.scenes.gltf.accessors import Accessors
from mesh.scenes.gltf.cursor import Value
from mesh.scenes.gltf.pointers import (
    WEIGHTS,
    Property,
    changes_nothing,
    lamp_or_camera,
    node_path,
    pointer_of,
)
from mesh.scenes.matrices import normalize_quaternion

_PATHS = {"translation": 3, "rotation": 4, "scale": 3}
_MAX_TIME = 1e7
_MAX_QUOTED = 80
"""The maximum characters of a pointer that a warning quotes."""
_MAX_WRAPPED_TIME = 1e30
"""The maximum time in seconds. It still fits into a float32."""
_F32 = struct.Struct("<f")


class Interpolation(Enum):
    STEP = "STEP"
    LINEAR = "LINEAR"
    CUBICSPLINE = "CUBICSPLINE"


@dataclass(frozen=True, slots=True)
class AnimationSampler:
    """Keyframes: ascending times in seconds and, for each, a row of numbers.

    A cubic spline's row is its in-tangent, value and out-tangent, each `width` long.
    """

    interpolation: Interpolation
    times: tuple[float, ...]
    rows: tuple[tuple[float, ...], ...]
    width: int
    is_rotation: bool

    def at(self, time: float) -> tuple[float, ...]:
        """The value at `time`; the first and last keyframes hold beyond the ends."""
        after = bisect_right(self.times, time)
        if after == 0:
            return self._key(0)
        if after == len(self.times) or self.interpolation is Interpolation.STEP:
            return self._key(after - 1)
        start, end = self.times[after - 1], self.times[after]
        if self.interpolation is Interpolation.LINEAR:
            part = (time - start) / (end - start)
            a, b = self.rows[after - 1], self.rows[after]
            if self.is_rotation:
                return slerp(a, b, part)
            return tuple(x + (y - x) * part for x, y in zip(a, b, strict=True))
        return self._hermite(after - 1, (time - start) / (end - start), end - start)

    def _key(self, at: int) -> tuple[float, ...]:
        row = self.rows[at]
        if self.interpolation is Interpolation.CUBICSPLINE:
            return row[self.width : 2 * self.width]
        return row

    def _hermite(self, at: int, t: float, seconds: float) -> tuple[float, ...]:
        width = self.width
        left, right = self.rows[at], self.rows[at + 1]
        squared, cubed = t * t, t * t * t
        of_value = 2.0 * cubed - 3.0 * squared + 1.0
        of_out = seconds * (cubed - 2.0 * squared + t)
        of_next = 3.0 * squared - 2.0 * cubed
        of_in = seconds * (cubed - squared)
        return tuple(
            (of_value * left[width + i] + of_out * left[2 * width + i])
            + (of_next * right[width + i] + of_in * right[i])
            for i in range(width)
        )


@dataclass(frozen=True, slots=True)
class Channel:
    """What moves: a node's translation, rotation, scale or morph weights."""

    node: int
    path: str
    sampler: AnimationSampler


@dataclass(frozen=True, slots=True)
class Dimmer:
    """A channel that animates a property of a light or a camera."""

    target: Property
    sampler: AnimationSampler


@dataclass(frozen=True, slots=True)
class Clip:
    channels: tuple[Channel, ...]
    dimmers: tuple[Dimmer, ...]
    duration: float

    def wrap(self, time: float, shift: float = 0.0) -> float:
        """Map a time to a time within the clip. The clip loops, but a time equal to its duration shows its end.

        It loops because artists render a one-second walk cycle for as many frames as they need. A clip that should
        hold its last pose must be exported with that hold. Files store times as float32, so `time` is rounded in the
        same way. Otherwise every other frame would fall just before its keyframe.

        `shift` is an offset within the same frame, and never wraps around. Otherwise motion blur would smear an
        object from the end of the clip back to its start.
        """
        (time,) = _F32.unpack(_F32.pack(min(max(time, 0.0), _MAX_WRAPPED_TIME)))
        if time <= self.duration:
            within = time
        else:
            within = math.fmod(time, self.duration) if self.duration > 0.0 else 0.0
        return min(max(within + shift, 0.0), self.duration)


def together(clips: Sequence[Clip]) -> Clip:
    """Merge clips that animate different things. The result is as long as the longest, and shorter ones hold their
    last pose.
    """
    channels = tuple(channel for clip in clips for channel in clip.channels)
    dimmers = tuple(dimmer for clip in clips for dimmer in clip.dimmers)
    return Clip(channels, dimmers, max(clip.duration for clip in clips))


def slerp(a: Sequence[float], b: Sequence[float], part: float) -> tuple[float, ...]:
    """Between two quaternions along the shorter arc (appendix C.4)."""
    a, b = normalize_quaternion(a), normalize_quaternion(b)
    cosine = ((a[0] * b[0] + a[1] * b[1]) + a[2] * b[2]) + a[3] * b[3]
    turn = 1.0
    if cosine < 0.0:
        cosine, turn = -cosine, -1.0
    angle = acos(cosine)
    if angle < 1e-6:
        # At such small angles, the quotient of the sines equals linear interpolation.
        of_a, of_b = 1.0 - part, part
    else:
        whole = sin_cos(angle)[0]
        of_a, of_b = sin_cos((1.0 - part) * angle)[0] / whole, sin_cos(part * angle)[0] / whole
    of_b *= turn
    return tuple(of_a * x + of_b * y for x, y in zip(a, b, strict=True))


def read_clip(
    animation: Value,
    accessors: Accessors,
    morphs: Sequence[int],
    known: Collection[str],
) -> Clip:
    """Read one animation.

    `morphs` has the number of morph targets for each node of the file. `known` has the JSON paths of its lights and
    cameras.
    """
    samplers = animation.objects("samplers")
    channels: list[Channel] = []
    dimmers: list[Dimmer] = []
    unsupported: list[str] = []
    for value in animation.objects("channels"):
        index = value.index("sampler", len(samplers), "samplers")
        if index < 0:
            value.fail("is missing", key="sampler")
        pointer = pointer_of(value)
        target, moved = lamp_or_camera(pointer), node_path(pointer)
        if target is not None and target.where in known:
            kind = "SCALAR" if target.width == 1 else "VEC3"
            dimmers.append(Dimmer(target, _read_sampler(samplers[index], accessors, kind, target.width)))
        elif moved is not None:
            node, path = moved
            if node >= len(morphs):
                value.fail(f"refers to nodes[{node}], but the file has only {len(morphs)}", key="target.node")
            width = morphs[node] if path == WEIGHTS else _PATHS[path]
            if width == 0:
                value.note("morph animation is ignored for meshes without morph targets")
                continue
            kind = "SCALAR" if path == WEIGHTS else f"VEC{width}"
            sampler = _read_sampler(samplers[index], accessors, kind, width, path == "rotation")
            channels.append(Channel(node, path, sampler))
        elif not changes_nothing(pointer):
            unsupported.append(pointer[:_MAX_QUOTED] or value.where)
    if unsupported:
        more = f" and {len(unsupported) - 1} more" if len(unsupported) > 1 else ""
        name = animation.text("name") or animation.where
        animation.notes.add(
            f"the clip {name} also animates {unsupported[0]}{more}, which is not supported and is ignored"
        )
    # Drop channels without keyframes.
    moving = tuple(track for track in channels if track.sampler.times)
    dimming = tuple(track for track in dimmers if track.sampler.times)
    ends = [*(track.sampler.times[-1] for track in moving), *(track.sampler.times[-1] for track in dimming)]
    return Clip(moving, dimming, max((0.0, *ends)))


def _read_sampler(
    value: Value, accessors: Accessors, kind: str, width: int, is_rotation: bool = False
) -> AnimationSampler:
    interpolation = _interpolation(value)
    times = accessors.floats(value, "input", ("SCALAR",))[:, 0].tolist()
    if not all(-_MAX_TIME <= time <= _MAX_TIME for time in times):
        value.fail("has times that are not finite, or beyond 10,000,000 seconds", key="input")
    output = accessors.floats(value, "output", (kind,))
    per_key = width * (3 if interpolation is Interpolation.CUBICSPLINE else 1)
    if output.size < len(times) * per_key:
        value.fail(
            f"has {output.size} numbers for {len(times)} keyframes, not {len(times) * per_key}", key="output"
        )
    flat = output.reshape(-1).tolist()
    if not all(-1e15 <= number <= 1e15 for number in flat):
        value.fail("has numbers that are not finite or absurdly large", key="output")
    rows = tuple(tuple(flat[at : at + per_key]) for at in range(0, len(times) * per_key, per_key))
    if any(later < earlier for earlier, later in pairwise(times)):
        value.note("keyframes that are out of order are sorted by time", key="input")
        order = sorted(range(len(times)), key=times.__getitem__)
        times, rows = [times[at] for at in order], tuple(rows[at] for at in order)
    return AnimationSampler(interpolation, tuple(times), rows, width, is_rotation)


def _interpolation(value: Value) -> Interpolation:
    name = value.text("interpolation", "LINEAR")
    for interpolation in Interpolation:
        if name == interpolation.value:
            return interpolation
    value.note("keyframes with an unknown interpolation are interpolated linearly", key="interpolation")
    return Interpolation.LINEAR
