"""What this node gives away of a job's work, what it takes, and whom it might ask."""

from __future__ import annotations

from dataclasses import field

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import IntervalSet

_ROUNDING = 1e-6
"""A wait of two patrols must end with the second, although their times may add up to slightly less."""


@dataclass(slots=True)
class Debounced:
    """Finds what stays in a set that is looked at again and again."""

    spans: IntervalSet = field(default_factory=IntervalSet)
    since: float = 0.0

    def see(self, spans: IntervalSet, now: float) -> None:
        self.spans = self.spans.common(spans)
        if not self.spans:
            self.spans, self.since = spans.copy(), now

    def ripe(self, now: float, wait: float) -> IntervalSet:
        """What has been there for at least `wait`; it is then forgotten."""
        if not self.spans or now - self.since < wait - _ROUNDING:
            return IntervalSet()
        ripe, self.spans = self.spans, IntervalSet()
        return ripe


@dataclass(slots=True)
class Assigned:
    """A unit of a job with inputs that was sent to a node."""

    node: NodeId
    at: float
    is_second: bool = False
    """Another node got it before, and has not started it."""
    has_started: bool = False


@dataclass(slots=True)
class Trade:
    """Written by `stealing`."""

    granted_to: dict[NodeId, IntervalSet] = field(default_factory=dict)
    """What each thief took from this node and has not finished, as far as known."""
    speculative: dict[NodeId, IntervalSet] = field(default_factory=dict)
    """By slow node: what this node has started although that one is at it. While both are, none of it is granted, or it
    would go round in a circle."""
    overdue: IntervalSet = field(default_factory=IntervalSet)
    """The part of `speculative` on which the other node showed no progress."""
    interrupted: IntervalSet = field(default_factory=IntervalSet)
    """What was being rendered by nodes that are gone now, and was not begun again here."""
    rich: dict[str, list[NodeId]] = field(default_factory=dict)
    """By site: who had enough to give some of it away, by the claims at `rich_at` (`work_hints.py`)."""
    rich_at: float = -1e9
    heard_pace: float = 0.0
    """Seconds that a bucket takes another node, as it last said when it asked for work or gave some."""
    overtaken_pace: float = 0.0
    """Seconds for a bucket of the last unit that a faster node had to start again. A slow node may never have a result."""
    refused_until: float = 0.0
    """Others have nothing to give of it; not asked for again before, unless there is nothing else to do."""
    orphans: Debounced = field(default_factory=Debounced)
    clashes: Debounced = field(default_factory=Debounced)
    assigned: dict[int, Assigned] = field(default_factory=dict)
    """By position. This and the next two fields are used by the keeper that assigns units with inputs (`dispatch.py`)."""
    resting: dict[NodeId, float] = field(default_factory=dict)
    """Nodes that dropped a unit, and when each may get another."""
    next_round: float = 0.0

    def begun_twice(self) -> IntervalSet:
        """What this node has started although a slow one is at it."""
        return IntervalSet(span for spans in self.speculative.values() for span in spans)

    def end_second_try(self, start: int, stop: int) -> None:
        """If these positions come back later, this node may be the only one that renders them."""
        for spans in (self.overdue, *self.speculative.values()):
            spans.remove(start, stop)

    def begun(self, start: int, stop: int) -> None:
        """Somebody has taken up what a node that is gone was rendering."""
        self.interrupted.remove(start, stop)

    def over(self) -> None:
        """The job has ended: nothing is expected of thieves, or of those who have work."""
        self.granted_to.clear()
        self.speculative.clear()
        self.overdue = IntervalSet()
        self.assigned.clear()
