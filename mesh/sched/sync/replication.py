"""Replicates ledgers and claims: from workers to a keeper, among keepers, and to watchers.

A keeper sends new entries to the other keepers, in batches of a few hundredths of a second. Any other node
sends its own entries and claims to one keeper, its *home*, which forwards them. A message can be lost with
its receiver or its connection, so keepers also run anti-entropy: they compare checksums every second
(`LedgerPulse`). If those differ, or if a node has a new home, the two nodes exchange version vectors with the
length of each log (`LedgerVector`), and send each other what is missing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import IntervalSet, from_numbers
from mesh.sched.ledger.logs import LogName, length_of
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.peers import rendezvous
from mesh.sched.state.timer import SchedTimer
from mesh.sched.sync.claims import Claims
from mesh.sched.sync.recorder import MergeOutcome, Recorder
from mesh.wire.fields import MAX_SECONDS, MAX_SPAN_NUMBERS
from mesh.wire.ledger import (
    MAX_CLAIMS,
    MAX_HEIGHTS,
    MAX_RUNS,
    ClaimSet,
    Hint,
    JobSummary,
    LedgerDelta,
    LedgerPulse,
    LedgerVector,
    LogHeight,
    LogRun,
)

_MAX_BYTES = 512 << 10
"""The most bytes of entries in one message."""
_MAX_NUMBERS = 16_384
"""The most span numbers in one message."""
_MAX_HINTS = 4
"""How many nodes with spare work a summary names."""
_CATCH_UP_KEEPERS = 2
"""How many keepers a new keeper syncs with at once. The pulses cover the others."""
_FEW_JOBS, _PULSE_SECONDS_A_JOB = 16, 8.0
"""Each further job lengthens the pauses of the inactive ones, so that their pulses together keep a low, fixed rate."""
_ABOVE_ALL_NODES = b"\xff" * 33
"""Sorts after every NodeId."""


class Replication:
    def __init__(
        self,
        core: Core,
        recorder: Recorder,
        claims: Claims,
        hints: Callable[[Job, NodeId, int], list[Hint]],
    ) -> None:
        """`hints(job, worker, count)` returns up to `count` nodes that the worker might steal from."""
        self._core = core
        self._recorder = recorder
        self._claims = claims
        self._hints = hints

    # --- sending changes ----------------------------------------------------------------------------

    def plan_flush(self, job: Job) -> None:
        """Send the job's unsent entries and claims now, or set a timer to send them in a batch.

        They go at once if the last flush is at least `flush_seconds` ago, or if this node has just run out of work.
        """
        if (
            job.replica.fresh_logs
            or job.replica.fresh_for_watchers
            or job.replica.own_claim_fresh
            or job.replica.fresh_claims
        ):
            next_flush = job.replica.flushed_at + self._core.config.flush_seconds
            if next_flush <= self._core.now or (job.replica.own_claim_fresh and not job.work):
                self.flush(job)
            else:
                self._core.set_timer((SchedTimer.FLUSH, job.id), next_flush)

    def flush(self, job: Job) -> None:
        """Send the unsent entries and claims. A keeper sends them to the other keepers, and any other node to
        its home. Watchers get them too, and expired watchers are dropped."""
        core = self._core
        job.replica.flushed_at = core.now
        claims = self._claims.take_unsent(job)
        targets: list[NodeId] = []
        if core.is_keeper(job):
            targets = core.live_keepers(job)
        else:
            home = self.find_home(job)
            if home is not None:
                targets = [home]
        # Without a receiver the marks can be dropped, because a later one compares version vectors.
        runs = self._signed_runs(job, job.replica.fresh_logs) if targets else []
        job.replica.fresh_logs.clear()
        for target in targets:
            self._send_deltas(job, target, runs, claims)
        watchers = [
            node for node, until in job.replica.watchers.items() if until > core.now and node in core.peers
        ]
        if watchers:
            runs = self._signed_runs(job, job.replica.fresh_for_watchers)
            for target in watchers:
                self._send_deltas(job, target, runs, claims)
        job.replica.fresh_for_watchers.clear()
        job.replica.watchers = {node: job.replica.watchers[node] for node in watchers}

    def find_home(self, job: Job) -> NodeId | None:
        """Return the keeper that this node reports to, and choose a new one if necessary. A new home gets
        this node's claim and version vector."""
        core = self._core
        keepers = core.current_keepers(job) or core.live_keepers(job)
        if job.replica.home_keeper in keepers:
            return job.replica.home_keeper
        chosen = rendezvous(core.me, keepers, 1)
        home = chosen[0] if chosen else None
        if home is not None:
            job.replica.home_keeper = home
            job.replica.own_claim_fresh = job.replica.own_claim_fresh or bool(job.work)
            if job.logs.count:
                self.compare(job, home)
        return home

    def _signed_runs(self, job: Job, fresh: dict[LogName, int]) -> list[LogRun]:
        self._recorder.sign_logs(job)
        return [run for name, first in fresh.items() for run in job.logs.runs_from(name, first)]

    def _send_deltas(self, job: Job, to: NodeId, runs: Iterable[LogRun], claims: Iterable[ClaimSet]) -> None:
        """Send log runs and claims in messages of bounded size, without the receiver's own claim and its current log.

        Its logs of earlier boots are sent, because it may have lost their ends in a torn write.
        """
        peer = self._core.peers.get(to)
        receiver_log = (to, None if peer is None else peer.boot)
        packed_runs: list[LogRun] = []
        length = 0
        for run in runs:
            if (run.author, run.boot) == receiver_log:
                continue
            run_length = length_of(run.entries)
            if packed_runs and (length + run_length > _MAX_BYTES or len(packed_runs) >= MAX_RUNS):
                self._core.send(to, LedgerDelta(job.id, tuple(packed_runs), ()))
                packed_runs, length = [], 0
            packed_runs.append(run)
            length += run_length
        packed_claims: list[ClaimSet] = []
        numbers = 0
        for claim in claims:
            if claim.node == to:
                continue
            if numbers + len(claim.spans) > _MAX_NUMBERS or len(packed_claims) >= MAX_CLAIMS:
                self._core.send(to, LedgerDelta(job.id, tuple(packed_runs), tuple(packed_claims)))
                packed_runs, packed_claims, numbers = [], [], 0
            packed_claims.append(claim)
            numbers += len(claim.spans) + 16 + 8 * len(claim.uploads)
        if packed_runs or packed_claims:
            self._core.send(to, LedgerDelta(job.id, tuple(packed_runs), tuple(packed_claims)))

    # --- receiving ----------------------------------------------------------------------------------

    def on_delta(self, job: Job, sender: NodeId, delta: LedgerDelta) -> None:
        """Merge received entries and claims. A gap in a log starts a comparison with the sender, and a keeper
        may answer a worker with a summary."""
        core = self._core
        has_no_gap = True
        if delta.runs:
            self.compare_soon(job)
        for run in delta.runs:
            outcome = self._recorder.merge_run(job, run, sender)
            if outcome is MergeOutcome.FORGED:
                return  # the rest of a forger's message is not trusted either
            has_no_gap = has_no_gap and outcome is not MergeOutcome.GAP
        if not has_no_gap:
            self.compare(job, sender)
        for claim in delta.claims:
            self._claims.receive(job, sender, claim)
        if core.is_keeper(job) and sender not in job.keepers:
            self._answer_worker(job, sender, delta)

    def _answer_worker(self, job: Job, worker: NodeId, delta: LedgerDelta) -> None:
        """Send a worker a summary if it needs one, with the claimed positions that are already done."""
        claim = job.replica.claims.get(worker)
        redundant = (
            () if claim is None else job.facts.done.intersection(claim.spans).to_numbers(MAX_SPAN_NUMBERS)
        )
        # Before a worker ends a unit as stalled, it must know how long the other nodes' frames have taken.
        is_overdue = claim is not None and any(activity.is_overdue for activity in claim.activities)
        if redundant or is_overdue or delta.runs or job.complete or worker not in job.facts.scene_holders:
            self.send_summary(job, worker, redundant)

    def send_summary(self, job: Job, worker: NodeId, redundant: tuple[int, ...] = ()) -> None:
        """Send a worker the job's progress, hints about victims, and the `redundant` spans that it need not
        render. A worker without the scene also gets the job's remaining time, to decide whether to fetch
        it."""
        facts = job.facts
        hints = () if job.ended else tuple(self._hints(job, worker, _MAX_HINTS))
        left = None if worker in facts.scene_holders else self._core.seconds_left(job)
        summary = JobSummary(
            job.id,
            done=facts.done.size,
            failed=facts.failed.size,
            complete=facts.complete,
            done_spans=redundant,
            hints=hints,
            seconds_left=None if left is None else min(left, MAX_SECONDS),
            rerenders=facts.rerenders.stamp,
            longest_frame=min(facts.longest_frame, MAX_SECONDS),
        )
        self._core.send(worker, summary)

    # --- comparing ----------------------------------------------------------------------------------

    def count_workers(self, job: Job) -> None:
        """Sample how many nodes are working on the job, if this node follows its ledger and a sample is due."""
        core = self._core
        if core.follows_ledger(job) and (job.replica.is_dormant or job.replica.usage.is_due(core.now)):
            job.replica.usage.count(core.now, job.nodes_at_work())

    def plan_pulse(self, job: Job, *, is_active: bool) -> None:
        """Set the timer for the next pulse: every second while the job is active, and otherwise with back-off."""
        core = self._core
        if is_active:
            job.replica.pulse_pause = 0.0
        core.set_timer(
            (SchedTimer.PULSE, job.id), core.now + max(job.replica.pulse_pause, core.config.pulse_seconds)
        )

    def pulse(self, job: Job) -> None:
        """Send the ledger's checksum to a random other keeper, and double the pause before the next
        pulse, up to a limit."""
        core = self._core
        longer = max(2 * job.replica.pulse_pause, core.config.pulse_seconds)
        crowded = (len(core.jobs) - _FEW_JOBS) * _PULSE_SECONDS_A_JOB * core.rng.uniform(0.5, 1.5)
        job.replica.pulse_pause = max(min(longer, core.config.pulse_max_seconds), crowded)
        others = core.live_keepers(job)
        if core.is_keeper(job) and others:
            other = core.rng.choice(others)
            core.send(other, LedgerPulse(job.id, job.logs.count, job.logs.checksum))

    def on_pulse(self, job: Job, sender: NodeId, pulse: LedgerPulse) -> None:
        if (pulse.count, pulse.checksum) != (job.logs.count, job.logs.checksum):
            self.compare(job, sender)
            self.compare_soon(job)

    def compare_soon(self, job: Job) -> None:
        """Reset the back-off of the pulses, because the replicas may differ."""
        job.replica.pulse_pause = 0.0
        self._core.touch(job)

    def compare(self, job: Job, other: NodeId, watch: bool = False) -> None:
        """Send this node's version vector to `other`, so that each sends the entries that the other lacks.

        A long vector is split into ranges of authors. Only a node that follows the ledger asks for logs that
        it does not have yet. With `watch`, it also subscribes to future changes.
        """
        heights = job.logs.heights()
        everything = self._core.follows_ledger(job) or watch
        low = b""
        while True:
            part, heights = heights[:MAX_HEIGHTS], heights[MAX_HEIGHTS:]
            high = heights[0].author if heights else _ABOVE_ALL_NODES
            bounds = (low, high) if everything else (b"", b"")
            self._core.send(other, LedgerVector(job.id, tuple(part), *bounds, answer=True, watch=watch))
            if not heights:
                return
            low = high

    def on_vector(self, job: Job, sender: NodeId, vector: LedgerVector) -> None:
        """Send the entries that the sender's version vector lacks, and all claims if it asks for the whole ledger.

        If the sender has entries that are missing here, this node answers with its own heights of those logs.
        """
        core = self._core
        claims: list[ClaimSet] = []
        if vector.watch:
            job.replica.watchers[sender] = core.now + core.config.watch_seconds
        if vector.low < vector.high:
            claims += self._claims.of_others(job, job.replica.claims)
            if job.work:
                claims.append(self._claims.own_claim(job))
        self._recorder.sign_logs(job)
        self._send_deltas(job, sender, job.logs.missing(vector.heights, vector.low, vector.high), claims)
        if vector.answer:
            lacking: list[LogHeight] = job.logs.lacking(vector.heights)
            if lacking:
                answer = LedgerVector(job.id, tuple(lacking), b"", b"", answer=False, watch=False)
                core.send(sender, answer)

    # --- keepers and watchers -----------------------------------------------------------------------

    def update_role(self, job: Job) -> None:
        """Adapt to the current list of keepers: a new keeper catches up with the others, and a node that is
        no keeper finds its home."""
        core = self._core
        keeps = core.is_keeper(job)
        if keeps and not job.replica.was_keeper:
            for other in core.live_keepers(job)[:_CATCH_UP_KEEPERS]:
                self.compare(job, other)
            job.replica.own_claim_fresh = True
            if job.replica.summary_complete:
                job.replica.clear_summary_complete()  # from here on its own ledger says whether it is done
                core.touch(job)
        elif not keeps:
            if job.replica.was_keeper:
                job.replica.home_keeper = None
            self.find_home(job)
        job.replica.was_keeper = keeps

    def watch(self, job: Job) -> None:
        """Subscribe to the job's ledger at a keeper for `watch_seconds`. The subscription is renewed once a
        third of it has passed."""
        core = self._core
        if core.is_keeper(job):
            return
        needs_renewal = job.replica.watching_until - core.now < core.config.watch_seconds * 2 / 3
        keepers = core.live_keepers(job)
        if needs_renewal and keepers:
            job.replica.watching_until = core.now + core.config.watch_seconds
            core.set_timer((SchedTimer.AWAY, job.id), core.now + core.config.settle_seconds)
            self.compare(job, rendezvous(core.me, keepers, 1)[0], watch=True)

    def on_summary(self, job: Job, sender: NodeId, summary: JobSummary) -> IntervalSet:
        """Store a keeper's summary of the job. Releases and returns the positions that other nodes have finished."""
        core = self._core
        job.replica.hinted_at = core.now
        if summary.done > job.replica.summary_done:
            job.replica.worked_at = core.now
        if core.follows_ledger(job):
            # This node has the ledger or is fetching it, so only the ledger decides whether the job is
            # complete.
            if summary.complete and not job.facts.complete:
                self.compare(job, sender)
        else:
            # This may also reset the flag: an earlier summary may have come from a keeper that knew less.
            job.replica.summary_complete = summary.complete
        job.replica.summary_done = summary.done
        job.replica.summary_failed = summary.failed
        job.replica.summary_seconds_left = summary.seconds_left
        job.replica.summary_longest_frame = max(job.replica.summary_longest_frame, summary.longest_frame)
        elsewhere = from_numbers(summary.done_spans, job.layout.total)
        job.work.release(elsewhere)
        return elsewhere

    def on_peer_down(self, job: Job, node: NodeId) -> None:
        job.replica.watchers.pop(node, None)
        job.replica.fresh_claims.pop(node, None)
        if job.replica.home_keeper == node:
            job.replica.home_keeper = None
            job.replica.watching_until = 0.0
            self._core.touch(job)

    def on_send_failed(self, job: Job, to: NodeId) -> None:
        """Set a timer to compare ledgers with a node that did not receive a message."""
        self._core.set_timer(
            (SchedTimer.COMPARE, job.id, to), self._core.now + self._core.config.pulse_seconds
        )
