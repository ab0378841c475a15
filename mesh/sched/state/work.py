"""What this node has in hand of a job: every position that it owns, renders, stores or has granted, in one state at a time.

Others say what has happened; every move is checked against one table. What is published is in nobody's hand any more:
the ledger knows it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import field
from enum import Enum

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.stalls import StallClock
from mesh.sched.ledger.effort import Share
from mesh.sched.ledger.intervals import Interval, IntervalSet
from mesh.wire.effects import Attempt


class UnitState(Enum):
    ABSENT = "absent"
    """Not in this node's hand."""
    OWNED = "owned"
    """To be rendered here, unless somebody takes it."""
    RUNNING = "running"
    STORED = "stored"
    """Rendered and on disk here; a second copy is being made."""
    GRANTED = "granted"
    """Given to another node, whose claims do not cover it yet."""
    GATHERING = "gathering"
    """A last step that this node was told to do. It begins once the frame's pieces are on this disk."""


_S = UnitState
TRANSITIONS: dict[UnitState, frozenset[UnitState]] = {
    _S.ABSENT: frozenset(
        {_S.OWNED, _S.STORED, _S.GATHERING}
    ),  # granted, adopted; found on disk after a restart
    _S.OWNED: frozenset({_S.RUNNING, _S.GRANTED, _S.ABSENT}),
    _S.RUNNING: frozenset({_S.STORED, _S.OWNED, _S.ABSENT}),
    _S.STORED: frozenset({_S.ABSENT}),  # published, or not wanted any more
    _S.GRANTED: frozenset({_S.OWNED, _S.ABSENT}),
    _S.GATHERING: frozenset({_S.RUNNING, _S.ABSENT}),
}
"""From each state, the states that may follow."""

_HELD = (UnitState.OWNED, UnitState.RUNNING, UnitState.STORED, UnitState.GRANTED, UnitState.GATHERING)
_TO_LET_GO = (UnitState.OWNED, UnitState.GRANTED, UnitState.GATHERING)


class IllegalTransition(AssertionError):
    """A mistake in our own code: positions were moved that were not where they were said to be."""


@dataclass(slots=True)
class Run:
    """A unit that this node's engine has: it renders one after the other. Written by `running`."""

    job: JobId
    attempt: Attempt
    start: int
    begun_stop: int
    """Where the unit ended when it was begun; `stop` moves down when its back is granted."""
    stop: int
    began: float
    moved: float
    """When it last reported `fraction`, or was seen to work before its first report."""
    fraction: float = 0.0
    """Of the unit as it was begun."""
    rendered: bool = False
    """The engine is done with it, and the disk is not."""
    queued: bool = False
    """The engine has it, and renders another unit before it."""
    is_ending: bool = False
    """The engine was asked to return after the sample in hand."""
    is_overdue: bool = False
    """It has shown no progress for so long that nothing should wait for it."""
    clock: StallClock = field(init=False)

    def __post_init__(self) -> None:
        self.clock = StallClock(self.began)


@dataclass(frozen=True, slots=True)
class Grant:
    """What a thief was given and has not yet said that it has."""

    thief: NodeId
    request: int
    spans: IntervalSet

    def answers(self, thief: NodeId, request: int) -> bool:
        return (self.thief, self.request) == (thief, request)


@dataclass(slots=True)
class LastStep:
    """One that this node was told to do. Written by `running`."""

    pieces: tuple[Digest, ...]
    """What it is made of."""
    awaited: set[Digest]
    """Those of them that are on their way here."""
    teller: NodeId
    """Who is told where it cannot be done."""
    until: float
    """So long a slot is kept free for it while they come."""
    frames: tuple[int, ...] = ()
    """For a job with inputs: the source frame of each piece."""


class Work:
    """Written by `running`."""

    __slots__ = ("_sets", "grants", "last_steps", "latest_pace", "load_seconds", "loads", "rendered", "runs")

    def __init__(self) -> None:
        self._sets = {state: IntervalSet() for state in _HELD}
        self.runs: dict[Attempt, Run] = {}
        self.grants: list[Grant] = []
        self.last_steps: dict[int, LastStep] = {}
        """By position, until they have a result."""
        self.rendered = Share()
        """What this node's engine has rendered in this life: known before it is published."""
        self.latest_pace = 0.0
        """Seconds for each position of the unit that it rendered last, or 0."""
        self.loads = 0
        """How often the engine has loaded the scene."""
        self.load_seconds = 0.0
        """How long that last took, up to the first sample."""

    @property
    def owned(self) -> IntervalSet:
        return self._sets[UnitState.OWNED]

    @property
    def stored(self) -> IntervalSet:
        return self._sets[UnitState.STORED]

    @property
    def granted(self) -> IntervalSet:
        return self._sets[UnitState.GRANTED]

    def begun(self) -> list[Run]:
        """The units that the engine is rendering, the oldest first."""
        return [run for run in self.runs.values() if not (run.queued or run.rendered)]

    def __bool__(self) -> bool:
        return any(self._sets.values())

    def claimed(self) -> IntervalSet:
        """What this node claims: everything it holds, in every state."""
        whole = IntervalSet()
        for held in self._sets.values():
            whole.add_all(held)
        return whole

    def holds(self, position: int) -> bool:
        return any(position in held for held in self._sets.values())

    # --- taking and letting go ----------------------------------------------------------------------

    def adopt(self, spans: Iterable[Interval]) -> IntervalSet:
        """Owns whatever of `spans` is not held in any state; returns that."""
        fresh = IntervalSet(spans)
        for held in self._sets.values():
            fresh.remove_all(held)
        self._move(fresh, UnitState.ABSENT, UnitState.OWNED)
        return fresh

    def receive(self, spans: IntervalSet) -> IntervalSet:
        """The same of what was granted to this node. Where this node had granted it itself, it has gone round in a
        circle faster than the thief could say that it has it."""
        back = self.granted.common(spans)
        for grant in self.grants:
            grant.spans.remove_all(back)
        self.grants = [grant for grant in self.grants if grant.spans]
        self._move(back, UnitState.GRANTED, UnitState.OWNED)
        taken = self.adopt(spans)
        taken.add_all(back)
        return taken

    def release(self, spans: Iterable[Interval]) -> None:
        """Lets go of what of `spans` is owned or granted, and of last steps there that were not begun."""
        for start, stop in list(spans):
            for state in _TO_LET_GO:
                held = self._sets[state].within(start, stop)
                if held:
                    self._move(held, state, UnitState.ABSENT)
        self._forget_last_steps()

    def let_go(self) -> None:
        """Of all that is owned or granted, and of last steps that were not begun."""
        for state in _TO_LET_GO:
            self._move(self._sets[state], state, UnitState.ABSENT)
        self.grants.clear()
        self._forget_last_steps()

    # --- last steps ---------------------------------------------------------------------------------

    def gather(self, position: int, step: LastStep) -> None:
        """This node is to do the last step at `position`."""
        self._move([(position, position + 1)], UnitState.ABSENT, UnitState.GATHERING)
        self.last_steps[position] = step

    def gathered(self) -> int | None:
        """A last step that can begin."""
        gathering = self._sets[UnitState.GATHERING]
        ready = (at for at, step in self.last_steps.items() if not step.awaited and at in gathering)
        return next(ready, None)

    def slot_kept_until(self) -> float:
        """For last steps whose pieces are on their way; 0 where there are none."""
        return max((step.until for step in self.last_steps.values() if step.awaited), default=0.0)

    def _forget_last_steps(self) -> None:
        here = self._sets[UnitState.GATHERING], self._sets[UnitState.RUNNING]
        gone = [at for at in self.last_steps if not any(at in held for held in here)]
        for at in gone:
            del self.last_steps[at]

    # --- rendering ----------------------------------------------------------------------------------

    def start(self, run: Run) -> None:
        source = UnitState.GATHERING if run.start in self.last_steps else UnitState.OWNED
        self._move([(run.start, run.stop)], source, UnitState.RUNNING)
        self.runs[run.attempt] = run

    def shorten(self, run: Run, count: int) -> Interval:
        """Owns the last `count` positions of a running unit again; returns them."""
        back = (run.stop - count, run.stop)
        self._move([back], UnitState.RUNNING, UnitState.OWNED)
        run.stop -= count
        return back

    def stop(self, run: Run, *, keep: bool) -> None:
        """A unit ends without a result, and is owned again where it is to be kept. A last step is not: somebody is told to
        do it anew."""
        keep = keep and run.start not in self.last_steps
        self._move([(run.start, run.stop)], UnitState.RUNNING, UnitState.OWNED if keep else UnitState.ABSENT)
        del self.runs[run.attempt]
        self._forget_last_steps()

    def store(self, run: Run, stop: int) -> None:
        """A unit has a result, down to `stop`; what is left of it is owned again. One that was shortened too late covers
        more than this node still held; the result says so."""
        done = (run.start, min(run.stop, stop))
        self._move([done], UnitState.RUNNING, UnitState.STORED)
        if done[1] < run.stop:
            self._move([(done[1], run.stop)], UnitState.RUNNING, UnitState.OWNED)
        del self.runs[run.attempt]
        self._forget_last_steps()

    def count(self, buckets: int, seconds: float) -> None:
        """The engine has rendered so many."""
        self.rendered.buckets += buckets
        self.rendered.seconds += seconds
        self.latest_pace = seconds / buckets

    def restore(self, span: Interval) -> None:
        """An earlier life has rendered it."""
        self._move(self.stored.outside(*span), UnitState.ABSENT, UnitState.STORED)

    def unload(self, span: Interval) -> None:
        """What was stored of it is published, or not wanted any more."""
        self._move(self.stored.within(*span), UnitState.STORED, UnitState.ABSENT)

    # --- granting -----------------------------------------------------------------------------------

    def grant(self, spans: Iterable[Interval], thief: NodeId, request: int) -> None:
        granted = IntervalSet(spans)
        self._move(granted, UnitState.OWNED, UnitState.GRANTED)
        self.grants.append(Grant(thief, request, granted))

    def hand_over(self, thief: NodeId, request: int) -> IntervalSet | None:
        """The thief has what it was granted, and answers for it from now on; None where it was granted nothing."""
        found = next((grant for grant in self.grants if grant.answers(thief, request)), None)
        if found is None:
            return None
        self.grants.remove(found)
        self._move(self.granted.common(found.spans), UnitState.GRANTED, UnitState.ABSENT)
        return found.spans

    def take_back(self, which: Callable[[Grant], bool]) -> bool:
        """Owns again what was granted and not taken; whether there was any."""
        back = IntervalSet()
        for grant in filter(which, self.grants):
            back.add_all(self.granted.common(grant.spans))
        self.grants = [grant for grant in self.grants if not which(grant)]
        self._move(back, UnitState.GRANTED, UnitState.OWNED)
        return bool(back)

    # --- the table ----------------------------------------------------------------------------------

    def _move(self, spans: Iterable[Interval], source: UnitState, target: UnitState) -> None:
        """Raises IllegalTransition where the table forbids it or positions are not in `source`."""
        if target not in TRANSITIONS[source]:
            raise IllegalTransition(f"{source} to {target}")
        here, there = self._sets.get(source), self._sets.get(target)
        for start, stop in list(spans):
            if here is not None and here.remove(start, stop) != stop - start:
                raise IllegalTransition(f"{start}-{stop} is not {source}")
            if there is not None and there.add(start, stop) != stop - start:
                raise IllegalTransition(f"{start}-{stop} is already {target}")

    def check(self) -> None:
        total = sum(held.size for held in self._sets.values())
        assert total == self.claimed().size, "a position is in two states"
        running = sum(run.stop - run.start for run in self.runs.values())
        assert running == self._sets[UnitState.RUNNING].size, "units run that are not RUNNING, or the reverse"
        assert sum(grant.spans.size for grant in self.grants) >= self.granted.size, "GRANTED to nobody"
        assert all(grant.spans for grant in self.grants), "nothing was granted"
