"""What any member may say to a scheduler, well formed and out of all reason: nothing breaks, and nothing stays broken."""

from __future__ import annotations

import tracemalloc
from collections.abc import Callable
from dataclasses import replace
from functools import partial

import pytest

from mesh.model.frames import MAX_RANGES, FrameSet
from mesh.model.ids import Boot, Digest, JobId, NodeId
from mesh.model.policy import MOST_JOBS, MOST_NODES, MOST_TAGS, FrameOrder, JobPolicy
from mesh.model.units import Unit
from mesh.net.links.connection import ConnectionKind
from mesh.sched.config import SchedConfig
from mesh.sched.events import EditJobRegister, RetryJob, Start
from mesh.sched.ledger.audit_votes import MAX_DIFFERENCES, AuditVotes
from mesh.sched.ledger.edits import MAX_CLOCK_SKEW_MS
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.holders import MAX_STATEMENTS, Holders
from mesh.sched.ledger.layout import Layout
from mesh.sched.notifications import TooManyJobs
from mesh.wire.codec import BUNDLE_HEAD, encode_record
from mesh.wire.jobs import MAX_EDITS, Edit, EditName, JobEdits, JobOffer, JobWanted
from mesh.wire.ledger import (
    MAX_AWAY,
    MAX_ENTRY,
    Activity,
    AuditFact,
    AwayFact,
    ClaimSet,
    Entry,
    FailureFact,
    HolderFact,
    LedgerDelta,
    LedgerVector,
    ResultFact,
)
from mesh.wire.messages import encode
from mesh.wire.stealing import StealRequest, Want
from mesh.wire.trust import Conviction, Convictions
from tests.support.audit_bench import vote
from tests.support.sched_bench import ME, A, B, Bench, log_run, sent, told
from tests.support.work import lines_of
from tools.sim.farm import job_id, manifest

LAST = 2**62
"""The largest counter that can travel."""
TINY = 5e-324
PIXELS = Digest(b"p" * 32)


@pytest.fixture
def bench() -> Bench:
    """A node with a job, and two others; it renders nothing itself."""
    bench = Bench(slots=0)
    bench.submit(manifest(frames=4, buckets=4))
    for node in (A, B):
        bench.peer(node)
    return bench


def job_of(bench: Bench) -> JobId:
    (job,) = bench.machine.views.jobs()
    return job


def priority(bench: Bench) -> int:
    view = bench.machine.views.job(job_of(bench))
    assert view is not None
    return view.priority


# --- registers ------------------------------------------------------------------------------------------


@pytest.mark.parametrize("counter", [LAST, LAST - 1, MAX_CLOCK_SKEW_MS + 1_000_000])
def test_no_write_is_the_last_one(bench: Bench, counter: int) -> None:
    job = job_of(bench)
    bench.hear(A, JobEdits(job, (Edit(EditName.PRIORITY, b"", counter, A, number=5),)))
    bench.tell(EditJobRegister(job, EditName.PRIORITY, number=3))
    assert priority(bench) == 3


def test_a_write_from_the_future_is_believed_when_its_time_comes(bench: Bench) -> None:
    job = job_of(bench)
    early = JobEdits(job, (Edit(EditName.PRIORITY, b"", MAX_CLOCK_SKEW_MS + 5000, A, number=5),))
    bench.hear(A, early)
    assert priority(bench) == 1
    bench.now += 5.0
    bench.hear(A, early)
    assert priority(bench) == 5


@pytest.mark.parametrize(
    "edit",
    [
        Edit(EditName.KEEPERS, b"any", 1, A),
        Edit(EditName.EXCLUDED, b"nobody", 1, A, number=1),
        Edit(EditName.PRIORITY, b"", 1, A, number=2**31),
        Edit(EditName.PRIORITY, b"", 1, A, number=0),
        Edit(EditName.CANCELLED, b"", 1, A, number=2),
        Edit(EditName.PAUSED, b"", 1, A, words=("no",)),
        Edit(EditName.TAGS, b"", 1, A, words=("tag",) * 64),
        Edit(EditName.ON, b"", 1, A, words=("node",)),
    ],
    ids=lambda edit: f"{edit.name}",
)
def test_what_a_register_cannot_hold_is_not_written(bench: Bench, edit: Edit) -> None:
    before = bench.machine.views.job(job_of(bench))
    assert not sent(bench.hear(A, JobEdits(job_of(bench), (edit,))), JobEdits), "passed on"
    assert bench.machine.views.job(job_of(bench)) == before


def test_the_largest_job_can_be_told_of() -> None:
    # Given a job of as many frames and with as many words on it as there may be
    bench = Bench(slots=0)
    ranges = [range(at, at + 72, 24) for at in range(0, 96 * MAX_RANGES, 96)]
    of = replace(manifest(), name="n" * 1024, submitter="s" * 1024, entry="e" * 1024, frames=FrameSet(ranges))
    tags, nodes = ("ü" * 64,) * MOST_TAGS, (A,) * MOST_NODES
    policy = JobPolicy(tags=tags, on=nodes, after=(JobId(bytes(32)),) * MOST_JOBS)
    job = bench.submit(of, policy)
    long = "w" * 1024
    edits = [Edit(EditName.AFTER, b"", 2, A, words=(long,) * MOST_JOBS, proof=bytes(96))]
    edits += [Edit(EditName.TAGS, b"", 2, A, words=(long,) * MOST_TAGS, proof=bytes(96))]
    edits += [
        Edit(name, b"", 2, A, words=(long,), proof=bytes(96)) for name in (EditName.CATEGORY, EditName.LIMIT)
    ]
    edits += [
        Edit(EditName.EXCLUDED, number.to_bytes(32, "big"), LAST, A, 1, proof=bytes(96))
        for number in range(2000)
    ]
    bench.machine.handle(Start(LAST), 0.0)
    for first in range(0, len(edits), 500):
        bench.hear(A, JobEdits(job, tuple(edits[first : first + 500])))
    # then whoever comes can be told of it
    (offer,) = sent(bench.hear(B, JobWanted(job)), JobOffer)
    assert len(offer.edits) >= MAX_EDITS
    assert len(encode(offer)) <= ConnectionKind.CONTROL.limit - BUNDLE_HEAD


def test_who_submits_without_end_fills_nobody_s_memory() -> None:
    # given nodes that remember some three jobs of each submitter
    bench = Bench(config=SchedConfig(submitter_bytes=100_000))
    views = bench.machine.views
    # when one tells of many, then the rest are ignored, and people hear of it
    known = [bench.offered(manifest(f"a{number}"), A) for number in range(9)]
    assert set(views.jobs()) == set(known[:3])
    assert TooManyJobs(A) in told(bench.effects, TooManyJobs)
    # nor is more and more taken that it says of those that there are
    many = tuple(Edit(EditName.EXCLUDED, bytes([number]) * 32, 1, A, 1) for number in range(99))
    for edit in many:
        bench.hear(A, JobEdits(known[0], (edit,)))
    (offer,) = sent(bench.hear(B, JobWanted(known[0])), JobOffer)
    assert 10 < len(offer.edits) < 50
    # and others submit as ever, but no more either
    assert bench.offered(manifest("b"), B) in views.jobs()
    assert views.fits_quota(manifest("mine"))
    for number in range(3):
        bench.submit(manifest(f"m{number}"))
    assert not views.fits_quota(manifest("mine"))


@pytest.mark.parametrize("order", [FrameOrder.SCATTERED, FrameOrder.FIRST_LAST_MIDDLE])
def test_a_job_of_very_many_frames_takes_no_node_much_memory(order: FrameOrder) -> None:
    """It is told of in a few hundred bytes."""
    of = replace(manifest(), frames=range(1, 1_000_001))
    tracemalloc.start()
    layout = Layout(of, order)
    taken, _ = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert taken < 1_000_000
    some = [*range(500), *range(499_500, 500_500), *range(999_500, 1_000_000)]
    assert [layout.place(layout.frame(place)) for place in some] == some
    assert layout.frame(0) == 1


@pytest.mark.parametrize(
    "named", [(), (NodeId(b"x" * 32),), (A,)], ids=["nobody", "a stranger", "only itself"]
)
def test_nobody_takes_the_ledger_from_a_job(bench: Bench, named: tuple[NodeId, ...]) -> None:
    job = job_of(bench)
    bench.wait(5.0)  # keepers are looked at anyway after nodes have come
    bench.hear(A, JobEdits(job, (Edit(EditName.KEEPERS, b"", MAX_CLOCK_SKEW_MS, A, nodes=named),)))
    assert not bench.machine.views.is_keeper(job)
    bench.wait(1.0)
    assert bench.machine.views.is_keeper(job)


def test_made_up_registers_leave_room_for_a_word_of_the_submitter(bench: Bench) -> None:
    job = job_of(bench)
    nodes = [NodeId(number.to_bytes(32, "big")) for number in range(2000)]
    for first in range(0, 2000, 500):
        some = nodes[first : first + 500]
        edits = [Edit(EditName.EXCLUDED, node, 1, A, number=1) for node in some]
        bench.hear(A, JobEdits(job, tuple(edits)))
    bench.tell(EditJobRegister(job, EditName.CANCELLED, number=1))
    assert bench.machine.views.cancelled(job)


# --- the ledger -----------------------------------------------------------------------------------------


def hear_of(bench: Bench, *entries: Entry) -> None:
    bench.hear(A, LedgerDelta(job_of(bench), (log_run(A, Boot(1), 1, entries),), ()))


@pytest.mark.parametrize(
    "entry",
    [
        Entry(result=ResultFact(Unit(LAST, 0, LAST), PIXELS, 2**56, 1e9, (A,) * 8)),
        Entry(failure=FailureFact(Unit(LAST, 0, LAST), "w" * 1024, PIXELS, True, LAST, 2**56, True)),
        Entry(audit=AuditFact(A, PIXELS, Unit(LAST, 0, LAST), True, LAST, bytes(169))),
        Entry(away=AwayFact((PIXELS,) * MAX_AWAY, (A,) * 64)),
    ],
    ids=["result", "failure", "audit", "away"],
)
def test_the_longest_entry_can_be_told(entry: Entry) -> None:
    assert len(encode_record(entry)) <= MAX_ENTRY


def test_a_ledger_of_long_entries_is_told_in_messages_that_can_be_sent(bench: Bench) -> None:
    away = AwayFact((PIXELS,) * MAX_AWAY, (B,) * 64)
    entries = (Entry(away=away),) * 50
    for number in range(12):
        run = log_run(A, Boot(1), 1 + 50 * number, entries)
        bench.hear(A, LedgerDelta(job_of(bench), (run,), ()))
    effects = bench.hear(B, LedgerVector(job_of(bench), (), b"", b"\xff" * 33, answer=False, watch=False))
    told = sent(effects, LedgerDelta, to=B)
    assert sum(len(run.entries) for delta in told for run in delta.runs if run.author == A) == 600
    assert max(len(encode(delta)) for delta in told) < ConnectionKind.CONTROL.limit


ENDLESS: dict[str, Callable[[int], Entry]] = {
    "failures": lambda at: Entry(
        failure=FailureFact(Unit(1, at % 900, at % 900 + 1 + at // 900), "because", None, True, 0)
    ),
    "differences": lambda at: Entry(audit=AuditFact(B, numbered(at), Unit(1, 0, 1), equal=False)),
    "changes of mind": lambda at: (
        Entry(holder=HolderFact(PIXELS, held=at % 4 == 0))
        if at % 2
        else Entry(result=ResultFact(Unit(1, 0, 1000), PIXELS, 1, 1.0))
    ),
    "absences": lambda at: (
        Entry(away=AwayFact((PIXELS,) * MAX_AWAY, (A,)))
        if at % 2
        else Entry(result=ResultFact(Unit(1, 0, 1000), PIXELS, 1, 1.0))
    ),
}


def numbered(at: int) -> Digest:
    return Digest(at.to_bytes(32, "big"))


@pytest.mark.parametrize("entry", ENDLESS.values(), ids=ENDLESS)
def test_however_much_one_node_writes_each_word_costs_as_little_as_the_first(
    entry: Callable[[int], Entry],
) -> None:
    """Else a few kilobytes would keep everybody who hears them busy for hours, and again after each start."""
    bench = Bench(slots=0)
    job = bench.submit(manifest(frames=4, buckets=1000))
    for node in (A, B):
        bench.peer(node)
    costs = []
    for first in range(0, 6000, 100):
        run = log_run(A, Boot(1), 1 + first, [entry(at) for at in range(first, first + 100)])
        costs.append(lines_of(partial(bench.hear, A, LedgerDelta(job, (run,), ()))))
        assert costs[-1] < min(2 * costs[0], 100_000), f"after {first} entries"


def test_no_failure_is_beyond_a_retry(bench: Bench) -> None:
    fatal = FailureFact(Unit(1, 0, 4), "because", None, retryable=False, epoch=LAST)
    hear_of(bench, Entry(failure=fatal))
    bench.tell(RetryJob(job_of(bench)))
    view = bench.machine.views.job(job_of(bench))
    assert view is not None
    assert view.frames_failed == 0


def test_nobody_can_say_that_it_holds_pixels_whenever_it_is_away() -> None:
    facts = Facts(Layout(manifest(frames=1, buckets=4), FrameOrder.FORWARD), attempts=3)
    facts.learn(A, Entry(result=ResultFact(Unit(1, 0, 4), PIXELS, 1, 1.0)))
    facts.learn(A, Entry(holder=HolderFact(PIXELS, held=True, after=LAST)))
    facts.learn(B, Entry(away=AwayFact((PIXELS,), (A,))))
    assert not facts.complete, "its pixels would be waited for, for ever"


def test_who_changes_its_mind_without_end_is_no_holder_any_more() -> None:
    holders = Holders()
    for number in range(1, MAX_STATEMENTS + 2):
        holders.record_statement(A, Boot(1), HolderFact(PIXELS, held=True))
        assert holders.has_lost(A, PIXELS) == (number > MAX_STATEMENTS)


def test_who_finds_everything_false_has_only_so_much_looked_into() -> None:
    verdicts = AuditVotes()
    for number in range(2 * MAX_DIFFERENCES):
        verdicts.learn(B, vote(equal=False, pixels=Digest(number.to_bytes(32))))
    assert len(verdicts.disputes()) == MAX_DIFFERENCES


def test_a_word_that_does_not_count_is_none_of_a_holder_that_is_away(bench: Bench) -> None:
    word = HolderFact(PIXELS, held=True, after=LAST)
    hear_of(bench, Entry(result=ResultFact(Unit(1, 0, 4), PIXELS, 1, 1.0)), Entry(holder=word))
    bench.wait(30.0)
    view = bench.machine.views.job(job_of(bench))
    assert view is not None
    assert view.frames_done == 0, "nobody can be asked for it"


def test_results_that_took_next_to_no_time_are_counted(bench: Bench) -> None:
    facts = [ResultFact(Unit(frame, 0, 4), PIXELS, 1, seconds) for frame, seconds in ((1, TINY), (2, 1.0))]
    hear_of(bench, *(Entry(result=fact) for fact in facts))
    bench.hear(B, StealRequest(1, Boot(1), (Want(job_of(bench), 0.0),), wait=True, idle=True))
    view = bench.machine.views.job(job_of(bench))
    assert view is not None
    assert view.frames_done == 2


@pytest.mark.parametrize("age", [0.0, 1e9])
@pytest.mark.parametrize("speed", [0.0, TINY, 1e9])
@pytest.mark.parametrize(
    "unit", [Unit(2**62, 0, 4), Unit(1, 4, 0), Unit(1, -1, 2**62), Unit(1, 0, 4)], ids=lambda unit: f"{unit}"
)
def test_a_claim_of_anything_is_listened_to_and_passed_on(unit: Unit, speed: float, age: float) -> None:
    # Given a keeper that has no work itself, and somebody who waits for some
    bench = Bench(slots=0)
    for node in (A, B):
        bench.peer(node)
    of = manifest(frames=4, buckets=4)
    job = job_id(of)
    keepers = Edit(EditName.KEEPERS, b"", 1, A, nodes=(ME, A))
    bench.hear(A, JobOffer(job, of, JobPolicy(), A, b"", (keepers,)))
    # when a node says that it is at something that there is not
    doing = (Activity(unit, 0.0, 1e9), Activity(unit, TINY, 0.0))
    claim = ClaimSet(A, Boot(1), 1, age, (0, 2**48, 3, 1), 0, speed, doing)
    bench.hear(A, LedgerDelta(job, (), (claim,)))
    bench.hear(B, StealRequest(1, Boot(1), (Want(job, speed),), wait=True, idle=True))
    bench.wait(3.0)
    # then whoever asks hears of it, and work goes on
    bench.hear(B, LedgerVector(job, (), b"", b"\xff" * 33, answer=True, watch=True))
    said = [claim for delta in sent(bench.effects, LedgerDelta, to=B) for claim in delta.claims]
    ages = [claim.age for claim in said if claim.node == A]
    assert ages
    # and the claim seems little older than two leases, whatever age it states
    assert max(ages) < 3 * SchedConfig().lease_seconds


def test_a_claim_made_up_for_another_node_silences_it_for_a_lease_at_most() -> None:
    bench = Bench(slots=0)
    for node in (A, B):
        bench.peer(node)
    job = bench.submit(manifest(frames=4, buckets=4))

    def said(sender: NodeId, stamp: int) -> list[int]:
        claim = ClaimSet(B, Boot(1), stamp, 0.0, (0, 4), 0, 1.0, (Activity(Unit(1, 0, 4), 0.5, 1.0),))
        bench.hear(sender, LedgerDelta(job, (), (claim,)))
        return [one.unit.frame for one in bench.machine.views.activities() if one.node == B]

    said(A, LAST)
    bench.wait(SchedConfig().lease_seconds + 2.0)
    assert said(B, 1) == [1]


def test_a_conviction_without_votes_convicts_nobody(bench: Bench) -> None:
    bench.hear(A, Convictions((Conviction(job_of(bench), ME, ()),)))
    assert not bench.machine.bans.known()
