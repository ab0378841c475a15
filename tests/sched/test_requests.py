"""Idle nodes: who finds no work leaves a request where it is heard of, and is given some or told who has."""

from __future__ import annotations

import pytest

from mesh.model.ids import Boot, Digest, JobId, NodeId
from mesh.model.units import Unit
from mesh.sched.events import PeerVanished, SetCapacity
from mesh.sched.stealing.rules import worth_asking
from mesh.wire.effects import Effect, Send
from mesh.wire.ledger import Activity, ClaimSet, Entry, Hint, LedgerDelta, ResultFact
from mesh.wire.stealing import (
    GrantTaken,
    StealGrant,
    StealRefused,
    StealRequest,
    Want,
    WorkHint,
    WorkReturned,
)
from tests.support.sched_bench import Bench, log_run, name, request, sent
from tools.sim.farm import ENGINE, manifest

A, B, C, D = (NodeId(bytes([letter]) * 32) for letter in b"abcd")
FACTOR = 20.0
NEAR, FAR = 0.003, 0.04

# --- whom to ask ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("spare", "theirs", "mine", "cost", "worth"),
    [
        (0, 0.0, 0.0, NEAR, False),  # nothing
        (1, 0.0, 0.0, NEAR, True),  # nobody knows how long a bucket takes: ask
        (1, 1.0, 1.0, NEAR, True),  # a second a bucket: any will do
        (9, 64.0, 64.0, NEAR, False),  # half of it is too little by the time that the request is there
        (10, 64.0, 64.0, NEAR, True),
        (10, 64.0, 64.0, FAR, False),  # not for a steal across sites
        (152, 64.0, 64.0, FAR, True),
        (3, 16.0, 64.0, NEAR, True),  # of a slow node's work a fast one gets the greater part
        (10, 64.0, 16.0, NEAR, False),  # and the reverse
        (28, 64.0, 16.0, NEAR, True),
        (10, 0.0, 64.0, NEAR, True),  # a victim that nothing is known of is taken to be like oneself
        (9, 0.0, 64.0, NEAR, False),
    ],
)
def test_only_who_would_give_something_is_asked(
    spare: int, theirs: float, mine: float, cost: float, worth: bool
) -> None:
    assert worth_asking(spare, theirs, mine, cost * FACTOR) is worth


# --- the idle node ----------------------------------------------------------------------------------


def refused() -> tuple[Bench, JobId]:
    """A worker whose keeper, A, has nothing to give."""
    bench = Bench()
    bench.peer(A)
    bench.peer(B)
    job = bench.offered(manifest(frames=4, buckets=4), by=A)
    (asked,) = sent(bench.effects, StealRequest, to=A)
    bench.hear(A, StealRefused(asked.request, Boot(1), ()))
    return bench, job


def left(effects: list[Effect], to: NodeId | None = None) -> list[StealRequest]:
    """Requests that wait there."""
    return [one for one in sent(effects, StealRequest, to) if one.wait]


def test_who_finds_no_work_waits_with_its_keeper_and_asks_nobody_else() -> None:
    bench, _ = refused()
    assert len(left(bench.effects, to=A)) == 1
    assert not sent(bench.wait(5.0), StealRequest)


def test_it_says_so_again_after_a_long_time_in_case_that_it_was_lost() -> None:
    bench, _ = refused()
    assert 1 <= len(left(bench.wait(25.0), to=A)) <= 4


def test_it_asks_whom_a_keeper_names_and_waits_again_where_that_is_in_vain() -> None:
    bench, job = refused()
    (asked,) = sent(name(bench, A, job, B), StealRequest, to=B)
    assert (asked.wait, asked.idle) == (False, True)
    effects = bench.hear(B, StealRefused(asked.request, Boot(1), ()))
    assert [one.wait for one in sent(effects, StealRequest)] == [True]
    assert left(effects, to=A)


@pytest.mark.parametrize(("boot", "request_"), [(9, 0), (1, 1000)], ids=["another life", "another request"])
def test_a_word_that_was_not_waited_for_counts_for_nothing(boot: int, request_: int) -> None:
    bench, job = refused()
    number = request_ or left(bench.effects)[-1].request
    assert not sent(bench.hear(A, WorkHint(number, Boot(boot), Hint(job, B, 8), False)), StealRequest)


def test_where_its_keeper_vanishes_it_waits_with_others() -> None:
    bench, _ = refused()
    bench.tell(PeerVanished(A))
    effects = bench.wait(60.0)
    assert left(effects, to=B)
    assert len(sent(effects, StealRequest)) < 60  # ever more rarely


@pytest.mark.parametrize(
    ("rendered", "age", "speed", "leaves_word"),
    [
        (0.5, 4.0, 0.25, True),  # for four more seconds
        (0.995, 7.96, 0.25, False),  # done before anything of it could come here
        (0.5, 4.0, 0.0, True),  # nobody knows how fast
        (0.995, 97.0, 0.25, True),  # standing still
        (None, 0.0, 100.0, True),  # not begun: however short it is, A may not be the one to render it
    ],
)
def test_who_follows_the_ledger_leaves_word_only_while_somebody_will_be_at_work_for_long(
    rendered: float | None, age: float, speed: float, leaves_word: bool
) -> None:
    """Given a job's last frame, of two buckets, claimed by A, and nothing left to do here."""
    bench = Bench(slots=0)
    job = bench.submit(manifest(frames=1, buckets=2))
    bench.peer(A)
    (grant,) = sent(bench.hear(A, request(job)), StealGrant)
    bench.hear(A, GrantTaken(job, grant.request))
    at_it = () if rendered is None else (Activity(Unit(1, 0, 2), rendered, age),)
    spare = 0 if at_it else 2
    bench.hear(A, LedgerDelta(job, (), (ClaimSet(A, Boot(1), 1, 0.0, (0, 2), spare, speed, at_it),)))
    bench.effects.clear()
    bench.tell(SetCapacity(1, (ENGINE,)))
    assert bool(left(bench.effects)) is leaves_word


# --- the keeper -------------------------------------------------------------------------------------


def keeper() -> tuple[Bench, JobId, tuple[int, ...]]:
    """A keeper that renders nothing and has granted all of a job, half of it to A, and the rest to B, which is at it."""
    bench = Bench(slots=0)
    job = bench.submit(manifest(frames=8, buckets=4))
    for node in (A, B, C, D):
        bench.peer(node)
    (grant,) = sent(bench.hear(A, StealRequest(1, Boot(1), (Want(job, 4.0),), False, True)), StealGrant)
    bench.hear(A, GrantTaken(job, 1))
    number = 1
    while sent(bench.hear(B, request(job, number)), StealGrant):
        bench.hear(B, GrantTaken(job, number))
        number += 1
    rest = ClaimSet(B, Boot(1), 1, 0.0, (0, grant.spans[0]), 0, 4.0)
    bench.hear(B, LedgerDelta(job, (), (rest,)))
    bench.effects.clear()
    return bench, job, grant.spans


def idle(bench: Bench, job: JobId, node: NodeId, number: int = 1) -> list[Effect]:
    return bench.hear(node, StealRequest(number, Boot(1), (Want(job, 4.0),), wait=True, idle=True))


def has(bench: Bench, job: JobId, spans: tuple[int, ...], spare: int, stamp: int = 1) -> list[Effect]:
    claim = ClaimSet(A, Boot(1), stamp, 0.0, spans, spare, 4.0)
    return bench.hear(A, LedgerDelta(job, (), (claim,)))


def named(effects: list[Effect], to: NodeId | None = None) -> list[NodeId]:
    return [told.hint.node for told in sent(effects, WorkHint, to) if not told.late]


def test_a_keeper_tells_who_waits_of_somebody_who_comes_to_have_work() -> None:
    bench, job, spans = keeper()
    assert not named(idle(bench, job, C))
    has(bench, job, spans, 12)
    bench.wait(0.1)
    assert named(bench.effects) == [A]


def test_one_node_at_a_time_is_sent_to_the_same_victim() -> None:
    bench, job, spans = keeper()
    for node in (C, D):
        idle(bench, job, node)
    has(bench, job, spans, 12)
    bench.wait(0.09)
    assert len(named(bench.effects)) == 1


def test_who_waits_again_is_told_again_and_others_before_it() -> None:
    bench, job, spans = keeper()
    for node in (C, D):
        idle(bench, job, node)
    has(bench, job, spans, 12)
    assert named(bench.effects, to=C) == [A]
    idle(bench, job, C, 2)
    bench.wait(0.9)
    told = [
        effect.to
        for effect in bench.effects
        if isinstance(effect, Send) and isinstance(effect.message, WorkHint)
    ]
    assert told == [C, D, C]


def test_who_is_at_work_again_is_told_nothing() -> None:
    bench, job, spans = keeper()
    idle(bench, job, C)
    bench.wait(0.1)
    at_it = (Activity(Unit(5, 0, 4), 0.0, 0.0),)
    bench.hear(C, LedgerDelta(job, (), (ClaimSet(C, Boot(1), 2, 0.0, (), 0, 4.0, at_it),)))
    assert not named(has(bench, job, spans, 12) + bench.wait(1.0))


def test_a_keeper_gives_away_what_it_comes_to_have_itself() -> None:
    bench, job, spans = keeper()
    idle(bench, job, C, 7)
    (grant,) = sent(bench.hear(A, WorkReturned(job, spans)), StealGrant, to=C)
    assert grant.request == 7


def test_where_nobody_has_work_a_keeper_says_nothing() -> None:
    bench, job, spans = keeper()
    idle(bench, job, C)
    has(bench, job, spans, 0)
    assert not named(bench.wait(2.0))


@pytest.mark.parametrize("at_it", [False, True], ids=["at another job", "at it"])
def test_who_is_at_another_job_has_all_of_its_work_still(at_it: bool) -> None:
    """Given units that take as long as expected; when A says what it has, and nothing more for long; then it
    is taken to have done that where it was at it, and only there."""
    bench, job, spans = keeper()
    results = tuple(
        Entry(result=ResultFact(Unit(frame, 0, 4), Digest(bytes([frame] * 32)), 9, 1.0, ()))
        for frame in (1, 2)
    )
    bench.hear(B, LedgerDelta(job, (log_run(B, Boot(1), 1, results),), ()))
    activities = (Activity(Unit(5, 0, 4), 0.0, 0.0),) if at_it else ()
    bench.hear(A, LedgerDelta(job, (), (ClaimSet(A, Boot(1), 1, 0.0, spans, 12, 4.0, activities),)))
    bench.wait(6.0)
    bench.effects.clear()
    idle(bench, job, C)
    bench.wait(0.1)
    assert (A in named(bench.effects)) is not at_it
