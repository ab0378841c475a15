"""One scheduler, and whole farms, that look at the results of others: which, when, and what becomes of a liar."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice

import pytest

from mesh.engines.rounding import TOLERANCE
from mesh.model.ids import Boot, Digest, JobId
from mesh.model.status import JobState
from mesh.model.tolerance import EXACT
from mesh.model.units import Unit
from mesh.sched.config import SchedConfig
from mesh.sched.events import EditJobRegister, Removed, SetCapacity
from mesh.sched.notifications import AuditDiffers, NodeConvicted, SelfConvicted
from mesh.sched.state.peers import rendezvous
from mesh.wire.effects import (
    BlobFailed,
    BlobReady,
    Compare,
    Compared,
    Fetch,
    RenderDone,
    RenderWorking,
    StopRender,
)
from mesh.wire.gossip import EngineBuild
from mesh.wire.jobs import EditName, Participation
from mesh.wire.ledger import AuditFact, Entry, ResultFact
from mesh.wire.stealing import StealGrant, StealRequest, Want
from mesh.wire.trust import Conviction, Convictions, Finding
from tests.support.audit_bench import OTHER, PIECE, PIXELS, Auditor, C, renders, result, vote
from tests.support.sched_bench import ME, A, B, Bench, sent, told
from tests.support.soak import few, scaled
from tools.sim.audit_scenarios import ENGINE, INEXACT_ENGINE
from tools.sim.farm import farm, manifest
from tools.sim.scenarios import play

JOB = JobId(b"j" * 32)


@pytest.fixture
def auditor() -> Auditor:
    return Auditor().give_away()


def assigned_here(*other_auditors):
    """Return the digests of results that this node must check, rather than one of the others."""
    digests = (Digest(bytes([number]) * 32) for number in range(256))
    return (pixels for pixels in digests if rendezvous(pixels, [ME, *other_auditors], 1) == [ME])


def test_a_piece_of_another_s_result_is_rendered_again_compared_and_told(auditor: Auditor) -> None:
    (render,) = renders(auditor.says(A, result(1, PIXELS)))
    assert (render.unit.frame, render.unit.size) == (1, 1)

    again = Digest(b"z" * 32)
    effects = auditor.tell(RenderDone(auditor.job, render.unit, render.attempt, again, 10, 0.1))
    assert [effect.root for effect in effects if isinstance(effect, Fetch)] == [PIXELS]
    (compare,) = (e for e in auditor.tell(BlobReady(PIXELS)) if isinstance(e, Compare))
    assert compare == Compare(auditor.job, A, PIXELS, Unit(1, 0, 4), again, render.unit, compare.max_bytes)

    auditor.tell(Compared(auditor.job, A, PIXELS, render.unit, equal=True))
    view = auditor.machine.views.job(auditor.job)
    assert view is not None
    assert view.checked == 1


def test_an_audit_is_not_work_that_anybody_owns(auditor: Auditor) -> None:
    auditor.says(A, result(1, PIXELS))
    view = auditor.machine.views.job(auditor.job)
    assert view is not None
    assert not any(activity.node == ME for activity in view.activities)


def stopped(bench: Auditor) -> list[int]:
    return [effect.attempt for effect in bench.effects if isinstance(effect, StopRender)]


def test_an_audit_that_hangs_is_given_up_and_one_whose_scene_is_being_opened_is_not(auditor: Auditor) -> None:
    (render,) = renders(auditor.says(A, result(1, PIXELS)))
    patience = SchedConfig().progress_seconds
    for _ in range(3):
        auditor.wait(0.9 * patience)
        auditor.tell(RenderWorking(auditor.job, render.unit, render.attempt))
    assert render.attempt not in stopped(auditor)
    auditor.wait(1.1 * patience)
    assert stopped(auditor).count(render.attempt) == 1


def test_pixels_that_cannot_be_had_are_not_held_against_anybody(auditor: Auditor) -> None:
    (render,) = renders(auditor.says(A, result(1, PIXELS)))
    auditor.tell(RenderDone(auditor.job, render.unit, render.attempt, OTHER, 10, 0.1))
    effects = auditor.tell(BlobFailed(PIXELS, "nobody has it"))
    assert not [effect for effect in effects if isinstance(effect, Compare)]


def test_nobody_keeps_others_from_looking_by_saying_that_all_was_looked_at(auditor: Auditor) -> None:
    auditor.says(B, Entry(audit=AuditFact(C, OTHER, Unit(1, 0, 2**62), equal=True)))
    assert renders(auditor.says(A, result(1, PIXELS)))


def test_engines_that_declare_no_tolerance_are_not_audited() -> None:
    build = EngineBuild("sleep", "1")
    bench = Auditor(manifest(frames=2, buckets=4, engine=build), build).give_away(build)
    assert not renders(bench.says(A, result(1, PIXELS)))


def test_pixels_of_an_inexact_engine_are_compared_within_its_tolerance() -> None:
    bench = Auditor(manifest(frames=2, buckets=4, engine=INEXACT_ENGINE), INEXACT_ENGINE)
    (render,) = renders(bench.give_away(INEXACT_ENGINE).says(A, result(1, PIXELS)))
    bench.tell(RenderDone(bench.job, render.unit, render.attempt, OTHER, 10, 0.1))
    (compare,) = (e for e in bench.tell(BlobReady(PIXELS)) if isinstance(e, Compare))
    assert compare.tolerance == TOLERANCE != EXACT


def test_who_is_accused_by_one_is_looked_at_by_others_in_the_same_place(auditor: Auditor) -> None:
    # given that this node does not look at the result by itself
    auditor.machine._core.rng.random = lambda: 1.0  # type: ignore[method-assign]
    assert not renders(auditor.says(A, result(1, PIXELS)))
    # when another finds a difference
    effects = auditor.says(C, Entry(audit=vote(False)))
    # then people hear of it, and this node renders the very bucket
    assert told(effects, AuditDiffers) == [AuditDiffers(auditor.job, A, C, PIECE)]  # type: ignore[arg-type]
    (render,) = renders(effects)
    assert render.unit == PIECE


def test_a_dispute_replaces_a_routine_check_that_is_still_waiting(auditor: Auditor) -> None:
    # given routine checks of three results, of which the first is running
    auditor.machine._core.config = replace(auditor.machine._core.config, audit_share=1.0)
    first, second, third = islice(assigned_here(B, C), 3)
    units = {first: Unit(1, 0, 1), second: Unit(1, 1, 2), third: Unit(1, 2, 4)}
    facts = [Entry(result=ResultFact(unit, pixels, 100, 1.0)) for pixels, unit in units.items()]
    effects = [effect for fact in facts for effect in auditor.says(A, fact)]
    # when another node finds a difference in the third
    auditor.says(C, Entry(audit=vote(False, pixels=third)))
    # then the disputed bucket is next, and no result is checked twice
    (running,) = renders(effects)
    effects = auditor.tell(RenderDone(auditor.job, running.unit, running.attempt, OTHER, 10, 0.1))
    assert [render.unit for render in renders(effects)] == [PIECE]
    assert looked_at(auditor, effects) == [third, second]


def test_a_convicted_node_loses_its_work_and_gets_no_more_until_it_is_let_in(auditor: Auditor) -> None:
    auditor.machine._core.rng.random = lambda: 1.0  # type: ignore[method-assign]
    auditor.says(A, result(1, PIXELS))
    auditor.says(B, result(2, OTHER))
    assert state(auditor) is JobState.DONE
    auditor.says(C, Entry(audit=vote(False)))
    # when this node agrees
    effects = auditor.tell(Compared(auditor.job, A, PIXELS, PIECE, equal=False))
    # then people are told, the node too, and the frame is missing again and rendered here
    assert told(effects, NodeConvicted) == [NodeConvicted(auditor.job, A, PIECE, (C, ME))]
    (told_a,) = sent(effects, Convictions, A)
    assert [finding.auditor for finding in told_a.convictions[0].findings] == [C, ME]
    assert state(auditor) is not JobState.DONE
    assert auditor.machine.views.incorrect_results(auditor.job) == (PIXELS,)
    assert [one.pixels for one in auditor.machine.views.results(auditor.job, 0)[1]] == [OTHER]
    # and A gets nothing, until somebody says so
    auditor.tell(SetCapacity(0, ()))
    auditor.wait(5.0)
    request = StealRequest(9, Boot(1), (Want(auditor.job, 0.0),), wait=False, idle=True)
    assert not sent(auditor.hear(A, request), StealGrant)
    auditor.tell(EditJobRegister(auditor.job, EditName.EXCLUDED, A, Participation.INCLUDED.value))
    assert sent(auditor.hear(A, request), StealGrant)


def test_what_a_liar_rendered_for_other_jobs_is_looked_at_again_all_of_it(auditor: Auditor) -> None:
    # given another job that is done, of which nobody has looked at any result
    auditor.machine._core.rng.random = lambda: 1.0  # type: ignore[method-assign]
    first = auditor.job
    other = replace(manifest(frames=9, buckets=4, engine=ENGINE), name="other")
    auditor.tell(SetCapacity(0, ()))
    auditor.job, auditor.lengths = auditor.submit(other), {}
    second = auditor.job
    for frame in range(1, 9):
        auditor.says(A, result(frame, Digest(bytes([frame]) * 32)))
    auditor.says(B, result(9, OTHER))
    assert state(auditor) is JobState.DONE
    # when A is convicted in the first one, and this node may render
    auditor.job, auditor.lengths = first, {}
    auditor.says(A, result(1, PIXELS))
    for witness in (B, C):
        auditor.says(witness, Entry(audit=vote(False)))
    seen = []
    effects = auditor.tell(SetCapacity(1, (ENGINE,)))
    while checks := [one for one in renders(effects) if one.job == second]:
        (check,) = checks
        seen.append(check.unit.frame)
        effects = auditor.tell(RenderDone(check.job, check.unit, check.attempt, OTHER, 10, 0.1))
    # then it renders a piece of each of A's results again that falls to it, and nothing of B's
    keepers = [ME, B, C]
    mine = [n for n in range(1, 9) if rendezvous(bytes([n]) * 32, keepers, 1) == [ME]]
    assert mine
    assert sorted(seen) == mine


def looked_at(bench: Auditor, effects: list[object]) -> list[Digest]:
    """Whose pixels this node holds against its own, until it has nothing more to look at."""
    found: list[Digest] = []
    while checks := renders(effects):
        (check,) = checks
        again = Digest(b"z" * 32)
        effects = list(bench.tell(RenderDone(check.job, check.unit, check.attempt, again, 10, 0.1)))
        found += [effect.root for effect in effects if isinstance(effect, Fetch)]
    return found


def test_what_is_published_of_a_finished_frame_is_looked_at_though_the_budget_is_spent(
    auditor: Auditor,
) -> None:
    # given a job that is done, and a budget that the first result has used up
    assert looked_at(auditor, auditor.says(A, result(1, PIXELS))) == [PIXELS]
    assert not renders(auditor.says(B, result(2, OTHER)))
    assert state(auditor) is JobState.DONE
    # when A publishes other pixels of the frame that B has finished, which it falls to this node to look at
    late = next(assigned_here(B, C))
    # then it does
    assert late in looked_at(auditor, auditor.says(A, result(2, late)))


def test_what_a_removed_node_rendered_is_looked_at_and_it_is_accused_of_nothing(auditor: Auditor) -> None:
    looked_at(auditor, auditor.says(A, result(1, PIXELS)))
    unseen = next(assigned_here(A, C))
    assert not renders(auditor.says(B, result(2, unseen)))

    assert looked_at(auditor, list(auditor.tell(Removed(frozenset({B}))))) == [unseen]

    view = auditor.machine.views.job(auditor.job)
    assert view is not None and not view.distrusted


def test_the_same_pixels_twice_are_nothing_to_look_at(auditor: Auditor) -> None:
    looked_at(auditor, auditor.says(A, result(1, PIXELS)))
    auditor.says(B, result(2, OTHER))
    assert not renders(auditor.says(A, result(2, OTHER)))


def state(bench: Auditor) -> JobState:
    view = bench.machine.views.job(bench.job)
    assert view is not None
    return view.state


def test_a_node_that_is_convicted_tells_its_owner() -> None:
    bench = Bench()
    bench.peer(A)
    findings = tuple(Finding(node, vote(False, ME)) for node in (A, B))
    effects = bench.hear(A, Convictions((Conviction(JOB, A, findings),)))
    assert told(effects, SelfConvicted) == [SelfConvicted(JOB, PIECE, (A, B))]


# --- whole farms ----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "name",
    [
        "audit-liar",
        "audit-fickle",
        "audit-honest",
        "audit-inexact-honest",
        "audit-inexact-lazy",
        "audit-false-witness",
        "audit-outcast",
        "audit-usurper",
    ],
)
def test_audit_story(name: str) -> None:
    play(name, 1, check_every=scaled(100, 20))


def test_two_nodes_alone_cannot_tell_who_lies() -> None:
    with pytest.raises(AssertionError, match="the liar was not caught"):
        play("audit-liar", 1, nodes=2, check_every=20)


@pytest.mark.parametrize("seed", few(range(200), 10))
def test_at_a_hundred_percent_even_a_single_incorrect_result_is_found(seed: int) -> None:
    made = farm(seed, 4, config=SchedConfig(audit_share=1.0), engines=lambda _: (ENGINE,), check_every=20)
    made.start_all()
    made.simulation.run(1.0)
    made.world.lies = lambda host, _unit: host == 3
    of = manifest(frames=1, buckets=1, engine=ENGINE)
    job = made.submit(3, of)

    made.simulation.run(20.0)

    assert made.scheduler(0).views.job(job).distrusted == (made.node(3),)
    made.check_results(job, of)
