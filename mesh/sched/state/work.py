"""The positions of a job that this node owns, renders, stores or has granted. Each is in exactly one state.

Components call the methods of `Work` to report what has happened, and every change of state is checked against
`TRANSITIONS`. A published position is no longer tracked here, because the ledger has it.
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
    """This node does not hold the position."""
    OWNED = "owned"
    """This node will render it, unless a thief takes it."""
    RUNNING = "running"
    STORED = "stored"
    """Rendered and on disk here; a second copy is being made."""
    GRANTED = "granted"
    """Granted to a thief, which has not confirmed the grant yet."""
    GATHERING = "gathering"
    """Post-processing that was assigned to this node. It starts once the frame's pieces are on this disk."""


_S = UnitState
TRANSITIONS: dict[UnitState, frozenset[UnitState]] = {
    _S.ABSENT: frozenset(
        {_S.OWNED, _S.STORED, _S.GATHERING}
    ),  # stolen or adopted; found on disk after a restart; assigned post-processing
    _S.OWNED: frozenset({_S.RUNNING, _S.GRANTED, _S.ABSENT}),
    _S.RUNNING: frozenset({_S.STORED, _S.OWNED, _S.ABSENT}),
    _S.STORED: frozenset({_S.ABSENT}),  # published, or not wanted any more
    _S.GRANTED: frozenset({_S.OWNED, _S.ABSENT}),
    _S.GATHERING: frozenset({_S.RUNNING, _S.ABSENT}),
}
"""From each state, the states that may follow."""

_HELD = (UnitState.OWNED, UnitState.RUNNING, UnitState.STORED, UnitState.GRANTED, UnitState.GATHERING)
_RELEASABLE = (UnitState.OWNED, UnitState.GRANTED, UnitState.GATHERING)


class IllegalTransition(AssertionError):
    """An internal error: the transition is forbidden, or the positions were not in the expected state."""


@dataclass(slots=True)
class Run:
    """A unit that was handed to this node's engine, which may queue it behind others. Written by `running`."""

    job: JobId
    attempt: Attempt
    start: int
    original_stop: int
    """The end of the unit when it was started. `stop` decreases when the unit's tail is granted to a thief."""
    stop: int
    started_at: float
    progress_at: float
    """When the engine last reported `fraction`, or was seen to work before its first report."""
    fraction: float = 0.0
    """The progress from 0 to 1, relative to the unit's original size."""
    rendered: bool = False
    """The engine has finished the unit, but the result is not on disk yet."""
    queued: bool = False
    """The unit waits in the engine behind another unit."""
    is_ending: bool = False
    """The engine was asked to return after its current sample."""
    is_overdue: bool = False
    """It has shown no progress for so long that nothing should wait for it."""
    log_deadline: float | None = None
    """If it has stalled and the engine was asked to fail it: when it fails without the renderer's log."""
    clock: StallClock = field(init=False)

    def __post_init__(self) -> None:
        self.clock = StallClock(self.started_at)


@dataclass(frozen=True, slots=True)
class Grant:
    """Positions that were granted to a thief, which has not confirmed them yet."""

    thief: NodeId
    request: int
    spans: IntervalSet

    def answers(self, thief: NodeId, request: int) -> bool:
        return (self.thief, self.request) == (thief, request)


@dataclass(slots=True)
class PostProcessingTask:
    """Post-processing that was assigned to this node. Written by `running`."""

    pieces: tuple[Digest, ...]
    """The results that are its inputs."""
    awaited: set[Digest]
    """The pieces that are still being fetched."""
    assigner: NodeId
    """The node that assigned it, and that is notified if it cannot be done here."""
    until: float
    """A render slot is reserved for it until this time, while the pieces are fetched."""
    frames: tuple[int, ...] = ()
    """For a job with inputs: the source frame of each piece."""


class Work:
    """The state of each position that this node holds. Written by `running`."""

    __slots__ = (
        "_sets",
        "grants",
        "latest_pace",
        "load_seconds",
        "loads",
        "post_processing",
        "rendered",
        "runs",
    )

    def __init__(self) -> None:
        self._sets = {state: IntervalSet() for state in _HELD}
        self.runs: dict[Attempt, Run] = {}
        self.grants: list[Grant] = []
        self.post_processing: dict[int, PostProcessingTask] = {}
        """The assigned post-processing by position, until it has a result."""
        self.rendered = Share()
        """The totals of what this node's engine has rendered in this process run, including unpublished results."""
        self.latest_pace = 0.0
        """Seconds for each position of the unit that it rendered last, or 0."""
        self.loads = 0
        """How often the engine has loaded the scene."""
        self.load_seconds = 0.0
        """How long the last load took, up to the first sample."""

    @property
    def owned(self) -> IntervalSet:
        return self._sets[UnitState.OWNED]

    @property
    def stored(self) -> IntervalSet:
        return self._sets[UnitState.STORED]

    @property
    def granted(self) -> IntervalSet:
        return self._sets[UnitState.GRANTED]

    def active_runs(self) -> list[Run]:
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

    # --- acquiring and releasing --------------------------------------------------------------------

    def adopt(self, spans: Iterable[Interval]) -> IntervalSet:
        """Take ownership of the positions in `spans` that this node does not hold in any state, and return them."""
        fresh = IntervalSet(spans)
        for held in self._sets.values():
            fresh.remove_all(held)
        self._move(fresh, UnitState.ABSENT, UnitState.OWNED)
        return fresh

    def receive(self, spans: IntervalSet) -> IntervalSet:
        """Take ownership of positions that were granted to this node, and return those that it gained.

        Unlike `adopt`, this includes positions that this node had granted itself. Those have been passed around in
        a circle before the first thief's confirmation arrived.
        """
        returned = self.granted.intersection(spans)
        for grant in self.grants:
            grant.spans.remove_all(returned)
        self.grants = [grant for grant in self.grants if grant.spans]
        self._move(returned, UnitState.GRANTED, UnitState.OWNED)
        taken = self.adopt(spans)
        taken.add_all(returned)
        return taken

    def release(self, spans: Iterable[Interval]) -> None:
        """Give up the positions in `spans` that are owned or granted, and post-processing there that has not started.
        Running and stored positions stay."""
        for start, stop in list(spans):
            for state in _RELEASABLE:
                held = self._sets[state].within(start, stop)
                if held:
                    self._move(held, state, UnitState.ABSENT)
        self._forget_ended_steps()

    def release_all(self) -> None:
        """Give up all positions that are owned or granted, and all post-processing that has not started."""
        for state in _RELEASABLE:
            self._move(self._sets[state], state, UnitState.ABSENT)
        self.grants.clear()
        self._forget_ended_steps()

    # --- post-processing ----------------------------------------------------------------------------

    def accept_post_processing(self, position: int, step: PostProcessingTask) -> None:
        """Accept the post-processing at `position`, which then waits for its pieces."""
        self._move([(position, position + 1)], UnitState.ABSENT, UnitState.GATHERING)
        self.post_processing[position] = step

    def ready_post_processing(self) -> int | None:
        """Return the position of unstarted post-processing whose pieces have all arrived, or None."""
        step_inputs = self._sets[UnitState.GATHERING]
        ready = (at for at, step in self.post_processing.items() if not step.awaited and at in step_inputs)
        return next(ready, None)

    def slot_kept_until(self) -> float:
        """Return until when a slot is reserved for post-processing that awaits pieces, or 0 if none does."""
        return max((step.until for step in self.post_processing.values() if step.awaited), default=0.0)

    def _forget_ended_steps(self) -> None:
        """Drop the records of post-processing that is neither waiting nor running any more."""
        active = self._sets[UnitState.GATHERING], self._sets[UnitState.RUNNING]
        gone = [position for position in self.post_processing if not any(position in held for held in active)]
        for position in gone:
            del self.post_processing[position]

    # --- rendering ----------------------------------------------------------------------------------

    def start(self, run: Run) -> None:
        source = UnitState.GATHERING if run.start in self.post_processing else UnitState.OWNED
        self._move([(run.start, run.stop)], source, UnitState.RUNNING)
        self.runs[run.attempt] = run

    def shorten(self, run: Run, count: int) -> Interval:
        """Cut the last `count` positions off a running unit, make them owned again, and return them."""
        tail = (run.stop - count, run.stop)
        self._move([tail], UnitState.RUNNING, UnitState.OWNED)
        run.stop -= count
        return tail

    def stop(self, run: Run, *, keep: bool) -> None:
        """End a unit without a result. With `keep`, its positions are owned again. Post-processing is never kept,
        because it has to be assigned again."""
        keep = keep and run.start not in self.post_processing
        self._move([(run.start, run.stop)], UnitState.RUNNING, UnitState.OWNED if keep else UnitState.ABSENT)
        del self.runs[run.attempt]
        self._forget_ended_steps()

    def store(self, run: Run, stop: int) -> None:
        """Record that a unit has a result that ends at `stop`. Any positions beyond that are owned again.

        If the unit was shortened too late, the result covers more than this node still held. Only the held part
        becomes STORED; the result itself states its full range.
        """
        done = (run.start, min(run.stop, stop))
        self._move([done], UnitState.RUNNING, UnitState.STORED)
        if done[1] < run.stop:
            self._move([(done[1], run.stop)], UnitState.RUNNING, UnitState.OWNED)
        del self.runs[run.attempt]
        self._forget_ended_steps()

    def record_rendered(self, buckets: int, seconds: float) -> None:
        """Record that the engine has rendered `buckets` in `seconds`."""
        self.rendered.buckets += buckets
        self.rendered.seconds += seconds
        self.latest_pace = seconds / buckets

    def restore(self, span: Interval) -> None:
        """Mark as stored a span that an earlier process run rendered."""
        self._move(self.stored.outside(*span), UnitState.ABSENT, UnitState.STORED)

    def release_stored(self, span: Interval) -> None:
        """Give up the stored positions in `span`, because they are published or no longer needed."""
        self._move(self.stored.within(*span), UnitState.STORED, UnitState.ABSENT)

    # --- granting -----------------------------------------------------------------------------------

    def grant(self, spans: Iterable[Interval], thief: NodeId, request: int) -> None:
        granted = IntervalSet(spans)
        self._move(granted, UnitState.OWNED, UnitState.GRANTED)
        self.grants.append(Grant(thief, request, granted))

    def confirm_grant(self, thief: NodeId, request: int) -> IntervalSet | None:
        """Complete a grant that the thief has confirmed, so that this node no longer claims its positions. Return
        them, or None if there is no such grant."""
        confirmed = next((grant for grant in self.grants if grant.answers(thief, request)), None)
        if confirmed is None:
            return None
        self.grants.remove(confirmed)
        self._move(self.granted.intersection(confirmed.spans), UnitState.GRANTED, UnitState.ABSENT)
        return confirmed.spans

    def take_back(self, matches: Callable[[Grant], bool]) -> bool:
        """Cancel the unconfirmed grants that `matches` selects, and own their positions again. Return whether there
        were any such positions."""
        reclaimed = IntervalSet()
        for grant in filter(matches, self.grants):
            reclaimed.add_all(self.granted.intersection(grant.spans))
        self.grants = [grant for grant in self.grants if not matches(grant)]
        self._move(reclaimed, UnitState.GRANTED, UnitState.OWNED)
        return bool(reclaimed)

    # --- transitions --------------------------------------------------------------------------------

    def _move(self, spans: Iterable[Interval], source: UnitState, target: UnitState) -> None:
        """Move positions from one state to another. ABSENT has no set of its own.

        Raises `IllegalTransition` if `TRANSITIONS` forbids the move, or a position is not in `source` or is already
        in `target`.
        """
        if target not in TRANSITIONS[source]:
            raise IllegalTransition(f"{source} to {target}")
        source_set, target_set = self._sets.get(source), self._sets.get(target)
        for start, stop in list(spans):
            if source_set is not None and source_set.remove(start, stop) != stop - start:
                raise IllegalTransition(f"{start}-{stop} is not {source}")
            if target_set is not None and target_set.add(start, stop) != stop - start:
                raise IllegalTransition(f"{start}-{stop} is already {target}")

    def check(self) -> None:
        """Assert that each position is in one state, and that `runs` and `grants` agree with those states."""
        total = sum(held.size for held in self._sets.values())
        assert total == self.claimed().size, "a position is in two states"
        running = sum(run.stop - run.start for run in self.runs.values())
        assert running == self._sets[UnitState.RUNNING].size, "the runs differ from the RUNNING positions"
        assert sum(grant.spans.size for grant in self.grants) >= self.granted.size, (
            "a GRANTED position is in no grant"
        )
        assert all(grant.spans for grant in self.grants), "a grant is empty"
