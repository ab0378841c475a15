"""Jobs that wait or have ended cost no timers and no messages, and start again as soon as they can."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.controls import JobControls
from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import Boot
from mesh.model.policy import JobPolicy
from mesh.sched.events import (
    ClockReading,
    EditJobRegister,
    PeerAway,
    PeerChanged,
    PeerInfo,
    PeerUp,
    SetCapacity,
    Start,
)
from mesh.sched.fairness import shares
from mesh.sched.fairness.ranking import Ranking
from mesh.sched.notifications import WorkReassigned
from mesh.sched.state.timer import SchedTimer
from mesh.wire.effects import BlobReady, Render, Send, SetTimer
from mesh.wire.jobs import Edit, EditName, JobOffer, JobsChecksum, JobsKnown
from mesh.wire.ledger import ClaimSet, LedgerDelta
from mesh.wire.stealing import WorkReturned
from tests.support.sched_bench import ME, A, B, Bench, sent, told
from tools.sim.farm import ENGINE, job_id, manifest
from tools.sim.input_scenarios import reader

JOBS = 60
HELD_PEER = PeerInfo(A, Boot(1), engines=(ENGINE,), held=True)


def shot(number):
    return replace(manifest(frames=1, buckets=1), name=f"shot {number}")


def count(effects, kind):
    return sum(isinstance(effect, kind) for effect in effects)


def started(effects):
    return [effect.job for effect in effects if isinstance(effect, Render)]


def queue(reason, jobs=JOBS, peer=HELD_PEER):
    bench = Bench()
    bench.tell(Start(0, False))
    bench.tell(PeerUp(peer))
    if reason == "drained":
        bench.tell(SetCapacity(1, (ENGINE,), held=True))
    policy = {
        "paused": JobPolicy(paused=True),
        "tags": JobPolicy(tags=("gpu",)),
        "after": JobPolicy(after=(job_id(shot("first")),)),
        "early": JobPolicy(controls=JobControls(start_ms=86_400_000)),
    }.get(reason)
    for number in range(jobs):
        job = bench.submit(shot(number), policy)
        if reason == "cancelled":
            bench.tell(EditJobRegister(job, EditName.CANCELLED, number=1))
    bench.wait(20.0)
    return bench


@pytest.mark.parametrize("reason", ["drained", "paused", "tags", "after", "early", "cancelled"])
def test_jobs_that_nobody_can_work_on_add_few_timers_and_messages_and_are_not_ranked(reason, monkeypatch):
    bench = queue(reason)
    monkeypatch.setattr(Ranking, "may_start", pytest.fail)

    effects = bench.wait(100.0)

    assert count(effects, SetTimer) < 2 * JOBS
    assert count(effects, Send) < 2 * JOBS
    assert not sent(effects, LedgerDelta) and not sent(effects, JobsKnown)


def test_jobs_that_are_queued_behind_a_busy_node_are_not_patrolled():
    bench = Bench()
    for number in range(10):
        bench.submit(shot(number))
    bench.wait(20.0)

    active_job = 30 * 3
    assert count(bench.wait(30.0), SetTimer) < active_job + 3 * 10


@pytest.mark.parametrize(
    ("reason", "event"),
    [
        ("drained", SetCapacity(1, (ENGINE,))),
        ("paused", EditJobRegister(job_id(shot(0)), EditName.PAUSED, number=0)),
        ("tags", SetCapacity(1, (ENGINE,), tags=("gpu",))),
        ("after", EditJobRegister(job_id(shot(0)), EditName.AFTER)),
        ("early", ClockReading(86_400_000)),
    ],
)
def test_a_dormant_job_starts_in_the_step_that_ends_its_wait(reason, event):
    assert started(queue(reason, jobs=1).tell(event)) == [job_id(shot(0))]


def test_a_dormant_job_starts_when_the_job_before_it_is_done():
    bench = queue("after", jobs=1, peer=replace(HELD_PEER, full=True))
    bench.submit(shot("first"))

    bench.finish(bench.render())
    bench.wait(15.0)

    assert bench.render().job == job_id(shot(0))


def test_a_job_that_arrives_while_a_long_ranking_is_reused_starts_without_another_event():
    bench = Bench()
    bench.peer(A)
    for number in range(JOBS):
        bench.submit(shot(number), JobPolicy(on=(A,)))
    mine = bench.submit(shot("mine"))

    assert started(bench.wait(0.2)) == [mine]


def test_the_claims_of_a_dormant_job_are_renewed_for_an_older_keeper():
    bench = queue("paused", jobs=1, peer=replace(HELD_PEER, features=SUPPORTED & ~Feature.DORMANT_JOBS))

    assert len(sent(bench.wait(12.0), LedgerDelta, to=A)) == 3


def test_a_claim_is_stated_again_as_soon_as_a_peer_can_render_the_job():
    bench = queue("drained", jobs=1)

    bench.tell(PeerChanged(replace(HELD_PEER, held=False)))

    assert sent(bench.wait(0.1), LedgerDelta, to=A)


def test_a_claim_expires_only_a_lease_after_its_job_has_woken():
    bench, of = Bench(), shot(0)
    bench.peer(A)
    keepers = Edit(EditName.KEEPERS, b"", 1, A, nodes=(A, ME))
    bench.hear(A, JobOffer(job_id(of), of, JobPolicy(paused=True), A, b"", (keepers,)))
    bench.tell(BlobReady(of.scene_root))
    bench.hear(A, LedgerDelta(job_id(of), (), (ClaimSet(A, Boot(1), 1, 0.0, (0, 1), 1, 0.0),)))
    assert not told(bench.wait(100.0), WorkReassigned)

    bench.tell(EditJobRegister(job_id(of), EditName.PAUSED, number=0))

    assert not told(bench.wait(11.0), WorkReassigned)
    assert told(bench.wait(5.0), WorkReassigned)


def test_a_long_list_of_jobs_is_sent_only_if_the_checksums_differ():
    bench = queue("paused", jobs=20)
    checksum = sent(bench.effects, JobsChecksum)[-1]
    assert not sent(bench.hear(A, checksum), JobsKnown)

    bench.tell(EditJobRegister(job_id(shot(7)), EditName.PRIORITY, number=3))

    (known,) = sent(bench.hear(A, checksum), JobsKnown)
    assert (len(known.jobs), known.answer) == (20, True)


def test_the_shares_of_many_similar_jobs_cost_as_much_as_those_of_a_few(monkeypatch):
    calls, use = [], shares._usage
    monkeypatch.setattr(shares, "_usage", lambda *arguments: calls.append(None) or use(*arguments))

    dues = shares.fair_shares([shares.Demand(bytes([number]), 1, "", 2.0) for number in range(200)], 4)

    assert list(dues.values()) == pytest.approx([0.02] * 200)
    assert len(calls) < 5000


def claim_of(node, stamp=1, spans=(0, 1)):
    return LedgerDelta(job_id(shot(0)), (), (ClaimSet(node, Boot(1), stamp, 0.0, spans, 1, 0.0),))


def claimants(effects, to):
    return [
        claim.node for delta in sent(effects, LedgerDelta, to=to) for claim in delta.claims if claim.spans
    ]


def job_of_a(keepers, policy):
    bench, of = Bench(), shot(0)
    bench.peer(A)
    bench.peer(B)
    bench.hear(
        A, JobOffer(job_id(of), of, policy, A, b"", (Edit(EditName.KEEPERS, b"", 1, A, nodes=keepers),))
    )
    return bench


def test_a_node_that_keeps_no_ledger_renews_its_claim_of_a_paused_job():
    bench = job_of_a((A,), JobPolicy(paused=True))
    bench.hear(B, WorkReturned(job_id(shot(0)), (0, 1)))
    bench.wait(20.5)

    assert claimants(bench.wait(12.0), to=A) == [ME] * 3


def test_a_keeper_that_has_restarted_is_sent_the_claims_of_a_dormant_job():
    bench = queue("paused", jobs=1)

    effects = bench.tell(PeerChanged(replace(HELD_PEER, boot=Boot(2)))) + bench.wait(0.1)

    assert claimants(effects, to=A) == [ME]


def test_a_keeper_that_returns_is_also_sent_the_claims_of_nodes_that_keep_no_ledger():
    bench = job_of_a((A, ME), JobPolicy(paused=True))
    bench.hear(B, claim_of(B))
    bench.wait(20.0)
    bench.tell(PeerAway(A))

    assert claimants(bench.peer(A) + bench.wait(0.1), to=A) == [B]


@pytest.mark.parametrize(("sender", "is_adopted"), [(A, False), (B, True)])
def test_only_its_own_node_replaces_a_claim_of_a_dormant_job_with_an_older_one(sender, is_adopted):
    bench = job_of_a((A, ME), JobPolicy(paused=True))
    bench.hear(B, claim_of(B, stamp=2))
    bench.wait(20.0)

    bench.hear(sender, claim_of(B, stamp=1, spans=()))

    assert bool(told(bench.wait(10.0), WorkReassigned)) == is_adopted


def patrolled(effects):
    timers = (effect.token for effect in effects if isinstance(effect, SetTimer))
    return {token[1] for token in timers if token[0] is SchedTimer.PATROL}


def test_an_unreachable_node_keeps_no_job_active_of_which_it_claims_nothing():
    bench = Bench()
    bench.tell(PeerUp(HELD_PEER))
    for number in range(10):
        bench.submit(shot(number))
    bench.tell(PeerAway(A))
    bench.wait(20.0)

    assert len(patrolled(bench.wait(10.0))) <= 2


def test_a_job_is_patrolled_only_once_its_source_has_a_result():
    bench, source = Bench(), manifest(frames=2, buckets=1)
    bench.submit(source)
    movie = bench.submit(reader("movie", source, 2))
    bench.wait(20.0)
    assert movie not in patrolled(bench.wait(10.0))

    bench.finish(bench.render())

    assert movie in patrolled(bench.wait(2.0))
