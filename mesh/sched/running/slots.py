"""The rendering slots of this node: what its engine has, how long that keeps it busy, and whether the disk keeps up."""

from __future__ import annotations

import math
from collections.abc import Iterator
from itertools import islice, takewhile

from mesh.model.ids import JobId
from mesh.sched.state.core import Core
from mesh.sched.state.estimates import seconds_for, seconds_left
from mesh.sched.state.job import Job
from mesh.sched.state.work import Run
from mesh.wire.effects import Attempt

_MOST_STORING = 16
_MOST_STORING_BYTES = 16 << 20
"""Units whose pixels are on their way to the disk at one time, and their bytes: more of them only where they
are small."""

_MOST_AHEAD = 128
"""Units that the engine has and has not begun."""


class Slots:
    def __init__(self, core: Core) -> None:
        self._core = core
        self._engine: dict[Attempt, Run] = {}
        """What the engine has, in the order in which it renders it."""
        self._storing: dict[Attempt, int] = {}
        """Bytes of pixels that are on their way to the disk."""
        self.freed: tuple[float, JobId | None] = -math.inf, None
        """When a unit last left the engine, and its job."""
        self.kept = False
        """One is kept free for a last step whose pieces are on their way."""

    # --- questions ----------------------------------------------------------------------------------

    def begun(self) -> Iterator[Run]:
        """Return the units that the engine is rendering, of all jobs."""
        return takewhile(lambda run: not run.queued, self._engine.values())

    def queued(self) -> list[Run]:
        return [run for run in self._engine.values() if run.queued]

    def idle(self) -> bool:
        """Whether a slot is free, and the disk keeps up with what was rendered."""
        busy = len(self._engine) + self._core.audits_running + self.kept
        return busy < self._count and self._disk_keeps_up()

    def takes(self, job: Job) -> bool:
        """Whether the engine may have a unit of the job beside what it has: only those of jobs of which it renders as many at
        the same time."""
        return not self._engine or self._core.at_once(job) == self._count

    @property
    def _count(self) -> int:
        """Of the slots that there are while the engine has what it has."""
        first = next(iter(self._engine.values()), None)
        job = None if first is None else self._core.jobs.get(first.job)
        return self._core.capacity.slots if job is None else self._core.at_once(job)

    def room_for_one(self) -> bool:
        """Whether something else may be given to the engine, to be rendered when a slot is free."""
        if self.idle():
            return True
        ahead = self._core.config.engine_ahead_seconds
        return not self._spoken_for and self._disk_keeps_up() and self.busy_for() <= ahead

    @property
    def _spoken_for(self) -> bool:
        """Whether something else than the engine's next unit has a slot, or will have the next that is free."""
        return self.kept or bool(self._core.audits_running)

    def _disk_keeps_up(self) -> bool:
        return len(self._storing) < _MOST_STORING or sum(self._storing.values()) < _MOST_STORING_BYTES

    def free_within(self, seconds: float) -> bool:
        """Whether a slot is free, or will be soon."""
        if self._core.capacity.slots <= 0:
            return False
        return self.idle() or (not self.kept and self.busy_for() <= seconds)

    def busy_for(self) -> float:
        """Seconds until the engine has nothing to do in one of its slots; infinite while nobody knows."""
        core = self._core
        begun = [math.inf]
        queued: dict[JobId, int] = {}
        for run in self._engine.values():  # many, where each takes next to no time
            if run.queued:
                queued[run.job] = queued.get(run.job, 0) + run.stop - run.start
            else:
                begun.append(seconds_left(core.jobs[run.job], run, core.me, core.now))
        seconds = sum(seconds_for(core.jobs[job], buckets, core.me) for job, buckets in queued.items())
        return min(begun) + seconds / max(1, self._count)

    def may_look_ahead(self) -> bool:
        """Whether the engine is to have more than it renders now."""
        return bool(self._engine) and not self._spoken_for and self._disk_keeps_up()

    @property
    def engine_has_enough(self) -> bool:
        """Whether the engine has as much as is any use."""
        return len(self._engine) >= self._count + _MOST_AHEAD

    # --- what happens -------------------------------------------------------------------------------

    def take(self, run: Run) -> None:
        """The engine gets another unit, and begins it at once or queues it."""
        self._engine[run.attempt] = run
        run.queued = len(self._engine) > self._count

    def leave(self, attempt: Attempt) -> None:
        """The engine is done with a unit, in whatever way, and begins the next that it has."""
        core = self._core
        if (ended := self._engine.pop(attempt, None)) is not None:
            self.freed = core.now, ended.job
            self.advance()

    def advance(self) -> None:
        """The engine begins the units that it has room for."""
        core = self._core
        for run in islice(self._engine.values(), self._count):
            if run.queued:
                run.queued = False
                run.began = run.moved = core.now
                run.clock.note_activity(core.now, is_progress=True)

    def storing(self, attempt: Attempt, size: int) -> None:
        """So many bytes of a unit's pixels go to the disk."""
        self._storing[attempt] = size

    def stored(self, attempt: Attempt) -> None:
        """They are there, or given up."""
        self._storing.pop(attempt, None)
