"""The rule that tells a long frame from a stuck one, for every engine (docs/design/stalls.md).

A renderer *progresses* when it reports something new, and is *active* while it progresses or computes. One that is not
active is asleep, and is ended soon. One that computes without progress may be in a heavy modifier or in an endless loop. Nothing
can tell those apart, so it gets hours, while the user is notified and an idle machine tries the frame too.
"""

from __future__ import annotations

import math
from enum import Enum

from mesh.lazy.dataclasses import dataclass

NOTICE_SECONDS = 30 * 60.0
COMPUTING_SECONDS = 6 * 3600.0
_FRAMES_UNTIL_ENDED = 10
_FRAMES_UNTIL_OVERDUE = 2
_FRAMES_UNTIL_LATE = 10
"""A processor may need several times as long as a graphics card, and that is no trouble."""
_MIN_LATE_SECONDS = 60.0
PROGRESS_SECONDS = 60.0
"""A late frame that has reported progress within this time is slow, and does not hang."""
_MAX_RESTARTS = 100
"""A program that has restarted its count more often may be retrying for ever."""

BLENDER_ASLEEP_SECONDS = 120.0
"""An unknown program may wait for a licence or a server. Blender does not, so it need not get all of `stall_minutes`."""
METAL_ASLEEP_SECONDS = 1800.0
"""Metal compiles kernels and shaders in a system service, while Blender is silent and idle."""


class Stall(Enum):
    ASLEEP = "asleep"
    COMPUTING = "computing"


@dataclass(frozen=True, slots=True)
class StallLimits:
    asleep: float
    """The seconds without activity after which a renderer is ended."""
    computing: float = math.inf
    """The seconds without progress after which it is ended, although it is active."""
    notice: float = math.inf
    """The seconds without progress after which the user is notified."""
    overdue: float = math.inf
    """The seconds without progress after which an idle machine tries the unit too."""


def stall_limits(
    stall_seconds: float,
    frame_timeout: float,
    longest_frame: float,
    notice: float = NOTICE_SECONDS,
    computing: float = COMPUTING_SECONDS,
) -> StallLimits:
    """Return the limits for a job. Its `frame_timeout` is 0 if it has none, and `longest_frame` before its first frame."""
    overdue = max(min(stall_seconds, notice), _FRAMES_UNTIL_OVERDUE * longest_frame)
    if frame_timeout:  # the user has decided how long a frame may take
        return StallLimits(stall_seconds, overdue=overdue)
    computing = max(computing, stall_seconds, _FRAMES_UNTIL_ENDED * longest_frame)
    return StallLimits(stall_seconds, computing, notice, overdue)


def late_after(longest_frame: float) -> float:
    """Return the seconds after which the views point to a running frame. `longest_frame` is 0 before the job's first."""
    return max(_MIN_LATE_SECONDS, _FRAMES_UNTIL_LATE * longest_frame) if longest_frame else math.inf


class StallClock:
    """Remembers when a renderer was last active, and when it last progressed. Times are seconds on any one clock."""

    __slots__ = ("_fraction", "_highest", "_restarts", "active_at", "progressed_at")

    def __init__(self, now: float) -> None:
        self.active_at = self.progressed_at = now
        self._fraction = self._highest = 0.0
        self._restarts = 0

    def note_activity(self, now: float, *, is_progress: bool = False) -> None:
        self.active_at = now
        if is_progress:
            self.progressed_at = now

    def note_fraction(self, now: float, fraction: float) -> None:
        """A lower fraction is progress too, because many programs count to 100 % once for each pass."""
        if fraction != self._fraction:
            if fraction < self._fraction:
                self._restarts += 1
            self.note_activity(now, is_progress=fraction > self._highest or self._restarts <= _MAX_RESTARTS)
            self._fraction, self._highest = fraction, max(fraction, self._highest)

    def skip(self, now: float, seconds: float) -> None:
        """Leave out the last `seconds`, during which the machine stood still."""
        self.active_at = now
        self.progressed_at = min(now, self.progressed_at + seconds)

    def has_not_progressed_for(self, seconds: float, now: float) -> bool:
        return now >= self.progressed_at + seconds

    def stall(self, limits: StallLimits, now: float) -> Stall | None:
        """Return why the renderer must be ended, or None if it may continue."""
        if now >= self.active_at + limits.asleep:
            return Stall.ASLEEP
        return Stall.COMPUTING if self.has_not_progressed_for(limits.computing, now) else None

    def next_check(self, limits: StallLimits, now: float) -> float:
        """Return when the next limit is reached, unless the renderer is active before then."""
        without_progress = (limits.overdue, limits.notice, limits.computing)
        times = (self.active_at + limits.asleep, *(self.progressed_at + limit for limit in without_progress))
        return min(time for time in times if time > now)
