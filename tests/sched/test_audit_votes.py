"""Whose pixels are believed: what votes on results come to, what follows in the ledger, and what is always looked at."""

from __future__ import annotations

import random
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.ids import Digest, NodeId
from mesh.model.policy import FrameOrder
from mesh.model.units import Unit, cover
from mesh.sched.ledger.audit_votes import AuditVotes, audit_chance
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.layout import Layout
from mesh.sched.trust.rivals import Rivals, may_replace
from mesh.wire.ledger import Entry
from tests.support.audit_bench import OTHER, PIXELS, C, result, vote
from tests.support.sched_bench import A, B
from tools.sim.farm import manifest

D = NodeId(b"d" * 32)


@pytest.mark.parametrize(
    ("votes", "counts", "disputed"),
    [
        ([(B, True)], True, False),
        ([(B, False)], True, True),
        ([(B, False), (C, True)], True, True),
        ([(B, False), (C, False)], False, False),
        ([(B, False), (C, True), (D, True)], True, False),
        ([(B, False), (C, False), (D, True)], False, False),
        ([(B, False), (B, False)], True, True),
        ([(A, False), (A, False), (B, False)], True, True),
    ],
)
def test_a_result_is_false_where_two_and_most_find_it_so(
    votes: list[tuple[NodeId, bool]], counts: bool, disputed: bool
) -> None:
    verdicts = AuditVotes()
    for auditor, equal in votes:
        verdicts.learn(auditor, vote(equal))
    assert verdicts.counts(A, PIXELS) is counts
    assert bool(verdicts.disputes()) is disputed
    assert verdicts.banned == (frozenset() if counts else {A})


@given(
    st.lists(
        st.tuples(st.sampled_from([A, B, C, D]), st.sampled_from([A, B]), st.booleans()),
        max_size=12,
        unique_by=lambda one: one[:2],
    ),
    st.randoms(use_true_random=False),
)
def test_the_same_votes_give_the_same_verdict_in_any_order(
    votes: list[tuple[NodeId, NodeId, bool]], rng: random.Random
) -> None:
    shuffled = votes[:]
    rng.shuffle(shuffled)
    one, other = AuditVotes(), AuditVotes()
    for order, verdicts in ((votes, one), (shuffled, other)):
        for auditor, renderer, equal in order:
            verdicts.learn(auditor, vote(equal, renderer))
    assert one.banned == other.banned
    assert one.counts(A, PIXELS) == other.counts(A, PIXELS)


def test_audits_spend_their_budget_and_look_longer_at_the_unknown() -> None:
    # 1 bucket of 10 at 2 %: a fifth of all results, twice that for a newcomer, half for an old hand
    assert 4 * audit_chance(0.02, 10, 1, confirmed=0, auditors=4) == pytest.approx(0.4)
    assert 4 * audit_chance(0.02, 10, 1, confirmed=10, auditors=4) == pytest.approx(0.2)
    assert 4 * audit_chance(0.02, 10, 1, confirmed=1000, auditors=4) == pytest.approx(0.1)
    assert audit_chance(0.02, 1000, 1, confirmed=0, auditors=1) == 1.0
    assert audit_chance(0.02, 10, 1, confirmed=0, auditors=0) == 0.0


# --- the ledger -----------------------------------------------------------------------------------------


def facts_of(frames: int = 2) -> Facts:
    return Facts(Layout(manifest(frames=frames, buckets=4), FrameOrder.FORWARD), attempts=3)


def test_nothing_that_a_convicted_node_rendered_counts_whenever_it_is_learned() -> None:
    facts = facts_of()
    facts.learn(A, result(1, PIXELS))
    facts.learn(B, result(2, OTHER))
    assert facts.complete
    facts.learn(B, Entry(audit=vote(False)))
    assert facts.complete
    assert facts.learn(C, Entry(audit=vote(False))).recounted
    facts.check()
    assert (facts.missing.size, facts.frames_done) == (4, 1)
    facts.learn(A, result(1, Digest(b"r" * 32)))
    assert not facts.complete, "a later result of the convicted counts"
    facts.learn(B, result(1, Digest(b"s" * 32)))
    assert facts.complete
    assert facts.frames_done == 2


def test_who_is_let_in_again_keeps_all_but_what_was_found_false() -> None:
    facts = facts_of()
    facts.learn(A, result(1, PIXELS))
    facts.learn(A, result(2, OTHER))
    for auditor in (B, C):
        facts.learn(auditor, Entry(audit=vote(False)))
    assert facts.missing.size == 8
    facts.pardon(frozenset({A}))
    assert list(facts.missing) == [(0, 4)]


# --- what may take the place of another result ----------------------------------------------------------


RUNS = st.tuples(st.integers(0, 7), st.integers(1, 8)).filter(lambda run: run[0] < run[1])


@given(st.sets(st.integers(1, 7)), st.lists(RUNS, max_size=4), RUNS, st.integers(0, 12))
def test_collectors_take_nothing_in_place_of_another_that_does_not_count_as_its_rival(
    cuts: set[int], twice: list[tuple[int, int]], late: tuple[int, int], place: int
) -> None:
    edges = [0, *sorted(cuts), 8]
    runs = [*pairwise(edges), *twice]
    place = min(place, len(runs))
    chosen = cover([*runs[:place], late, *runs[place:]], 8)
    assert chosen is not None
    if place in chosen:
        assert any(may_replace(Unit(1, *late), Unit(1, *run)) for run in runs)


def test_of_a_frame_published_again_without_end_a_few_are_looked_at_and_none_is_safe() -> None:
    layout = Layout(manifest(frames=2, buckets=4), FrameOrder.FORWARD)
    facts, rivals, rng = facts_of(), Rivals(), random.Random(1)
    looked: list[int] = []
    for number in range(3000):
        facts.learn(A, result(1, Digest(number.to_bytes(32))))
        looked += [index for index in rivals.results_to_audit(facts, layout, number, rng) if index == number]
    assert looked[:64] == list(range(1, 65))
    assert len(looked) < 600
    assert looked[-1] > 2000
