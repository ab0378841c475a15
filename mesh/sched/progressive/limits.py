"""Stops a progressive still at its limits.

Every node that follows the ledger measures the time on its own clock, so clocks need not agree and any keeper
can take over. The first keeper writes the stop. Each node then ends its unit after the current sample, and
delivers what it has.
"""

from __future__ import annotations

from collections.abc import Iterator

from mesh.model.progressive import StopReason
from mesh.sched.ledger.sessions import limit_words
from mesh.sched.ledger.sums import SumFacts
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.timer import SchedTimer
from mesh.sched.sync.dissemination import Dissemination
from mesh.wire.jobs import EditName

MIN_NOISE_SAMPLES = 16
"""With fewer samples, a picture whose light is hard to find can look free of noise."""
_DRAIN_SECONDS = 10.0
"""How long a stopped still waits for a node's last sum, beyond the time of a sample."""


class StillLimits:
    def __init__(self, core: Core, dissemination: Dissemination) -> None:
        self._core = core
        self._write = dissemination.write_edit

    def update(self, job: Job, facts: SumFacts) -> None:
        """Update the still's render time and stop state. The first keeper writes the stop once a limit is reached."""
        core, state = self._core, job.sampling
        self._count_time(job, facts)
        if not facts.is_stopped:
            state.stopped_at = None
        elif state.stopped_at is None:
            state.stopped_at = core.now
        state.is_drained = self._is_drained(job)
        is_sampling = not (job.ended or facts.session.stopped_by or facts.awaiting_post_processing)
        if is_sampling and core.is_first_keeper(job) and (reason := self._limit_reached(job, facts)):
            self._write(job, EditName.LIMIT_REACHED, words=limit_words(reason, facts.session.epoch))

    def _count_time(self, job: Job, facts: SumFacts) -> None:
        """Add the time since the last call to the still's render time, if any node was rendering samples.

        A new epoch resets the time. It is never less than the time that a merged sum records.
        """
        core, state, epoch = self._core, job.sampling, facts.session.epoch
        if state.epoch != epoch:
            state.epoch, state.seconds = epoch, 0.0
        elif state.counted_at is not None:  # after a longer silence, this node cannot know what happened
            state.seconds += min(core.now - state.counted_at, core.config.lease_seconds)
        recent = [chosen.fact for chosen in facts.chosen if chosen.fact.epoch == epoch]
        state.seconds = max([state.seconds, *(fact.merged.seconds for fact in recent if fact.merged)])
        # Opening the scene does not count, so the clock starts with the first progress.
        is_running = any(fraction or recent for fraction in self._progress(job))
        state.counted_at = core.now if is_running and core.follows_ledger(job) and not job.ended else None

    def _progress(self, job: Job) -> Iterator[float]:
        """Yield the progress of each unit of samples that any node is rendering."""
        layout = job.layout
        yield from (
            run.fraction for run in job.work.runs.values() if not layout.is_post_processing(run.start)
        )
        for claim in job.replica.claims.values():
            yield from (activity.fraction for activity in claim.activities if layout.is_sum(activity.unit))

    def _limit_reached(self, job: Job, facts: SumFacts) -> StopReason:
        """Return which limit the still has reached, if any. While a time limit is running, this sets a timer
        for the next check."""
        core, state, limits = self._core, job.sampling, facts.session.limits
        for best in facts.chosen[:1]:
            noise = best.fact.merged.noise if best.fact.merged else None
            is_reliable = limits.noise_limit and best.samples.size >= MIN_NOISE_SAMPLES
            if is_reliable and noise is not None and noise <= limits.noise_limit:
                return StopReason.NOISE
        left = limits.time_limit - state.seconds
        if limits.time_limit and left < 0.001:
            return StopReason.TIME
        if limits.time_limit and state.counted_at is not None:
            core.set_timer((SchedTimer.SUMS, job.id), core.now + min(left, core.config.settle_seconds))
        return StopReason.NONE

    def _is_drained(self, job: Job) -> bool:
        """Return whether there are no last sums to wait for: the still has not stopped, no samples are
        claimed, or the wait has timed out.

        A node claims its samples until their sum is in the ledger, and after a stop it claims no others.
        """
        core, stopped_at = self._core, job.sampling.stopped_at
        if stopped_at is None:
            return True
        claims = (claim.spans for node, claim in job.replica.claims.items() if core.is_online(node))
        if not any(spans.overlaps(0, job.layout.total - 1) for spans in (job.work.claimed(), *claims)):
            return True
        paces = (share.seconds / share.buckets for share in job.facts.effort.shares.values() if share.buckets)
        return core.now - stopped_at > _DRAIN_SECONDS + max(paces, default=0.0)
