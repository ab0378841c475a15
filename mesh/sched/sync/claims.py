"""Claims: saying what this node means to finish, and remembering what the others said.

A claim replaces what its node said before, and is renewed as long as there is progress. Keepers pass claims on, and so does
a node through which somebody watches the job.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from mesh.model.features import Feature
from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import from_numbers
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.core import Core
from mesh.sched.state.estimates import spare_of, speed_of
from mesh.sched.state.job import Job
from mesh.sched.state.pace import own_pace
from mesh.sched.state.replica import WorkClaim
from mesh.sched.state.stalls import stalled_for
from mesh.wire.fields import MAX_SECONDS, MAX_SPAN_NUMBERS
from mesh.wire.ledger import MAX_UPLOADS, Activity, ClaimSet


class Claims:
    def __init__(self, core: Core) -> None:
        self._core = core

    def plan_renewal(self, job: Job) -> None:
        core = self._core
        if not job.replica.own_claim_fresh and self._would_expire(job):
            due = job.replica.own_claim_at + core.config.lease_seconds / 3
            core.wake((Alarm.RENEW, job.id), max(core.now, due))

    def renew(self, job: Job) -> None:
        """Says again what this node claims, since it makes progress."""
        if self._would_expire(job):
            self._core.claims_changed(job)

    def _would_expire(self, job: Job) -> bool:
        """Whether this node has a claim, and another node expects it to be renewed.

        Only a keeper hears of all workers, so another node cannot know whether the job is dormant for the keepers too.
        """
        if not (job.work or job.gate.seat):
            return False
        peers = filter(None, map(self._core.peers.get, (*job.keepers, *job.replica.watchers)))
        is_dormant = job.replica.is_dormant and self._core.keeps(job)
        return any(not (is_dormant and peer.features & Feature.DORMANT_JOBS) for peer in peers)

    def restate(self, job: Job, peer: NodeId) -> None:
        """A keeper that has restarted or was cut off lacks the claims of a dormant job, and would adopt its work."""
        core, replica = self._core, job.replica
        if not (replica.is_dormant and peer in job.keepers):
            return
        if job.work:
            core.claims_changed(job)
        for node, claim in replica.claims.items():
            if claim.spans and core.keeps(job) and node not in job.keepers:
                replica.fresh_claims[node] = None
                core.touch(job)

    def take_fresh(self, job: Job) -> list[ClaimSet]:
        claims = []
        if job.replica.own_claim_fresh:
            job.replica.own_claim_fresh, job.replica.own_claim_at = False, self._core.now
            claims.append(self.mine(job))
        claims += self.of_others(job, job.replica.fresh_claims)
        job.replica.fresh_claims.clear()
        return claims

    def of_others(self, job: Job, nodes: Iterable[NodeId]) -> Iterator[ClaimSet]:
        """What these nodes said last, to be passed on."""
        for node in nodes:
            claim = job.replica.claims.get(node)
            if claim is not None:
                age = min(max(0.0, self._core.now - claim.at), MAX_SECONDS)
                spans = claim.spans.numbers(MAX_SPAN_NUMBERS)
                yield ClaimSet(
                    node,
                    claim.boot,
                    claim.stamp,
                    age,
                    spans,
                    claim.spare,
                    claim.speed,
                    claim.activities,
                    claim.seat,
                    claim.lanes,
                    sending_pace=claim.sending_pace,
                    uploads=claim.uploads,
                )

    def mine(self, job: Job) -> ClaimSet:
        core = self._core
        activities = tuple(
            Activity(
                job.layout.unit(run.start, run.stop),
                run.fraction,
                max(0.0, core.now - run.began),
                run.is_overdue,
                stalled_for(core, job, run),
            )
            for run in job.work.runs.values()
            if run.start < run.stop
        )
        # Users see the first upload, and idle nodes take over the last ones.
        uploads = job.stored.uploads[:1] + job.stored.uploads[1:][1 - MAX_UPLOADS :]
        return ClaimSet(
            core.me,
            core.boot,
            next(core.numbers),
            0.0,
            job.work.claimed().numbers(MAX_SPAN_NUMBERS),
            spare_of(job, core.me, core.capacity.threads, core.now),
            speed_of(job, core.me, core.now),
            activities[:16],
            job.gate.seat,
            max(1, len(job.work.begun())),
            sending_pace=own_pace(core, job).sending,
            uploads=uploads,
        )

    def hear(self, job: Job, sender: NodeId, said: ClaimSet) -> None:
        core = self._core
        if said.node == core.me:
            return
        if said.node in job.barred.distrusted:
            return
        peer = core.peers.get(said.node)
        if peer is not None and peer.boot > said.boot:
            return  # words of an earlier life
        known = job.replica.claims.get(said.node)
        # What is older than a lease holds nothing back: it may have been made up by another node.
        # A dormant job's claims are not renewed, so there only their own node can overrule them.
        stands = known is not None and (
            core.now - known.at <= core.config.lease_seconds
            or (job.replica.is_dormant and sender != said.node)
        )
        if known is not None and stands and (known.boot, known.stamp) >= (said.boot, said.stamp):
            return
        at = core.now - min(said.age, 2 * core.config.lease_seconds)
        if said.node in core.vanished:
            if at < core.vanished[said.node] + core.config.settle_seconds:
                return  # words from before it ended, that others pass on
            del core.vanished[said.node]
        spans = from_numbers(said.spans, job.layout.total)
        spare = min(said.spare, job.layout.total)
        activities = tuple(one for one in said.activities if job.layout.has(one.unit))
        job.replica.claims[said.node] = WorkClaim(
            said.boot,
            said.stamp,
            spans,
            spare,
            said.speed,
            activities,
            at,
            said.seat,
            said.lanes,
            sending_pace=said.sending_pace,
            uploads=tuple(upload for upload in said.uploads if job.layout.has(upload.unit)),
        )
        core.touch(job)
        if (core.keeps(job) and sender not in job.keepers) or job.replica.watchers:
            job.replica.fresh_claims[said.node] = None
