"""How ledgers and claims travel: from workers to a keeper, among keepers, and to those who watch.

A keeper sends what is new to the other keepers, gathered over a few hundredths of a second. A node that keeps no ledger
sends its own entries and claims to one keeper, its home, which passes them on. Any of this may be lost with its receiver or
connection. So keepers compare checksums every second (`LedgerPulse`). Where these differ, or where a node has a new home,
the two tell each other how much they have of each log (`LedgerVector`), and send the rest.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import IntervalSet, from_numbers
from mesh.sched.ledger.logs import LogName, length_of
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.peers import rendezvous
from mesh.sched.sync.claims import Claims
from mesh.sched.sync.recorder import Intake, Recorder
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
"""Of entries in one message."""
_MAX_NUMBERS = 16_384
"""Span numbers in one message."""
_HINTS = 4
"""Nodes with spare work that a worker is told of in a summary."""
_CATCH_UP = 2
"""Keepers that a new keeper asks at once; the pulses do the rest."""
_FEW_JOBS, _PULSE_SECONDS_A_JOB = 16, 8.0
"""Each further job lengthens the pauses of the inactive ones, so that their pulses together keep a low, fixed rate."""
_EVERYBODY = b"\xff" * 33
"""Above every NodeId."""


class Replication:
    def __init__(
        self,
        core: Core,
        recorder: Recorder,
        claims: Claims,
        hints: Callable[[Job, NodeId, int], list[Hint]],
    ) -> None:
        """`hints` names at most so many nodes that a worker might ask for work."""
        self._core = core
        self._recorder = recorder
        self._claims = claims
        self._hints = hints

    # --- sending news -------------------------------------------------------------------------------

    def plan_flush(self, job: Job) -> None:
        """Has news sent: at once after a quiet time, or when this node has nothing left to do; else gathered."""
        if (
            job.replica.fresh_logs
            or job.replica.fresh_for_watchers
            or job.replica.own_claim_fresh
            or job.replica.fresh_claims
        ):
            quiet = job.replica.flushed_at + self._core.config.flush_seconds
            if quiet <= self._core.now or (job.replica.own_claim_fresh and not job.work):
                self.flush(job)
            else:
                self._core.wake((Alarm.FLUSH, job.id), quiet)

    def flush(self, job: Job) -> None:
        core = self._core
        job.replica.flushed_at = core.now
        claims = self._claims.take_fresh(job)
        targets: list[NodeId] = []
        if core.keeps(job):
            targets = core.live_keepers(job)
        else:
            home = self.find_home(job)
            if home is not None:
                targets = [home]
        # With nobody to tell now, whoever comes will compare vectors.
        runs = self._runs(job, job.replica.fresh_logs) if targets else []
        job.replica.fresh_logs.clear()
        for target in targets:
            self._send(job, target, runs, claims)
        watchers = [
            node for node, until in job.replica.watchers.items() if until > core.now and node in core.peers
        ]
        if watchers:
            runs = self._runs(job, job.replica.fresh_for_watchers)
            for target in watchers:
                self._send(job, target, runs, claims)
        job.replica.fresh_for_watchers.clear()
        job.replica.watchers = {node: job.replica.watchers[node] for node in watchers}

    def find_home(self, job: Job) -> NodeId | None:
        """The keeper that this node reports to; a new one is first told what this node has."""
        core = self._core
        keepers = core.current_keepers(job) or core.live_keepers(job)
        if job.replica.home in keepers:
            return job.replica.home
        chosen = rendezvous(core.me, keepers, 1)
        home = chosen[0] if chosen else None
        if home is not None:
            job.replica.home = home
            job.replica.own_claim_fresh = job.replica.own_claim_fresh or bool(job.work)
            if job.logs.count:
                self.compare(job, home)
        return home

    def _runs(self, job: Job, fresh: dict[LogName, int]) -> list[LogRun]:
        self._recorder.sign_logs(job)
        return [run for name, first in fresh.items() for run in job.logs.run(name, first)]

    def _send(self, job: Job, to: NodeId, runs: Iterable[LogRun], claims: Iterable[ClaimSet]) -> None:
        """Runs and claims that the receiver has not made in its present life, in messages of bounded size.

        A node may have lost the end of a log of an earlier life, in a torn write: it is told of that.
        """
        peer = self._core.peers.get(to)
        life = (to, None if peer is None else peer.boot)
        packed: list[LogRun] = []
        length = 0
        for run in runs:
            if (run.author, run.boot) == life:
                continue
            more = length_of(run.entries)
            if packed and (length + more > _MAX_BYTES or len(packed) >= MAX_RUNS):
                self._core.send(to, LedgerDelta(job.id, tuple(packed), ()))
                packed, length = [], 0
            packed.append(run)
            length += more
        said: list[ClaimSet] = []
        numbers = 0
        for claim in claims:
            if claim.node == to:
                continue
            if numbers + len(claim.spans) > _MAX_NUMBERS or len(said) >= MAX_CLAIMS:
                self._core.send(to, LedgerDelta(job.id, tuple(packed), tuple(said)))
                packed, said, numbers = [], [], 0
            said.append(claim)
            numbers += len(claim.spans) + 16 + 8 * len(claim.uploads)
        if packed or said:
            self._core.send(to, LedgerDelta(job.id, tuple(packed), tuple(said)))

    # --- receiving ----------------------------------------------------------------------------------

    def on_delta(self, job: Job, sender: NodeId, delta: LedgerDelta) -> None:
        core = self._core
        whole = True
        if delta.runs:
            self.compare_soon(job)
        for run in delta.runs:
            intake = self._recorder.join(job, run, sender)
            if intake is Intake.FORGED:
                return  # nor is anything else worth hearing that it says with it
            whole = whole and intake is not Intake.GAP
        if not whole:
            self.compare(job, sender)
        for claim in delta.claims:
            self._claims.hear(job, sender, claim)
        if core.keeps(job) and sender not in job.keepers:
            self._sum_up(job, sender, delta)

    def _sum_up(self, job: Job, worker: NodeId, delta: LedgerDelta) -> None:
        """Tells a worker how the job stands, and what of its claims is done already."""
        claim = job.replica.claims.get(worker)
        redundant = () if claim is None else job.facts.done.common(claim.spans).numbers(MAX_SPAN_NUMBERS)
        # Before a worker ends a unit as stalled, it must know how long the other nodes' frames have taken.
        is_overdue = claim is not None and any(activity.is_overdue for activity in claim.activities)
        if redundant or is_overdue or delta.runs or job.complete or worker not in job.facts.scene_holders:
            self.tell_summary(job, worker, redundant)

    def tell_summary(self, job: Job, worker: NodeId, redundant: tuple[int, ...] = ()) -> None:
        facts = job.facts
        hints = () if job.ended else tuple(self._hints(job, worker, _HINTS))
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
        """Once in a while, where this node hears of them."""
        core = self._core
        if core.follows(job) and (job.replica.is_dormant or job.replica.usage.is_due(core.now)):
            job.replica.usage.count(core.now, job.nodes_at_work())

    def plan_pulse(self, job: Job, *, is_active: bool) -> None:
        """A keeper compares its ledger every second while the job is active, and otherwise ever more rarely."""
        core = self._core
        if is_active:
            job.replica.pulse_pause = 0.0
        core.wake((Alarm.PULSE, job.id), core.now + max(job.replica.pulse_pause, core.config.pulse_seconds))

    def pulse(self, job: Job) -> None:
        """Compares with one other keeper, chosen at random."""
        core = self._core
        longer = max(2 * job.replica.pulse_pause, core.config.pulse_seconds)
        crowded = (len(core.jobs) - _FEW_JOBS) * _PULSE_SECONDS_A_JOB * core.rng.uniform(0.5, 1.5)
        job.replica.pulse_pause = max(min(longer, core.config.pulse_most_seconds), crowded)
        others = core.live_keepers(job)
        if core.keeps(job) and others:
            other = core.rng.choice(others)
            core.send(other, LedgerPulse(job.id, job.logs.count, job.logs.checksum))

    def on_pulse(self, job: Job, sender: NodeId, pulse: LedgerPulse) -> None:
        if (pulse.count, pulse.checksum) != (job.logs.count, job.logs.checksum):
            self.compare(job, sender)
            self.compare_soon(job)

    def compare_soon(self, job: Job) -> None:
        """Something may differ: compare soon."""
        job.replica.pulse_pause = 0.0
        self._core.touch(job)

    def compare(self, job: Job, other: NodeId, watch: bool = False) -> None:
        """Tells `other` what this node has, so that both send what the other lacks."""
        heights = job.logs.heights()
        everything = self._core.follows(job) or watch
        low = b""
        while True:
            part, heights = heights[:MAX_HEIGHTS], heights[MAX_HEIGHTS:]
            high = heights[0].author if heights else _EVERYBODY
            bounds = (low, high) if everything else (b"", b"")
            self._core.send(other, LedgerVector(job.id, tuple(part), *bounds, answer=True, watch=watch))
            if not heights:
                return
            low = high

    def on_vector(self, job: Job, sender: NodeId, vector: LedgerVector) -> None:
        core = self._core
        claims: list[ClaimSet] = []
        if vector.watch:
            job.replica.watchers[sender] = core.now + core.config.watch_seconds
        if vector.low < vector.high:
            claims += self._claims.of_others(job, job.replica.claims)
            if job.work:
                claims.append(self._claims.mine(job))
        self._recorder.sign_logs(job)
        self._send(job, sender, job.logs.missing(vector.heights, vector.low, vector.high), claims)
        if vector.answer:
            lacking: list[LogHeight] = job.logs.lacking(vector.heights)
            if lacking:
                answer = LedgerVector(job.id, tuple(lacking), b"", b"", answer=False, watch=False)
                core.send(sender, answer)

    # --- who follows --------------------------------------------------------------------------------

    def take_role(self, job: Job) -> None:
        """Makes a new keeper catch up, and a node that keeps no ledger find its home."""
        core = self._core
        keeps = core.keeps(job)
        if keeps and not job.replica.kept_before:
            for other in core.live_keepers(job)[:_CATCH_UP]:
                self.compare(job, other)
            job.replica.own_claim_fresh = True
            if job.replica.summary_complete:
                job.replica.doubt()  # from here on its own ledger says whether it is done
                core.touch(job)
        elif not keeps:
            if job.replica.kept_before:
                job.replica.home = None
            self.find_home(job)
        job.replica.kept_before = keeps

    def watch(self, job: Job) -> None:
        """Somebody here looks at the job: have its ledger sent here for a while."""
        core = self._core
        if core.keeps(job):
            return
        fresh = job.replica.watching_until - core.now < core.config.watch_seconds * 2 / 3
        keepers = core.live_keepers(job)
        if fresh and keepers:
            job.replica.watching_until = core.now + core.config.watch_seconds
            core.wake((Alarm.AWAY, job.id), core.now + core.config.settle_seconds)
            self.compare(job, rendezvous(core.me, keepers, 1)[0], watch=True)

    def on_summary(self, job: Job, sender: NodeId, summary: JobSummary) -> IntervalSet:
        """Returns what of this node's work others have done."""
        core = self._core
        job.replica.hinted_at = core.now
        if summary.done > job.replica.summary_done:
            job.replica.worked_at = core.now
        if core.follows(job):
            # The ledger itself is here, or on its way: done is what it says, and nothing is before it does.
            if summary.complete and not job.facts.complete:
                self.compare(job, sender)
        else:
            # Or it is not after all: one keeper knew more than another, whose word came first.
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
        if job.replica.home == node:
            job.replica.home = None
            job.replica.watching_until = 0.0
            self._core.touch(job)

    def on_send_failed(self, job: Job, to: NodeId) -> None:
        """News did not arrive: ask again soon what `to` lacks, if it is still there."""
        self._core.wake((Alarm.COMPARE, job.id, to), self._core.now + self._core.config.pulse_seconds)
