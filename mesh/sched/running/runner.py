"""What this node renders: which unit goes next, and what becomes of it."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from itertools import chain

from mesh.model.controls import time_span
from mesh.model.ids import Digest, NodeId
from mesh.model.stalls import Stall, StallClock, StallLimits
from mesh.sched.events import SetRenderers
from mesh.sched.fairness.ranking import Ranking
from mesh.sched.ledger.intervals import Interval, IntervalSet
from mesh.sched.ledger.sums import SumFacts
from mesh.sched.notifications import UnitStarted
from mesh.sched.running.failing import Failing
from mesh.sched.running.samples import final_stop, next_samples, time_left, unit_seconds
from mesh.sched.running.slots import Slots
from mesh.sched.running.stills import next_piece
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.core import Core
from mesh.sched.state.estimates import inverse, seconds_left, usual_pace
from mesh.sched.state.job import Job
from mesh.sched.state.stalls import limits_of
from mesh.sched.state.stored import SceneState
from mesh.sched.state.work import Run
from mesh.sched.storage.parts import PartFetcher
from mesh.wire.effects import (
    Attempt,
    Render,
    RenderDone,
    RenderEnded,
    RenderFailed,
    RenderProgress,
    RenderWorking,
    Shorten,
    StopRender,
)
from mesh.wire.stealing import WorkReturned

_SAY_PROGRESS = 1.0
"""Seconds between two statements of progress to the keepers."""

_KEEP_SLOT = 1.0
"""Seconds for which a slot is kept at a time, for a unit that waits for the previous one's copy."""

_SLACK = 0.001
"""Seconds by which a look ahead may come early, as it does where times are rounded."""


def _stall_reason(stall: Stall, limits: StallLimits) -> str:
    if stall is Stall.ASLEEP:
        return f"no progress for {limits.asleep:.0f} s"
    return (
        f"no progress for {time_span(round(limits.computing))}, although the renderer was active. "
        "If the frame needs longer, set --frame-timeout"
    )


class Runner:
    def __init__(
        self,
        core: Core,
        slots: Slots,
        failing: Failing,
        ranking: Ranking,
        parts: PartFetcher,
        stored: Callable[[Job, RenderDone, tuple[Digest, ...]], None],
    ) -> None:
        """`stored` is called for every unit whose pixels are on this disk, with the pieces that a last step was made of."""
        self._core = core
        self._slots = slots
        self._failing = failing
        self._ranking = ranking
        self._parts = parts
        self._stored = stored
        self._awaited: Job | None = None
        """The single frame for which others were stopped. It goes next, even if its turn has passed."""

    # --- questions ----------------------------------------------------------------------------------

    def ready(self, job: Job) -> bool:
        """Whether this node could render a unit of the job right now."""
        core = self._core
        return (
            job.stored.scene is SceneState.HERE
            and not job.ended
            and not job.paused
            and self._ranking.may_start(job)
            and bool(job.open_work())
            and core.i_can_render(job)
        )

    def wanted(self) -> tuple[list[Job], bool]:
        """The jobs whose work would be welcome here, best first, and whether there is other work to do."""
        jobs: list[Job] = []
        for job in self._ranking.renderable():
            if self.ready(job):
                if self.first_to_try(job) is not None:
                    return jobs, True
                # Otherwise nodes would keep stealing work that none of them can start.
                if not (job.stored.parts.failed or job.sampling.is_congested):
                    jobs.append(job)
        return jobs, False

    def has_overdue_unit(self) -> bool:
        return any(run.is_overdue for run in self._slots.begun())

    def second_tries(self) -> list[tuple[Job, Run, NodeId]]:
        """Return the units that run here only because they are overdue on another node, each with that node."""
        runs = ((self._core.jobs[run.job], run) for run in self._slots.begun())
        return [(job, run, node) for job, run in runs if (node := job.original_renderer(run)) is not None]

    # --- starting -----------------------------------------------------------------------------------

    def fill(self) -> None:
        """Starts units while slots are free and there is work here, and gives the engine so much more that
        it does not wait for this node when it has rendered a unit."""
        slots = self._slots
        slots.kept = False
        if self._core.renderers:
            self._make_way()
        self._fill_free_slots()
        if self._return_second_tries():
            self._fill_free_slots()
        if slots.idle() or not slots.may_look_ahead() or self.has_overdue_unit() or self.second_tries():
            return
        ahead = self._core.config.engine_ahead_seconds
        left = slots.busy_for()
        while left < ahead + _SLACK and not slots.engine_has_enough:
            run = self._start_best()
            if run is None:
                break
            left += seconds_left(self._core.jobs[run.job], run, self._core.me, self._core.now)
        self._plan_ahead(left)

    def _fill_free_slots(self) -> None:
        while self._slots.idle():
            if self._start_best() is None:
                return

    def _return_second_tries(self) -> bool:
        """Stop the second tries that other work waits for, or that are really third ones. Returns whether any was stopped."""
        tries = self.second_tries()
        if not tries:
            return False
        jobs = (*self._ranking.with_inputs(), *self._ranking.renderable())
        if not any(map(self._has_waiting_unit, jobs)):
            tries = [(job, run, node) for job, run, node in tries if self._earlier_tries(job, run) > 1]
        for job, run, node in tries:
            self._stop(job, run, keep=False)
            self._end_second_try(job, (run.start, run.stop), node)
        return bool(tries)

    def return_blocked_second_tries(self, job: Job) -> None:
        """A paused or full node cannot start them, and its claim would keep every other node from the unit."""
        if not job.trade.speculative or self._core.i_can_render(job):
            return
        for helped, spans in job.trade.speculative.items():
            for span in job.work.owned.common(spans):
                job.work.release([span])
                self._core.claims_changed(job)
                self._end_second_try(job, span, helped)

    def _end_second_try(self, job: Job, span: Interval, helped: NodeId) -> None:
        job.trade.end_second_try(*span)
        self._core.send(helped, WorkReturned(job.id, span, is_second_try=True))

    def _earlier_tries(self, job: Job, run: Run) -> int:
        """Count the nodes that began the unit before this one. It may have got several helpers before it was overdue.

        The ledger gives the order. By their clocks, two helpers that began together would each take itself for the earlier one.
        """
        helpers = (
            fact.helper for start, stop, _, fact in job.facts.speculations if start <= run.start < stop
        )
        places = {helper: place for place, helper in enumerate(helpers)}
        own_place = places.get(self._core.me, math.inf)
        return sum(
            job.layout.span(activity.unit)[0] == run.start and places.get(node, -1) < own_place
            for node, claim in job.replica.claims.items()
            for activity in claim.activities
        )

    def _has_waiting_unit(self, job: Job) -> bool:
        return self.ready(job) and (job.work.gathered() is not None or self.first_to_try(job) is not None)

    def _start_best(self) -> Run | None:
        """Starts the next unit of the most deserving job that has any here. The last step of a frame goes before all units, and
        one slot is kept for it while its pieces come."""
        core = self._core
        ranked = self._ranking.renderable()
        if self._awaited is not None:
            ranked = sorted(ranked, key=lambda job: job is not self._awaited)
        kept_until = 0.0
        for job in (*self._ranking.with_inputs(), *ranked):
            if job.work.last_steps and self.ready(job):
                last_step = job.work.gathered()
                if last_step is not None and self._awaits_copy(job):
                    kept_until = max(kept_until, core.now + _KEEP_SLOT)
                elif last_step is not None and self._parts.prepare(job, last_step):
                    return self._start_beside(job, (last_step, last_step + 1))
                kept_until = max(kept_until, job.work.slot_kept_until())
        if core.now < kept_until:
            self._slots.kept = True
            core.wake((Alarm.SEEK,), kept_until)
            if not self._slots.idle():
                return None
        for rank, job in enumerate(ranked):
            if job.work.owned and self.ready(job):
                span = self.first_to_try(job)
                if span is not None and self._parts.prepare(job, span[0]):
                    return None if self._awaits_better(job, ranked[:rank]) else self._start_beside(job, span)
        return None

    def _awaits_better(self, job: Job, better: list[Job]) -> bool:
        """Whether the slot waits a moment for work of a job that goes first, which the thief asks for or a keeper assigns."""
        core, ranking, is_idle = self._core, self._ranking, self._slots.idle()
        freed_at, last = self._slots.freed
        since = freed_at if is_idle else core.now
        if core.now >= since + core.config.steal_seconds:
            return False
        unasked = (
            one for one in better if one.trade.refused_until <= since and ranking.is_worth_asking(one, job)
        )
        assigned = (
            one
            for one in ranking.queues.ahead(job)
            if one.manifest.inputs and (one.work.runs or last in (one.id, one.manifest.inputs.job))
        )
        waits = any(
            self.ready(one) and one.open_work().without(one.work.claimed())
            for one in chain(unasked, assigned)
        )
        if waits and is_idle:
            core.wake((Alarm.SEEK,), since + core.config.steal_seconds)
        return waits

    def _awaits_copy(self, job: Job) -> bool:
        """Return whether the next unit of a job with inputs must wait until the previous result has its second copy.

        This node's death then costs such a job one unit for each slot.
        """
        return job.layout.has_inputs and len(job.work.runs) + job.work.stored.size >= self._core.at_once(job)

    def _start_beside(self, job: Job, span: Interval) -> Run | None:
        """Unless it has to wait for all that is being rendered: it is next then, and nothing else begins."""
        return self._start(job, span) if self._slots.takes(job) else None

    def _plan_ahead(self, left: float) -> None:
        """Has this node look again shortly before the engine ends, also where that reports no progress: for
        the next unit, or for somebody who has one."""
        core = self._core
        if left >= 3600 or core.waiting_for((Alarm.AHEAD,)):
            return
        ranked = self._ranking.ranked()
        content = bool(ranked) and bool(ranked[0].work.owned)
        ahead = core.config.engine_ahead_seconds if content else 0.9 * core.ahead()
        if left >= ahead + _SLACK:
            core.wake((Alarm.AHEAD,), core.now + left - ahead)

    def first_to_try(self, job: Job) -> Interval | None:
        """The next unit that is owned and may be tried here. What a node was rendering that is gone now comes first: its frame
        has waited long enough."""
        startable = job.startable()
        if job.stored.parts.failed:
            startable = startable.without(self._parts.blocked(job))
        too_large = job.facts.failures.overflows.get(self._core.me)
        if too_large and not job.manifest.traits.in_order:  # the other frames may fit onto the card
            startable = startable.without(too_large) or startable
        return self._first_of(job, startable.common(job.trade.interrupted)) or self._first_of(job, startable)

    def _first_of(self, job: Job, spans: IntervalSet) -> Interval | None:
        if job.sums is not None:
            return None if job.sampling.is_congested else self._first_samples(job, job.sums, spans)
        layout, most = job.layout, self._most_at_once(job)
        units = (
            unit for span in spans for unit in layout.units(*span, most) if not self._tried_enough(job, *unit)
        )
        first = next(units, None)
        is_still = layout.has_last_step and layout.total == layout.buckets
        if first is None or not is_still or first == (0, layout.total):
            return first
        speed = inverse(usual_pace(job, self._core.me))
        return next_piece(list(IntervalSet((first, *units))), job.manifest.picture.grid, speed)

    def _first_samples(self, job: Job, facts: SumFacts, spans: IntervalSet) -> Interval | None:
        wanted = spans.common(facts.missing.within(0, job.layout.total - 1))
        units = (next_samples(job, facts, span) for span in wanted)
        return next((unit for unit in units if not self._tried_enough(job, *unit)), None)

    def _most_at_once(self, job: Job) -> int:
        """One frame; while a new job is dealt out, only this node's part of it, since what was begun cannot be given away."""
        part = job.layout.total // (1 + len(self._core.peers)) if job.tree.children else job.layout.buckets
        return min(max(1, part), job.layout.buckets)

    def _tried_enough(self, job: Job, start: int, stop: int) -> bool:
        """Whether this node failed at it, and somebody is left who did not."""
        tried = job.facts.failures.tried_by(start, stop)
        if self._core.me not in tried:
            return False
        return any(node not in tried for node in self._core.other_able(job))

    def _start(self, job: Job, span: Interval) -> Run:
        core = self._core
        run = Run(job.id, core.next_attempt(), span[0], span[1], span[1], core.now, core.now)
        self._awaited = None
        job.work.start(run)
        self.release_last_steps(job)
        job.trade.begun(*span)
        self._slots.take(run)
        job.replica.worked(core.now)
        unit = job.layout.unit(*span)
        step = job.work.last_steps.get(run.start)
        pieces = ((), ()) if step is None else (step.pieces, step.frames)
        parts = job.stored.parts.to_unpack(unit.frame)
        seconds = None if job.sums is None or step is not None else unit_seconds(job, job.sums)
        timing = seconds, time_left(job, core.now)
        core.out.append(
            Render(job.id, job.current_manifest, unit, run.attempt, job.submitter, *pieces, parts, *timing)
        )
        core.notify(UnitStarted(job.id, unit))
        core.wake((Alarm.STALL, job.id), run.clock.next_check(limits_of(core, job), core.now))
        core.claims_changed(job)
        return run

    def _pieces(self, job: Job, run: Run) -> tuple[Digest, ...]:
        step = job.work.last_steps.get(run.start)
        return () if step is None else step.pieces

    def release_last_steps(self, job: Job) -> None:
        """The last step of a frame that is not all in this node's hand is nobody's before it can begin."""
        loose = job.layout.loose_last_steps(job.work.owned)
        if loose:
            job.work.release(loose)
            self._core.claims_changed(job)

    def go_on(self, job: Job, runs: Iterable[Run]) -> None:
        """The engine was given these before this scheduler began."""
        for run in runs:
            span = (run.start, run.stop)
            if (
                run.start < run.stop
                and not job.layout.is_gathered(run.start)  # of pieces that nobody remembers
                and job.facts.missing.covers(*span)
                and not job.work.claimed().within(*span)
            ):
                job.work.adopt([span])
                job.work.start(run)
                if not run.rendered:
                    self._slots.take(run)
            else:
                self._core.out.append(
                    StopRender(job.id, job.layout.unit(run.start, run.begun_stop), run.attempt)
                )
        if job.work.runs:
            self._core.wake((Alarm.STALL, job.id), self._core.now)

    def _free(self, job: Job, attempt: Attempt) -> Run | None:
        """Engine and disk are done with a unit; None where it is not wanted any more."""
        self._slots.leave(attempt)
        self._slots.stored(attempt)
        return job.work.runs.get(attempt)

    # --- what the engine says -----------------------------------------------------------------------

    def on_progress(self, job: Job, event: RenderProgress) -> None:
        core = self._core
        run = job.work.runs.get(event.attempt)
        if run is None:
            return
        run.clock.note_fraction(core.now, event.fraction)
        self._update_overdue(job, run)
        if event.fraction < run.fraction:
            return  # the views keep the highest fraction of a program with several passes
        size = event.unit.stop - event.unit.start
        run.fraction = min(1.0, event.fraction * size / (run.begun_stop - run.start))
        run.moved = core.now
        core.touch(job)
        if core.now - job.replica.flushed_at >= _SAY_PROGRESS:
            core.claims_changed(job)

    def on_working(self, job: Job, event: RenderWorking) -> None:
        run, now = job.work.runs.get(event.attempt), self._core.now
        if run is None:
            return
        run.clock.note_activity(now, is_progress=event.is_progress)
        self._update_overdue(job, run)
        if event.kernel_seconds:
            run.began = min(run.began + event.kernel_seconds, now)
        if event.kernel_seconds or not run.fraction:  # the estimates must not take loading for rendering
            run.moved = now

    def _update_overdue(self, job: Job, run: Run) -> None:
        core = self._core
        is_running = not (run.queued or run.rendered)
        is_overdue = is_running and run.clock.has_not_progressed_for(limits_of(core, job).overdue, core.now)
        if is_overdue == run.is_overdue:
            return
        run.is_overdue = is_overdue
        core.claims_changed(job)
        core.wake((Alarm.STALL, job.id), core.now)
        if is_overdue:  # other nodes can steal the queued units only once the engine has given them back
            for queued in self._slots.queued():
                self.take_back(core.jobs[queued.job], queued)

    def on_ended(self, job: Job, event: RenderEnded) -> None:
        """The next unit may start while this one is being stored."""
        run = job.work.runs.get(event.attempt)
        if run is not None:
            run.rendered, run.is_overdue = True, False
            run.clock.note_activity(self._core.now, is_progress=True)
            if event.load_seconds:
                job.work.loads += 1
                job.work.load_seconds = event.load_seconds + event.preparing_seconds
            if event.seconds > 0 and not job.layout.is_last_step(run.start):
                job.work.count(event.unit.size, event.seconds)
            if job.layout.is_sum(event.unit) and event.unit.stop < run.stop:
                job.work.shorten(run, run.stop - event.unit.stop)  # the next unit continues there at once
            self._slots.leave(event.attempt)
            self._slots.storing(event.attempt, event.size)
            self._core.touch(job)

    def on_done(self, job: Job, event: RenderDone) -> None:
        run = self._free(job, event.attempt)
        if run is not None:
            _, stop = job.layout.span(event.unit)
            pieces = self._pieces(job, run)
            job.work.store(run, stop)
            self._core.claims_changed(job)
            self._stored(job, event, pieces)

    def on_failed(self, job: Job, event: RenderFailed) -> None:
        run = self._free(job, event.attempt)
        if run is not None:
            job.work.stop(run, keep=True)
            self._core.claims_changed(job)
            if not (event.scene_gone or event.unstored or event.needs_all or run.is_ending):
                self._fail(job, run, event)

    def _fail(self, job: Job, run: Run, event: RenderFailed) -> None:
        helped = None if run.rendered else job.helped_node(run)
        if helped is None:
            self._failing.failed(job, (run.start, run.stop), event)
        else:
            self._failing.second_try_failed(job, (run.start, run.stop), event, helped)

    def on_stall(self, job: Job) -> None:
        """Fail the units that the stall rule ends, and plan the next check of the others."""
        core, limits = self._core, limits_of(self._core, job)
        for run in list(job.work.runs.values()):
            if not run.queued and (stall := run.clock.stall(limits, core.now)):
                self._stop(job, run, keep=True)
                unit = job.layout.unit(run.start, run.begun_stop)
                self._fail(job, run, RenderFailed(job.id, unit, run.attempt, _stall_reason(stall, limits)))
        for run in job.work.begun():
            self._update_overdue(job, run)
        for run in job.work.runs.values():
            clock = StallClock(core.now) if run.queued else run.clock
            core.wake((Alarm.STALL, job.id), clock.next_check(limits, core.now))

    def slept(self, seconds: float) -> None:
        """The machine stood still: that was no lack of progress, and no rendering time."""
        for job in self._core.jobs.values():
            for run in job.work.runs.values():
                run.began += seconds
                run.moved = self._core.now
                run.clock.skip(self._core.now, seconds)

    # --- stopping -----------------------------------------------------------------------------------

    def set_renderers(self, event: SetRenderers) -> None:
        core = self._core
        if (job := core.jobs.get(event.job)) is not None:
            core.renderers.pop(job.id, None)
            if event.count > 1:
                core.renderers[job.id] = event.count
            self._keep_oldest(job, 0 if event.restart else core.at_once(job))
            self._slots.advance()
            core.touch(job)

    def _make_way(self) -> None:
        """A single frame that a user waits for starts after one frame of each device, however many run side by side."""
        core, ranking = self._core, self._ranking
        for first in ranking.renderable()[:1]:
            is_awaited = (
                len(first.manifest.frames) == 1 and not ranking.queues.place(first) and not first.work.loads
            )
            if is_awaited and self.ready(first) and self.first_to_try(first):
                for job_id, count in core.renderers.items():
                    if (job := core.jobs.get(job_id)) and job.work.runs and not job.layout.has_inputs:
                        self._awaited = first
                        self._keep_oldest(job, core.at_once(job) // count)

    def _keep_oldest(self, job: Job, count: int) -> None:
        for run in reversed([run for run in job.work.runs.values() if not run.rendered][count:]):
            self._stop(job, run, keep=True)

    def prune(self, job: Job) -> None:
        """Stops units that nobody wants any more, mostly since somebody else has finished them. Where a frame lacks nothing but
        its last step, pieces of it are not wanted; nor is a last step that is made of false pieces."""
        ended, missing = job.ended, job.facts.missing
        if job.sums is not None and not ended:
            self._prune_samples(job, job.sums)
            return
        for run in list(job.work.runs.values()):
            wanted = missing.meets(*job.layout.without_last_step(run.start, run.stop))
            if ended or not wanted or not all(map(job.facts.believes, self._pieces(job, run))):
                self._stop(job, run, keep=False)

    def _prune_samples(self, job: Job, facts: SumFacts) -> None:
        """A sum is useless if any of its samples is done already. After a stop, running units hand in what they have."""
        for run in [run for run in job.work.runs.values() if not job.layout.is_last_step(run.start)]:
            has_begun = run.rendered or (not run.queued and (run.fraction or job.work.rendered.buckets))
            if facts.samples.meets(run.start, run.stop) or (facts.is_stopped and not has_begun):
                self._stop(job, run, keep=True)
            elif facts.is_stopped and not (run.is_ending or run.rendered):
                run.is_ending, unit = True, job.layout.unit(run.start, run.begun_stop)
                self._core.out.append(Shorten(job.id, unit, run.attempt, final_stop(job, facts, run.start)))
        if unwanted := job.work.owned.without(facts.missing):
            job.work.release(unwanted)
            self._core.claims_changed(job)

    def withdraw(self, job: Job, done: IntervalSet) -> None:
        """Stops units all of which others have done, as a keeper says. Nodes follow a progressive still's ledger instead."""
        if job.layout.is_progressive:
            return
        for run in list(job.work.runs.values()):
            if run.start < run.stop and done.covers(*job.layout.without_last_step(run.start, run.stop)):
                self._stop(job, run, keep=False)

    def restart(self, job: Job, is_outdated: Callable[[int], bool]) -> None:
        """Abandon the units and post-processing steps of outdated frames. The units stay owned, and start again."""
        for run in list(job.work.runs.values()):
            if is_outdated(job.layout.unit(run.start, run.begun_stop).frame):
                self._stop(job, run, keep=True)
        steps = [(at, at + 1) for at in job.work.last_steps if is_outdated(job.layout.unit(at, at + 1).frame)]
        if steps:
            job.work.release(steps)
            self._core.claims_changed(job)

    def take_back(self, job: Job, run: Run) -> None:
        """Takes a unit from the engine that may well not have begun it."""
        self._stop(job, run, keep=True)

    def shorten(self, job: Job, run: Run, count: int) -> Interval:
        """Takes the last `count` buckets of a unit from the engine; returns their positions."""
        whole = job.layout.unit(run.start, run.begun_stop)
        back = job.work.shorten(run, count)
        stop = whole.start + run.stop - run.start
        self._core.out.append(Shorten(job.id, whole, run.attempt, stop))
        return back

    def stop_all(self, job: Job, *, keep: bool) -> None:
        """What the engine has of a job is owned again where it is to be kept."""
        for run in list(job.work.runs.values()):
            self._stop(job, run, keep=keep)

    def _stop(self, job: Job, run: Run, *, keep: bool) -> None:
        self._free(job, run.attempt)
        job.work.stop(run, keep=keep)
        unit = job.layout.unit(run.start, run.begun_stop)
        self._core.out.append(StopRender(job.id, unit, run.attempt))
        self._core.claims_changed(job)
