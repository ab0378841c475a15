"""Adds the new sums of a progressive still to its running sum, and frees the sums that it replaces.

The merger is the first keeper that has disk space. Normally that is the submitter, which holds the second copy of every sum
anyway. A merged sum is copied and published like any result, and its inputs are freed only once it is in the ledger.
"""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import cut_to_bytes
from mesh.model.ids import Digest, JobId
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.ledger.sums import LedgerSum, SumFacts
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.sampling import sums_to_merge
from mesh.sched.state.timer import SchedTimer
from mesh.sched.storage.copies import Copies
from mesh.sched.sync.recorder import Recorder
from mesh.wire.effects import Attempt, Fetch, MergeFailed, MergeInput, MergeSums, Pin, SumsMerged
from mesh.wire.fields import MAX_SECONDS
from mesh.wire.ledger import MAX_SUM_RANGES, Entry, FailureFact, MergedSum
from mesh.wire.records import StoredRecord


@dataclass(slots=True)
class _Merge:
    """A merge in progress."""

    attempt: Attempt
    epoch: int
    inputs: list[LedgerSum]
    awaited: set[Digest]
    """The inputs that are being fetched."""


class SumMerger:
    def __init__(self, core: Core, recorder: Recorder, copies: Copies) -> None:
        self._core = core
        self._recorder = recorder
        self._copies = copies
        self._merges: dict[JobId, _Merge] = {}

    def update(self, job: Job, facts: SumFacts) -> None:
        """Free the superseded sums, count this node's unmerged ones, and start a merge if this node is the
        merger and has none in progress."""
        core = self._core
        for pixels in [root for root in job.stored.copies if facts.is_superseded(root, core.is_online)]:
            self._copies.free(job, pixels)
        unpublished = self._copies.unpublished(job)
        own = [chosen for chosen in facts.chosen if chosen.author == core.me and not chosen.is_merged]
        job.sampling.backlog = len(own) + sum(record.merged is None for record in unpublished)
        is_busy = job.id in self._merges or any(record.merged for record in unpublished)
        if not (job.ended or is_busy) and self._is_merger(job):
            self._begin(job, facts)

    def on_blob(self, root: Digest, *, here: bool) -> None:
        """Handle the fetch of an input, and run the merge after the last one. An input that cannot be fetched
        is left for a later merge."""
        for job_id, merge in list(self._merges.items()):
            if root in merge.awaited:
                merge.awaited.remove(root)
                merge.inputs = [
                    ledger_sum for ledger_sum in merge.inputs if here or ledger_sum.fact.pixels != root
                ]
                if not merge.awaited:
                    self._run(job_id, merge)

    def on_merged(self, event: SumsMerged | MergeFailed) -> None:
        """Publish a finished merge. A failure with a reason fails the frame, and one without is retried
        later. Merges of an earlier epoch or a cancelled job are ignored."""
        job, merge = self._core.jobs.get(event.job), self._merges.get(event.job)
        if merge is None or merge.attempt != event.attempt:
            return
        del self._merges[event.job]
        if job is None or job.cancelled or job.sampling.epoch != merge.epoch:
            return
        self._core.touch(job)
        if isinstance(event, SumsMerged):
            self._publish(job, merge, event)
        elif event.reason:
            self._fail(job, merge, event)
        else:
            self._postpone(job)

    def _is_merger(self, job: Job) -> bool:
        core = self._core
        infos = (core.myself() if node == core.me else core.peers.get(node) for node in job.keepers)
        able = (
            info.node for info in infos if info is not None and core.is_online(info.node) and not info.full
        )
        return next(able, None) == core.me

    def _begin(self, job: Job, facts: SumFacts) -> None:
        """Fetch the inputs of the next merge, if there are any and the pause since the last merge is over."""
        core, state = self._core, job.sampling
        inputs = sums_to_merge(facts, core.is_online)
        if not inputs or not state.is_drained:
            return
        # While samples are being rendered, wait for the sums of several nodes: a merge costs as much as sending one.
        pause = (
            0.0
            if facts.awaiting_post_processing
            else min(facts.session.limits.sync_interval, state.seconds) / 2
        )
        if core.now < (due := state.merged_at + pause):
            core.set_timer((SchedTimer.SUMS, job.id), due)
            return
        state.merged_at = core.now
        awaited = {ledger_sum.fact.pixels for ledger_sum in inputs}
        self._merges[job.id] = _Merge(core.next_attempt(), facts.session.epoch, inputs, awaited)
        for ledger_sum in inputs:
            holders = tuple(node for node in facts.result(ledger_sum.index).holders if node != core.me)
            core.effects.append(Fetch(ledger_sum.fact.pixels, holders))

    def _run(self, job_id: JobId, merge: _Merge) -> None:
        """Merge the fetched inputs. If none is left, or only a sum that is merged already, retry later."""
        job = self._core.jobs.get(job_id)
        if job is None or len(merge.inputs) < 1 + any(ledger_sum.is_merged for ledger_sum in merge.inputs):
            self.on_merged(MergeFailed(job_id, merge.attempt))
            return
        inputs = tuple(
            MergeInput(ledger_sum.fact.pixels, tuple(ledger_sum.samples)) for ledger_sum in merge.inputs
        )
        self._core.effects.append(MergeSums(job_id, job.manifest, merge.attempt, inputs))

    def _postpone(self, job: Job) -> None:
        job.sampling.merged_at = self._core.now + self._core.config.settle_seconds

    def _publish(self, job: Job, merge: _Merge, event: SumsMerged) -> None:
        """Pin the merged sum, and have it copied and published like a rendered result."""
        samples = IntervalSet(span for ledger_sum in merge.inputs for span in ledger_sum.samples)
        if len(samples) > MAX_SUM_RANGES:  # an input that joined two ranges could not be fetched
            self._postpone(job)
            return
        seconds = min(job.sampling.seconds, MAX_SECONDS)
        merged = MergedSum(samples.to_numbers(2 * MAX_SUM_RANGES), event.noise, seconds)
        unit = job.layout.unit(*next(iter(samples)))
        self._core.effects.append(Pin(job.id, event.pixels))
        record = StoredRecord(unit, event.pixels, event.size, 0.0, epoch=merge.epoch, merged=merged)
        self._copies.copy_then_publish(job, record)

    def _fail(self, job: Job, merge: _Merge, event: MergeFailed) -> None:
        """Fail the frame, because every other keeper would fail in the same way."""
        names = (
            self._core.names.get(ledger_sum.author)
            for ledger_sum in merge.inputs
            if ledger_sum.fact.pixels == event.culprit
        )
        author = next(filter(None, names), "")
        reason = f"the samples{author and f' of {author}'} cannot be merged: {event.reason}"
        unit = job.layout.unit(job.layout.total - 1, job.layout.total)
        epoch = job.facts.failures.epoch_of(unit.frame)
        failure = FailureFact(unit, cut_to_bytes(reason, 1000), None, False, epoch)
        self._recorder.append(job, Entry(failure=failure))
