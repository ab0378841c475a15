"""Samples the owner's input and the processor time of programs that are not part of this node."""

from __future__ import annotations

from contextlib import suppress

import psutil

from mesh.orders.events import UsageSample
from mesh.system import processes

_NEGLIGIBLE = 0.04
"""Processor seconds in one sample that are not worth a scan of all processes."""


class UsageMeter:
    """`sample` may block, so call it in a thread."""

    def __init__(self) -> None:
        from mesh.system import user_input

        self.input = user_input.open_monitor()
        self._me = psutil.Process()
        self._total = busy_seconds()
        self._used: dict[int, float] = {}
        """The processor time of this node and its descendants when each was last read, by process id."""
        self._used_since(self._family())

    def sample(self) -> UsageSample:
        before, self._total = self._total, busy_seconds()
        others = self._total - before - self._used_since([self._me])
        if others > _NEGLIGIBLE and processes.has_children():
            family = self._family()
            others -= self._used_since(family)
            self._used = {one.pid: self._used[one.pid] for one in family if one.pid in self._used}
        return UsageSample(self.input.idle_seconds(), max(0.0, others))

    def _family(self) -> list[psutil.Process]:
        return [self._me, *self._me.children(recursive=True)]

    def _used_since(self, family: list[psutil.Process]) -> float:
        """Return the time that these processes have used since they were last read.

        It includes their children that have ended, so that a short-lived renderer never passes for another program.
        """
        used = 0.0
        for process in family:
            with suppress(psutil.Error):
                seconds = sum(process.cpu_times()[:4])
                used += max(0.0, seconds - self._used.get(process.pid, 0.0))
                self._used[process.pid] = seconds
        return used


def busy_seconds() -> float:
    """The processor time that all programs of this machine have used."""
    times = psutil.cpu_times()
    return times.user + times.system + float(getattr(times, "nice", 0.0))
