"""Decides which frames look wrong, from the statistics of their thumbnails.

Frames are identified by their index in the job, so the neighbours of frame 5 in `1-9x2` are 3 and 7. A frame without
statistics is no evidence for or against its neighbours.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping

from mesh.model.previews import CELL_BYTES, FrameFlag, ImageStatistics

BLACK_PEAK = 3
"""Dithering can lift a black pixel this far."""
NEARLY_BLACK_PEAK = 24
FADE_RATIO = 0.9
"""A frame is part of a fade if it has less than this share of the next one's brightness."""
MIN_MAGENTA = 3
"""In thousandths of the image."""
MAX_MAGENTA_RUN = 24
"""Magenta that lasts for more frames is in the scene, so only its first frame is flagged."""
MIN_DIFFERENCE = 16.0
"""Between an outlier and each neighbour, as the root mean square over all cells."""
OUTLIER_RATIO = 3.0
"""How much larger that difference must be than the shot's normal change."""
_REACH = 2
"""How many frames on each side a rule reads."""

Statistics = Mapping[int, ImageStatistics]


def flags_around(frames: Statistics, changed: Iterable[int]) -> dict[int, FrameFlag | None]:
    """Return the flag of every frame that a change of the frames `changed` can affect."""
    flags: dict[int, FrameFlag | None] = {}
    for index in {one + step for one in changed for step in range(-_REACH, _REACH + 1)}:
        if index in flags:
            continue
        colour = colour_flag(frames.get(index))
        if colour is None:
            flags[index] = FrameFlag.OUTLIER if _is_outlier(frames, index) else None
            continue
        run = _run(frames, index, colour)
        flags |= dict.fromkeys(run) | dict.fromkeys(_suspects(frames, run, colour), colour)
    return flags


def colour_flag(frame: ImageStatistics | None) -> FrameFlag | None:
    if frame is None:
        return None
    if frame.peak <= BLACK_PEAK:
        return FrameFlag.BLACK
    return FrameFlag.MAGENTA if frame.magenta >= MIN_MAGENTA else None


def _run(frames: Statistics, index: int, colour: FrameFlag) -> range:
    start, stop = index, index + 1
    while colour_flag(frames.get(start - 1)) is colour:
        start -= 1
    while colour_flag(frames.get(stop)) is colour:
        stop += 1
    return range(start, stop)


def _suspects(frames: Statistics, run: range, colour: FrameFlag) -> range:
    if colour is FrameFlag.MAGENTA:
        return run if len(run) <= MAX_MAGENTA_RUN else run[:1]
    return range(0) if _fades(frames, run[0], -1) or _fades(frames, run[-1], 1) else run


def _fades(frames: Statistics, black: int, direction: int) -> bool:
    """Return whether the frames on one side of a black one get brighter gradually."""
    near, far = frames.get(black + direction), frames.get(black + 2 * direction)
    if near is None:
        return False
    return near.peak <= NEARLY_BLACK_PEAK or (
        far is not None and sum(near.cells) < FADE_RATIO * sum(far.cells)
    )


def _is_outlier(frames: Statistics, index: int) -> bool:
    """The two neighbours must resemble each other, which rules out cuts. The shot must be calm on one side at least, which
    rules out flicker and a good frame between two bad ones."""
    if not all(one in frames for one in (index - 1, index, index + 1)):
        return False

    def difference(first: int, second: int) -> float:
        cells = (frames[one].cells.ljust(CELL_BYTES, b"\0") for one in (first, second))
        return math.dist(*cells) / math.sqrt(CELL_BYTES)

    jump = min(difference(index - 1, index), difference(index, index + 1))
    if jump < MIN_DIFFERENCE:
        return False
    outer = [difference(index + side, index + 2 * side) for side in (-1, 1) if index + 2 * side in frames]
    return jump > OUTLIER_RATIO * max(difference(index - 1, index + 1), min(outer, default=0.0))
