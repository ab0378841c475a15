"""Plans the faults of `tools.soak.kill_runs` from a seed, and evaluates the steps that the nodes recorded. Does no I/O."""

from __future__ import annotations

import random
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from mesh.sched.ledger.intervals import IntervalSet
from tools.harness.witness import Step, What
from tools.sim.gossip_experiments import percentile

AGAIN_P50_SECONDS, AGAIN_P99_SECONDS = 5.0, 12.0
"""The limits for the median and the 99th percentile of the time from a kill until the lost work runs again."""


class Kind(StrEnum):
    """The kinds of fault. A kill is a SIGKILL, so the node cannot hand anything over."""

    THIEF = "thief"
    """Kill a node that holds stolen work."""
    VICTIM = "victim"
    """Kill a node that has granted work which is still unfinished, and that holds more."""
    HOLDER = "holder"
    """Kill a node that keeps copies of other nodes' results, if possible while it fetches one."""
    SUBMITTER = "submitter"
    PAUSE = "pause"
    """SIGSTOP, and SIGCONT after `PAUSE_SECONDS`."""
    PARTITION = "partition"
    """Two nodes are cut off from the others for `PARTITION_SECONDS`."""

    @property
    def kills(self) -> bool:
        return self not in (Kind.PAUSE, Kind.PARTITION)


PAUSE_SECONDS, PARTITION_SECONDS = 30.0, 20.0
CUT_OFF = 2
_MIN_BUCKETS = 2
"""The minimum of unfinished buckets that a node must hold for its loss to matter."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The plan of one run. `submitter` and `cut_off` are node names."""

    number: int
    kind: Kind
    seed: int
    submitter: str
    cut_off: tuple[str, ...]
    done: float
    """The fraction of the job that must be done before a node is chosen for the fault."""


def plans(runs: int, kinds: Sequence[Kind], names: Sequence[str], seed: int) -> list[Plan]:
    """Plan the runs, cycling through `kinds`. A plan depends only on the seed and its number, and not on `runs`."""
    planned = []
    for number in range(runs):
        rng = random.Random(f"{seed}/{number}")
        submitter = rng.choice(names)
        cut_off = tuple(sorted(rng.sample(names, CUT_OFF)))
        done = rng.uniform(0.1, 0.4)
        planned.append(
            Plan(number, kinds[number % len(kinds)], rng.getrandbits(32), submitter, cut_off, done)
        )
    return planned


@dataclass(slots=True)
class Standing:
    """The state of one node, derived from its own steps."""

    holds: IntervalSet = field(default_factory=IntervalSet)
    stolen: IntervalSet = field(default_factory=IntervalSet)
    """All work that it was ever granted."""
    granted: IntervalSet = field(default_factory=IntervalSet)
    kept: int = 0
    """The number of copies that it has made of other nodes' results."""
    fetching: int = 0
    """The number of copies that it was asked for and has not confirmed."""


@dataclass(slots=True)
class Situation:
    """The job's state on all nodes. Each node's steps must be added in order, but nodes may be interleaved freely."""

    nodes: dict[str, Standing]
    published: IntervalSet = field(default_factory=IntervalSet)

    def take_in(self, step: Step) -> None:
        state = self.nodes[step.node]
        match step.what:
            case What.HOLDS:
                state.holds = step.positions()
            case What.STOLE:
                state.stolen.add_all(step.positions())
            case What.GRANTED:
                state.granted.add_all(step.positions())
            case What.ASKED_TO_COPY:
                state.fetching += 1
            case What.HAS_COPY:
                state.kept += 1
                state.fetching -= 1
            case What.PUBLISHED:
                self.published.add_all(step.positions())

    def candidates(self, plan: Plan) -> list[str]:
        """Return the nodes that the plan's fault could hit now."""
        if plan.kind is Kind.SUBMITTER:
            return [plan.submitter] if self._loses_something(plan.submitter) else []
        found = [name for name in self.nodes if self._loses_something(name) and self._fits(plan, name)]
        if plan.kind is Kind.HOLDER:
            return [name for name in found if self.nodes[name].fetching > 0] or found
        return found

    def _loses_something(self, name: str) -> bool:
        return self._open(self.nodes[name].holds).size >= _MIN_BUCKETS

    def _fits(self, plan: Plan, name: str) -> bool:
        state = self.nodes[name]
        if plan.kind.kills and name == plan.submitter:
            return False  # `Kind.SUBMITTER` covers that
        match plan.kind:
            case Kind.THIEF:
                return self._open(state.holds.intersection(state.stolen)).size >= _MIN_BUCKETS
            case Kind.VICTIM:
                return bool(self._open(state.granted))
            case Kind.HOLDER:
                return state.kept > 0
            case _:
                return True

    def _open(self, positions: IntervalSet) -> IntervalSet:
        rest = positions.copy()
        rest.remove_all(self.published)
        return rest


@dataclass(frozen=True, slots=True)
class Rescue:
    """What happened to the work of a lost node."""

    lost: int
    """The number of buckets that only this node had claimed, and that had no published result."""
    noticed: float | None
    """Seconds until the first node declared it dead, or None if none did."""
    again: float | None
    """Seconds until other nodes had claimed all lost work and started some. None if nothing was lost, or they never did."""


def rescue_of(gone: str, identity: str, at: float, steps: Sequence[Step]) -> Rescue:
    """Measure the recovery from losing a node at time `at`. `gone` is its name, `identity` its id, and `steps` cover
    all nodes.
    """
    last: dict[str, Step] = {}
    lost = IntervalSet()
    for step in steps:
        if step.what is What.HOLDS and step.at <= at:
            last[step.node] = max(last.get(step.node, step), step, key=lambda held: held.at)
    if gone in last:
        lost = last[gone].positions()
    for name, step in last.items():
        if name != gone:
            lost.remove_all(step.positions())
    later = [step for step in steps if step.at > at and step.node != gone]
    for step in steps:
        if step.what is What.PUBLISHED and (step.other == identity or step.at <= at):
            lost.remove_all(step.positions())
    noticed = [step.at - at for step in later if step.what is What.DOWN and step.other == identity]
    return Rescue(lost.size, min(noticed, default=None), _again(lost, at, later))


def _again(lost: IntervalSet, at: float, later: Sequence[Step]) -> float | None:
    """Compute `Rescue.again`. `later` are the other nodes' steps after `at`."""
    unheld, first = lost.copy(), None
    for step in sorted(later, key=lambda recorded: recorded.at):
        spans = step.positions()
        if first is None and step.what is What.STARTED and lost.intersection(spans):
            first = step.at
        if step.what in (What.HOLDS, What.STARTED, What.PUBLISHED):
            unheld.remove_all(spans)
        if first is not None and not unheld:
            return step.at - at
    return None


def rendered_twice(steps: Iterable[Step]) -> int:
    """Count the repeated renderings of buckets on any node. Each complete rendering after the first counts."""
    seen, twice = IntervalSet(), 0
    for step in steps:
        if step.what is What.RENDERED:
            for start, stop in step.spans:
                twice += stop - start - seen.add(start, stop)
    return twice


@dataclass(frozen=True, slots=True)
class Outcome:
    plan: Plan
    whom: tuple[str, ...]
    """The names of the nodes that the fault hit."""
    files: int
    equal: int
    """The number of picture files, two for each frame, that equal those rendered by a single node."""
    rescue: Rescue | None
    duplicates: int
    seconds: float
    """The duration of the whole run."""
    failure: str = ""
    """What went wrong, or an empty string."""


@dataclass(frozen=True, slots=True)
class Row:
    """A row of the report, for one kind of fault or for several."""

    name: str
    runs: int
    files: int
    equal: int
    again_p50: float | None
    again_p99: float | None
    duplicates: int
    failures: int


def summary(name: str, outcomes: Sequence[Outcome]) -> Row:
    times = [
        outcome.rescue.again for outcome in outcomes if outcome.rescue and outcome.rescue.again is not None
    ]
    return Row(
        name,
        len(outcomes),
        sum(outcome.files for outcome in outcomes),
        sum(outcome.equal for outcome in outcomes),
        percentile(times, 0.5) if times else None,
        percentile(times, 0.99) if times else None,
        sum(outcome.duplicates for outcome in outcomes),
        sum(bool(outcome.failure) for outcome in outcomes),
    )


def rows(outcomes: Sequence[Outcome]) -> list[Row]:
    """Return a row for each kind, one for all kills, to which the time limits apply, and one for all runs."""
    table = [
        summary(kind.value, chosen)
        for kind in Kind
        if (chosen := [outcome for outcome in outcomes if outcome.plan.kind is kind])
    ]
    killed = [outcome for outcome in outcomes if outcome.plan.kind.kills]
    return [*table, *([summary("all kills", killed)] if killed else []), summary("all", outcomes)]


def verdict(outcomes: Sequence[Outcome]) -> list[str]:
    """Return a message for each failed run and for each time limit that was exceeded."""
    broken = [outcome.failure for outcome in outcomes if outcome.failure]
    kills = [outcome for outcome in outcomes if outcome.plan.kind.kills]
    row = summary("all kills", kills)
    for share, measured, limit in (
        ("p50", row.again_p50, AGAIN_P50_SECONDS),
        ("p99", row.again_p99, AGAIN_P99_SECONDS),
    ):
        if measured is not None and measured > limit:
            broken.append(
                f"{share} of the time from kill to running again is {measured:.1f} s, more than {limit:.0f} s"
            )
    return broken


def as_table(table: Sequence[Row]) -> str:
    lines = [("kind", "runs", "files equal", "again p50", "p99", "twice", "failed")]
    lines += [
        (
            row.name,
            str(row.runs),
            f"{row.equal} of {row.files}",
            _seconds(row.again_p50),
            _seconds(row.again_p99),
            str(row.duplicates),
            str(row.failures),
        )
        for row in table
    ]
    widths = [max(len(line[column]) for line in lines) for column in range(len(lines[0]))]
    return "\n".join(
        "  ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)).rstrip()
        for line in lines
    )


def _seconds(value: float | None) -> str:
    return "-" if value is None else f"{value:.1f} s"
