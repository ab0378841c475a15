"""Speculative execution: an idle node renders a unit again if that is quicker than waiting for it.

A bucket that is being rendered, a frame that cannot be split and a result that is being sent cannot be
stolen. The end of a job would wait for them if their node, the *straggler*, has a slow processor, a slow link
or a stalled renderer (Dean and Ghemawat, OSDI 2004; the time left is estimated as by Zaharia et al., OSDI
2008). So a *helper* starts the unit too. The first result counts, and `Runner.prune` withdraws the other
unit.

Each such start is an entry in the ledger. A unit that is late on a node of ordinary pace may simply be
expensive, so only a small part of a job is started again for that reason, and each unit once.

An *overdue* unit has shown no progress for a long time (`mesh/model/stalls.py`). No pace predicts its end, so
it gets one helper whatever the paces and the budget are.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace
from heapq import nlargest
from itertools import chain

from mesh.lazy.dataclasses import dataclass
from mesh.model.features import Feature
from mesh.model.ids import JobId, NodeId
from mesh.sched.ledger.intervals import Interval, IntervalSet
from mesh.sched.notifications import SpeculativeStart
from mesh.sched.state.core import Core
from mesh.sched.state.estimates import inverse, pending_uploads, running_units, time_left, usual_pace
from mesh.sched.state.job import Job
from mesh.sched.state.links import SLOW_SECONDS
from mesh.sched.state.pace import Pace, has_better_device, known_pace, own_pace, thief_pace
from mesh.sched.state.timer import SchedTimer
from mesh.sched.state.work import Run
from mesh.sched.stealing.rules import worth_speculating
from mesh.sched.stealing.work_hints import WorkHints
from mesh.sched.sync.recorder import Recorder
from mesh.wire.fields import MAX_SECONDS
from mesh.wire.ledger import Entry, Hint, SpeculationFact, Upload
from mesh.wire.stealing import StealGrant, StealRequest, Want

_MIN_BUDGET = 4
"""This many speculative starts are allowed however small the job is."""
_MAX_FAILED_HELPERS = 3
"""If this many helpers have failed at a unit, the frame is the likely cause, and no further node is asked."""
_HINT_PAUSE_SECONDS = 0.2
"""A straggler is named to one idle node at a time."""
_SCAN_SECONDS, _SCAN_SECONDS_PER_CLAIM = 1.0, 0.005
_MAX_STRAGGLERS = 16
"""A keeper may hold the claims of ten thousand nodes, which all send it requests. It therefore scans the
claims only periodically, and considers only this many of the slowest nodes for each request."""


@dataclass(frozen=True, slots=True)
class SpeculativeGrant:
    """The positions of a unit that a helper was asked to start as well."""

    start: int
    stop: int
    at: float
    fact: SpeculationFact
    """Enters the ledger when the helper confirms."""


@dataclass(frozen=True, slots=True)
class _StragglerHint:
    """A hint that named a straggler's unit to an idle node."""

    thief: NodeId
    span: Interval
    at: float

    def is_repeated_by(self, thief: NodeId, span: Interval, now: float) -> bool:
        """Return whether the same hint was sent a moment ago. The straggler may disagree with the keeper, so
        other stragglers then get their turn."""
        return (self.thief, self.span) == (thief, span) and now < self.at + _SCAN_SECONDS


@dataclass(frozen=True, slots=True)
class UndeliveredUnit:
    """A unit that a node is rendering or sending."""

    node: NodeId
    pace: Pace
    span: Interval
    seconds_left: float
    """Until its result has arrived."""
    silent_for: float = 0.0
    """Its age, if its node has neither reported progress nor finished any unit. `seconds_left` is then only a guess."""
    run: Run | None = None
    """The run, if this node's engine has the unit."""
    is_overdue: bool = False

    @property
    def size(self) -> int:
        return self.span[1] - self.span[0]


class Speculation:
    def __init__(self, core: Core, recorder: Recorder, work_hints: WorkHints) -> None:
        self._core = core
        self._recorder = recorder
        self._work_hints = work_hints
        self._last_hints: dict[NodeId, _StragglerHint] = {}
        """The latest hint about each straggler."""
        self._scans: dict[JobId, tuple[float, list[NodeId]]] = {}
        """For each job, when its claims were last scanned, and the nodes whose units will take longest."""
        self._unconfirmed: dict[tuple[JobId, NodeId, int], SpeculativeGrant] = {}
        """The speculative grants that are not confirmed yet, by job, helper and request."""
        self._returned: dict[JobId, dict[SpeculationFact, bool]] = {}
        """The speculative starts of this node's units that their helpers have given up, each with whether it
        has failed. The ledger records neither."""

    def unit_to_speculate_on(
        self, thief: NodeId, request: StealRequest
    ) -> tuple[Job, Want, UndeliveredUnit] | None:
        """Return a unit of this node that the thief should execute speculatively, with its job and the
        matching `Want`. Returns None if there is none, or if the thief could steal unstarted work instead."""
        core = self._core
        for want in request.wants:
            job = core.jobs.get(want.job)
            if job is None or job.ended or job.paused or not self._may_help(job, thief):
                continue
            pace = thief_pace(want, job.facts.effort.pace)
            late = self._last_to_arrive(job, self._own_units(job), thief, pace)
            if late is not None and not self._has_better_work(job, thief, pace):
                return job, want, late
        return None

    def straggler_hint(self, job: Job, thief: NodeId, want: Want) -> Hint | None:
        """Return a hint that names a node whose unit the waiting `thief` should execute speculatively.

        A keeper judges this from the claims. Each straggler is named to one thief at a time.
        """
        core = self._core
        pace = thief_pace(want, job.facts.effort.pace)
        if (
            not core.follows_ledger(job)
            or not self._may_help(job, thief)
            or self._has_better_work(job, thief, pace)
        ):
            return None
        for node in self._slowest_nodes(job):
            late = (
                None
                if node == thief
                else self._last_to_arrive(job, self._claimed_units(job, node), thief, pace)
            )
            if late is None:
                continue
            named = self._last_hints.get(node)
            if named is not None and core.now < named.at + _HINT_PAUSE_SECONDS:
                if named.thief == thief:
                    return None
                core.set_timer((SchedTimer.SERVE,), named.at + _HINT_PAUSE_SECONDS)
            elif named is None or not named.is_repeated_by(thief, late.span, core.now):
                self._last_hints = {
                    other: kept for other, kept in self._last_hints.items() if other in core.peers
                }
                self._last_hints[node] = _StragglerHint(thief, late.span, core.now)
                return Hint(job.id, node, late.size)
        return None

    def is_overtaken(self, job: Job, node: NodeId, position: int, idle: NodeId) -> bool:
        """Return whether the `idle` node should also get a unit that was assigned to a much slower one (`dispatch.py`)."""
        pace = known_pace(self._core, job, idle)
        units = self._own_units(job) if node == self._core.me else self._claimed_units(job, node)
        return any(
            unit.pace.is_much_slower_than(pace, unit.size) and self._should_start(job, unit, idle, pace)
            for unit in units
            if unit.span[0] == position
        )

    def has_answered(self, thief: NodeId, request: StealRequest) -> bool:
        """Return whether this request already has a speculative grant.

        A request arrives twice if two keepers have named this node, and its `GrantTaken` must stand for one unit only.
        """
        starts = (self._unconfirmed.get((want.job, thief, request.request)) for want in request.wants)
        return any(asked is not None and self._may_be_confirmed(asked) for asked in starts)

    def busy_for(self, job: Job) -> float:
        """Return the seconds until this node has delivered the units that it has started."""
        return max((unit.seconds_left for unit in self._own_units(job)), default=0.0)

    # --- when units will arrive ---------------------------------------------------------------------

    def _own_units(self, job: Job) -> Iterator[UndeliveredUnit]:
        """Yield the units that this node is rendering or uploading, with the estimated time until each is
        delivered. Post-processing is left out."""
        core = self._core
        pace, usual = own_pace(core, job), usual_pace(job, core.me)
        before = 0.0
        for run in job.work.runs.values():
            if run.rendered or run.start == run.stop or job.layout.is_post_processing(run.start):
                continue
            if job.original_renderer(run) is not None:  # a helper gets no helper of its own
                continue
            size = run.stop - run.start
            done = run.fraction * (run.original_stop - run.start)
            age = 0.0 if run.queued else core.now - run.started_at
            left = time_left(size, done, run.progress_at - run.started_at, age, usual)
            # A queued unit starts only when the unit before it has ended.
            before = left = left + (before if run.queued else 0.0)
            silent_for = 0.0 if done or job.stored.bucket_bytes else age
            yield UndeliveredUnit(
                core.me,
                pace,
                (run.start, run.stop),
                pace.delivers_in(size, left),
                silent_for,
                run,
                run.is_overdue,
            )
        for upload in job.stored.uploads:
            yield self._unsent(job, core.me, pace, upload, upload.seconds_left)

    def _claimed_units(self, job: Job, node: NodeId) -> Iterator[UndeliveredUnit]:
        """Yield the units that another node is rendering or uploading according to its claim, with the
        estimated time until each is delivered."""
        claim, now = job.replica.claims.get(node), self._core.now
        if claim is None or not (claim.activities or claim.uploads):
            return
        pace = known_pace(self._core, job, node)
        for activity, (unit, left) in zip(claim.activities, running_units(job, claim, now), strict=True):
            silent_for = activity.age + now - claim.at if pace.is_guess and not activity.fraction else 0.0
            yield UndeliveredUnit(
                node,
                pace,
                job.layout.span(unit),
                pace.delivers_in(unit.size, left),
                silent_for,
                is_overdue=activity.is_overdue,
            )
        for upload, left in pending_uploads(claim, now):
            yield self._unsent(job, node, pace, upload, left)

    def _unsent(self, job: Job, node: NodeId, pace: Pace, upload: Upload, left: float) -> UndeliveredUnit:
        """Describe a result that is still being uploaded.

        A slow uplink that is not measured yet is assumed to take for ever. If it is quick after all, little
        is rendered twice.
        """
        if not upload.rate and self._core.site_of(node) != self._core.site_of(job.submitter):
            pace, left = replace(pace, backlog=MAX_SECONDS), MAX_SECONDS
        return UndeliveredUnit(node, pace, job.layout.span(upload.unit), left)

    def _slowest_nodes(self, job: Job) -> list[NodeId]:
        """Return the nodes whose units will take longest, among the units that may be started again. The list
        is cached briefly, and for longer if there are many claims."""
        core = self._core
        scanned_at, nodes = self._scans.get(job.id, (-1e9, []))
        due = scanned_at + min(_SCAN_SECONDS, _SCAN_SECONDS_PER_CLAIM * len(job.replica.claims))
        if scanned_at < core.now < due:
            # A claim that arrived since the scan may be the last event for a long time.
            core.set_timer((SchedTimer.SERVE,), due)
        elif core.now >= due:
            left = {node: self._longest_wait(job, node) for node in job.replica.claims if node in core.peers}
            nodes = nlargest(_MAX_STRAGGLERS, (node for node in left if left[node] > 0), key=left.__getitem__)
            cutoff = core.now - _SCAN_SECONDS
            self._scans = {key: kept for key, kept in self._scans.items() if kept[0] > cutoff}
            self._scans[job.id] = (core.now, nodes)
        return nodes

    def _longest_wait(self, job: Job, node: NodeId) -> float:
        """Return the seconds that are left of a node's slowest unit that may be started again."""
        longest = 0.0
        for unit in self._claimed_units(job, node):
            if unit.is_overdue:
                longest = math.inf if self._needs_second_try(job, unit) else longest
            elif _is_repeatable(job, unit.span) and node not in self._helped_nodes(
                job, unit.span, trials=False
            ):
                longest = max(longest, unit.seconds_left, unit.silent_for)
        return longest

    # --- which unit is started again ----------------------------------------------------------------

    def _may_help(self, job: Job, thief: NodeId) -> bool:
        """Return whether the thief can render the job, and the job's frames may be rendered out of order."""
        info = self._core.peers.get(thief)
        return info is not None and self._core.can_render(job, info) and not job.manifest.traits.in_order

    def _has_better_work(self, job: Job, thief: NodeId, pace: Pace) -> bool:
        """Return whether the thief could steal unstarted work instead, as far as the claims show."""
        return self._core.follows_ledger(job) and self._work_hints.has_stealable_work(
            job, thief, inverse(pace.speed)
        )

    def _last_to_arrive(
        self, job: Job, units: Iterator[UndeliveredUnit], thief: NodeId, pace: Pace
    ) -> UndeliveredUnit | None:
        """Return the unit that will arrive last, of those that the thief should start."""
        worth = (unit for unit in units if self._should_start(job, unit, thief, pace))
        return max(worth, key=lambda unit: unit.seconds_left, default=None)

    def _should_start(self, job: Job, unit: UndeliveredUnit, thief: NodeId, pace: Pace) -> bool:
        """Return whether the thief, which works at `pace`, should execute the unit speculatively.

        The thief's link must be free, and it must not have failed at the unit. The paces then decide, with two
        exceptions. An overdue unit gets one helper in any case. And while a pace is unknown, a graphics card
        starts a unit that a processor is rendering.
        """
        core = self._core
        if pace.backlog >= SLOW_SECONDS or not _is_repeatable(job, unit.span):
            return False
        failed = self._failed_helpers(job, unit.span)
        if thief in (*failed, *job.facts.failures.tried_by(*unit.span)) or len(failed) >= _MAX_FAILED_HELPERS:
            return False
        if unit.is_overdue:
            return self._has_stall_rule(thief) and self._needs_second_try(job, unit)
        if (pace.is_guess or unit.silent_for) and has_better_device(core, job, thief, unit.node):
            # A card that waited for both paces would idle for longer than it needs for the unit.
            return unit.node not in self._helped_nodes(job, unit.span, trials=_is_trial(pace, unit))
        return self._pays_by_pace(job, unit, thief, pace)

    def _pays_by_pace(self, job: Job, unit: UndeliveredUnit, thief: NodeId, pace: Pace) -> bool:
        """Return whether the thief would deliver the unit so much sooner that it should start it too.

        A unit normally gets one helper. The job's budget applies unless the straggler is known to be slow.
        """
        core = self._core
        if not pace.rendering:
            return False
        if pace.is_guess and any(
            has_better_device(core, job, node, thief) for node in job.facts.effort.shares
        ):
            return False  # the guess is the pace of the cards
        if core.site_of(thief) == core.site_of(unit.node) != core.site_of(job.submitter):
            # The thief's result would cross the same uplink.
            pace = replace(pace, sending=unit.pace.sending, backlog=max(pace.backlog, unit.pace.backlog))
        is_slow = unit.pace.is_much_slower_than(pace, unit.size) and not pace.is_guess
        cost = core.steal_cost(thief)
        thief_seconds = pace.delivers_in(unit.size) + cost
        straggler_seconds = max(unit.seconds_left, unit.silent_for - unit.size * pace.rendering)
        is_certain = is_slow and not unit.silent_for
        if not worth_speculating(
            straggler_seconds, thief_seconds, cost, core.config.grain_factor, is_slow=is_certain
        ):
            return False
        if unit.run is not None and unit.run.queued:  # it moves to the thief, and is not rendered twice
            return True
        helped = self._helped_nodes(job, unit.span, trials=_is_trial(pace, unit))
        is_helped = unit.node in helped if is_slow else bool(helped)  # a helper may turn out to be slow too
        return not is_helped and (is_certain or self._is_within_budget(job, unit))

    def _has_stall_rule(self, node: NodeId) -> bool:
        """Return whether the node's release has the stall rule, which came with `SCENE_CORRECTIONS`.

        An older release would end a frame that reports no progress and pass it on, until its attempts are used up.
        """
        peer = self._core.peers.get(node)
        return node == self._core.me or bool(peer and peer.features & Feature.SCENE_CORRECTIONS)

    def _needs_second_try(self, job: Job, unit: UndeliveredUnit) -> bool:
        """Return whether an overdue unit can be rendered elsewhere, and no other node is rendering it."""
        if job.layout.needs_fetched_inputs(unit.span[0]) or not _is_repeatable(job, unit.span):
            return False
        # Only the claims show a helper that another helper has asked.
        if any(
            claim.spans.overlaps(*unit.span)
            for node, claim in job.replica.claims.items()
            if node != unit.node
        ):
            return False
        if unit.node == self._core.me:
            return not self._helped_nodes(job, unit.span, trials=True)
        return not job.work.holds(unit.span[0])

    def _is_within_budget(self, job: Job, unit: UndeliveredUnit) -> bool:
        """Return whether the job's budget for speculation covers this unit.

        Any number of nodes may turn out to be slow at their first units, so the allowance for those grows
        with the farm.
        """
        core = self._core
        allowance = _MIN_BUDGET * len(core.peers) * unit.pace.lanes if unit.silent_for else _MIN_BUDGET
        budget = core.config.speculation_share * job.layout.total
        return len(job.facts.speculations) < allowance or job.facts.speculated + unit.size <= budget

    def _helped_nodes(self, job: Job, span: Interval, *, trials: bool) -> list[NodeId]:
        """Return the stragglers that have an active helper for these positions, including helpers that have
        not confirmed yet. A helper that may be late itself counts only if `trials` is set."""
        unanswered = [
            (asked.start, asked.stop, self._core.me, asked.fact)
            for (job_id, _, _), asked in self._unconfirmed.items()
            if job_id == job.id and self._may_be_confirmed(asked)
        ]
        return [
            node
            for start, stop, node, fact in chain(job.facts.speculations, unanswered)
            if start < span[1] and span[0] < stop
            if (trials or not fact.is_trial) and self._is_helping(job, node, fact, span)
        ]

    def _failed_helpers(self, job: Job, span: Interval) -> set[NodeId]:
        """Return the helpers that have failed at these positions. Only the straggler knows them."""
        failed = (fact for fact, has_failed in self._returned.get(job.id, {}).items() if has_failed)
        return {fact.helper for fact in failed if IntervalSet([job.layout.span(fact.unit)]).overlaps(*span)}

    def _is_helping(self, job: Job, helped: NodeId, fact: SpeculationFact, span: Interval) -> bool:
        """Return whether the helper of a speculative start is still working on it. It may have died, restarted or
        failed at the unit, or may no longer render the job, for example because its owner is using the machine."""
        core = self._core
        helper = core.myself() if fact.helper == core.me else core.peers.get(fact.helper)
        if helper is None or 0 < fact.helper_boot < helper.boot or fact in self._returned.get(job.id, ()):
            return False
        # A keeper learns only from the claims that a helper has given up. A late claim causes a needless hint.
        if helped != core.me and not self._is_claimed_by(job, fact.helper, span):
            return False
        return core.can_render(job, helper) and fact.helper not in job.facts.failures.tried_by(*span)

    def _is_claimed_by(self, job: Job, node: NodeId, span: Interval) -> bool:
        if node == self._core.me:
            return job.work.holds(span[0])
        claim = job.replica.claims.get(node)
        return claim is not None and claim.spans.overlaps(*span)

    # --- speculative grants -------------------------------------------------------------------------

    def send_grant(
        self, job: Job, unit: UndeliveredUnit, thief: NodeId, request: StealRequest, want: Want
    ) -> None:
        """Send the thief a speculative grant for a unit that this node keeps working on. The start enters the
        ledger when the thief confirms it."""
        core = self._core
        self._unconfirmed = {
            key: asked for key, asked in self._unconfirmed.items() if self._may_be_confirmed(asked)
        }
        is_trial = _is_trial(thief_pace(want), unit)
        fact = SpeculationFact(job.layout.unit(*unit.span), thief, is_trial, request.boot)
        self._unconfirmed[job.id, thief, request.request] = SpeculativeGrant(*unit.span, core.now, fact)
        pace = unit.pace.rendering
        self._returned.get(job.id, {}).pop(fact, None)
        if unit.is_overdue:
            pace = 0.0  # the time that it has taken says nothing about other units
        elif not (unit.silent_for and has_better_device(core, job, thief, core.me)):  # that shows no pace
            job.stealing.overtaken_pace = pace
        grant = StealGrant(
            job.id,
            request.request,
            request.boot,
            unit.span,
            pace,
            speculative=True,
            is_overdue=unit.is_overdue,
        )
        core.send(thief, grant)

    def _may_be_confirmed(self, asked: SpeculativeGrant) -> bool:
        """Return whether the grant is recent enough for its helper to still confirm it."""
        return self._core.now - asked.at < self._core.config.lease_seconds / 2

    def on_taken(self, job: Job, helper: NodeId, request: int) -> None:
        """Record in the ledger that a helper has confirmed a speculative grant."""
        core = self._core
        asked = self._unconfirmed.pop((job.id, helper, request), None)
        if asked is None:
            return
        self._recorder.append(job, Entry(speculation=asked.fact))
        core.notify(SpeculativeStart(job.id, asked.fact.unit, core.me, helper))

    def on_failed(self, job: Job, helper: NodeId, request: int) -> None:
        """Forget a speculative grant that did not reach its helper."""
        self._unconfirmed.pop((job.id, helper, request), None)

    def on_returned(self, job: Job, helper: NodeId, spans: IntervalSet, *, has_failed: bool) -> None:
        """Note that a helper has declined, stopped or failed these positions, so that another helper may be asked."""
        if returned := {
            fact: has_failed
            for start, stop, _, fact in job.facts.speculations
            if fact.helper == helper and spans.overlaps(start, stop)
        }:
            self._returned = {key: facts for key, facts in self._returned.items() if key in self._core.awake}
            self._returned.setdefault(job.id, {}).update(returned)
        for key, asked in list(self._unconfirmed.items()):
            if key[:2] == (job.id, helper) and spans.covers(asked.start, asked.stop):
                del self._unconfirmed[key]


def _is_trial(helper: Pace, unit: UndeliveredUnit) -> bool:
    """Return whether a helper may be late itself. It must then not keep a better one from starting the unit too."""
    return helper.is_guess or unit.size * helper.sending >= SLOW_SECONDS


def _is_repeatable(job: Job, span: Interval) -> bool:
    """Post-processing is never started again, because the whole frame would have to move once more."""
    return job.facts.missing.overlaps(*span) and not job.layout.is_post_processing(span[0])
