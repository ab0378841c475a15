"""Applies the stall rule (`mesh/model/stalls.py`) to one request to Blender.

The scheduler would end a sleeping Blender too, but only with its whole unit. Here a session can still recover, as it does from
a failed probe, and a live view has no scheduler at all. A Blender that computes is never ended here.
"""

from __future__ import annotations

import time
from typing import Any

from mesh.engines.blender.program import Program
from mesh.engines.contract import FailedHere, Scene
from mesh.engines.hosting.processor_use import CHECK_SECONDS, ProcessorMeter, ProcessorUse
from mesh.model.stalls import BLENDER_ASLEEP_SECONDS, METAL_ASLEEP_SECONDS, StallClock, StallLimits

_STOOD_STILL_SECONDS = 90.0
"""`look` is called several times a second. A gap this long means that the machine or the process was suspended."""


class Hanging(FailedHere):
    """Blender is not responding: it has made no progress for {minutes:.0f} minutes{words}"""


class SleepWatch:
    def __init__(self, blender: Program, scene: Scene[Any], *, uses_metal: bool = False) -> None:
        self._blender, self._scene = blender, scene
        self._limits = StallLimits(METAL_ASLEEP_SECONDS if uses_metal else BLENDER_ASLEEP_SECONDS)
        self._checked_at = time.monotonic()
        self._clock = StallClock(self._checked_at)
        self._meter = ProcessorMeter(self._checked_at)

    def heard(self, about: str) -> None:
        """Blender has sent a notification. Only a status line is progress, because a script in a loop can cause the others."""
        is_progress = about == "status"
        self._clock.note_activity(time.monotonic(), is_progress=is_progress)
        self._scene.report_activity(is_progress)

    def look(self) -> None:
        """Raises Hanging."""
        now = time.monotonic()
        gap = now - self._checked_at
        if gap < CHECK_SECONDS:
            return
        if gap > _STOOD_STILL_SECONDS:
            self._clock.skip(now, gap)
        self._checked_at = now
        has_computed = self._meter.has_computed(now, ProcessorUse(self._blender.worked()))
        # Blender may wait for a compiler or a script's program, which cannot be measured from inside the sandbox.
        if has_computed or self._scene.is_computing():
            self._clock.note_activity(now)
        if self._clock.stall(self._limits, now):
            raise Hanging(minutes=(now - self._clock.progressed_at) / 60, words=self._blender.last_words)
