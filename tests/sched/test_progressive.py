"""Progressive stills in the scheduler: which sums count, and whole farms in the simulator."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from mesh.model.ids import Boot, Digest, NodeId
from mesh.model.policy import FrameOrder
from mesh.model.progressive import Progressive, StopReason
from mesh.model.status import JobState
from mesh.model.traits import Traits
from mesh.model.units import Unit
from mesh.sched.events import EditJobRegister, RerenderFrames
from mesh.sched.ledger.edits import Edits, rerender_subject
from mesh.sched.ledger.layout import Layout
from mesh.sched.ledger.sessions import continue_words, current_session, limit_words
from mesh.sched.ledger.sums import SumFacts
from mesh.sched.state.sampling import MAX_BACKLOG
from mesh.wire.effects import MergeFailed, RenderEnded, RenderFailed, Shorten
from mesh.wire.jobs import EditName, JobEdits, Participation
from mesh.wire.ledger import ClaimSet, Entry, HolderFact, LedgerDelta, MergedSum, ResultFact
from tests.support.sched_bench import Bench, sent
from tests.support.soak import few, scaled
from tools.sim.farm import manifest
from tools.sim.progressive_scenarios import finished_still, still_farm, submit_still
from tools.sim.scenarios import play
from tools.sim.sums import SimulatedSums

ADA, GRACE = NodeId(b"a" * 32), NodeId(b"g" * 32)
STILL = replace(manifest(frames=1), traits=Traits(samples=32), progressive=Progressive(step=4))


def digest(*edges):
    return Digest(bytes(edges).ljust(32, b"\xff"))


def piece(start, stop):
    return Entry(result=ResultFact(Unit(1, start, stop), digest(start, stop), 100, 1.0))


def merged(*edges):
    fact = ResultFact(Unit(1, *edges[:2]), digest(0, *edges), 100, 0.0, merged=MergedSum(edges, 0.1, 1.0))
    return Entry(result=fact)


def ledger(*entries):
    facts = SumFacts(Layout(STILL, FrameOrder.FORWARD), 3, STILL.picture, STILL.progressive)
    for author, entry in entries:
        facts.learn(author, entry)
        facts.recount()
        facts.check()
    return facts


def test_overlapping_sums_give_the_same_disjoint_picture_in_any_order() -> None:
    entries = [
        *(
            (ADA, one)
            for one in (piece(0, 4), piece(8, 12), merged(0, 4, 8, 12), piece(12, 16), piece(30, 40))
        ),
        *((GRACE, one) for one in (piece(2, 8), piece(12, 20), merged(8, 10), piece(0, 33))),
    ]
    for seed in range(10):
        facts = ledger(*random.Random(seed).sample(entries, len(entries)))
        assert [list(one.samples) for one in facts.chosen] == [[(0, 4), (8, 12)], [(12, 20)]]
        assert list(facts.missing) == [(4, 8), (20, 33)]


def test_a_sum_is_freed_only_for_a_merged_sum_that_can_be_had() -> None:
    facts = ledger((GRACE, piece(0, 4)), (ADA, merged(0, 8)), (GRACE, piece(8, 12)))
    everyone, only_grace = (lambda _node: True), (lambda node: node == GRACE)
    assert facts.is_superseded(digest(0, 4), everyone)
    assert not facts.is_superseded(digest(0, 4), only_grace)
    assert not any(facts.is_superseded(one, everyone) for one in (digest(0, 0, 8), digest(8, 12), digest(99)))


def test_the_inputs_of_a_lost_merged_sum_count_again_unless_they_were_freed() -> None:
    lose = lambda *edges: Entry(holder=HolderFact(digest(*edges), held=False))  # noqa: E731
    entries = (GRACE, piece(0, 4)), (GRACE, piece(4, 8)), (ADA, merged(0, 8)), (GRACE, lose(0, 4))
    assert list(ledger(*entries).samples) == [(0, 8)]
    assert list(ledger(*entries, (ADA, lose(0, 0, 8))).samples) == [(4, 8)]


def test_a_stop_holds_for_one_session_and_only_a_rerender_discounts_the_sums() -> None:
    edits, submitted = Edits(), Progressive(time_limit=60.0)

    def after(name, *words, subject=b""):
        edits.join([edits.draft(ADA, name, subject, words=words)])
        return current_session(edits, 1, submitted)

    assert not after(EditName.LIMIT_REACHED, *limit_words(StopReason.NOISE, 0)).stopped_by, (
        "it has no such limit"
    )
    assert after(EditName.LIMIT_REACHED, *limit_words(StopReason.TIME, 0)).stopped_by is StopReason.TIME
    continued = after(EditName.CONTINUE, *continue_words(5.0, 0.0))
    assert (continued.limits.time_limit, continued.sums_epoch, continued.stopped_by) == (5.0, 0, "")
    assert not after(EditName.LIMIT_REACHED, *limit_words(StopReason.TIME, 0)).stopped_by, "it is outdated"
    assert after(EditName.FINISH).stopped_by is StopReason.USER
    assert after(EditName.CONTINUE, "nan", "much").limits == Progressive()
    again = after(EditName.RERENDER, "1", subject=rerender_subject("1"))
    assert (again.limits, again.sums_epoch, again.stopped_by) == (submitted, again.epoch, "")


@pytest.mark.parametrize("seed", few(range(1, 6)))
@pytest.mark.parametrize(
    ("name", "nodes"), [("calm", scaled(2, 8)), ("storm", scaled(3, 8)), ("limits", scaled(2, 8))]
)
def test_scenario(name: str, nodes: int, seed: int) -> None:
    play(f"progressive-{name}", seed, nodes, check_every=scaled(100, 10))


@pytest.mark.parametrize(("nodes", "sites"), [(3, 3), (8, 1)])
def test_only_one_keeper_adopts_the_samples_of_a_continued_still(nodes: int, sites: int) -> None:
    play("progressive-limits", seed=2, nodes=nodes, check_every=500, sites=sites)


def test_a_damaged_sum_fails_the_still_by_name_and_a_rerender_without_its_node_succeeds() -> None:
    made = still_farm(1, 2, check_every=100)
    made.world.lies = lambda host, _unit: host == 1
    job = submit_still(made, 16)
    made.simulation.run(4.0)
    view = made.scheduler(0).views.job(job)
    assert view.state is JobState.FAILED
    assert view.failures[0].reason == "the samples of n1 cannot be merged: they are damaged"
    for event in (
        EditJobRegister(job, EditName.EXCLUDED, made.node(1), Participation.EXCLUDED.value),
        RerenderFrames(job, "1"),
    ):
        made.simulation.deliver(made.hosts[0], event)
    assert finished_still(made, job).shares == ((made.node(0), 16),)


def test_nodes_stop_rendering_while_their_sums_cannot_be_merged(monkeypatch: pytest.MonkeyPatch) -> None:
    made = still_farm(1, 1, check_every=100)
    monkeypatch.setattr(
        SimulatedSums, "merge", lambda _self, effect, _disk: MergeFailed(effect.job, effect.attempt)
    )
    made.world.bucket_seconds = lambda *_: 2.0
    job = submit_still(made, 64)
    made.simulation.run(50.0)
    assert (len(made.world.started), made.world.rendering) == (MAX_BACKLOG + 1, []), (
        "one starts while the last is stored"
    )
    monkeypatch.undo()
    made.simulation.deliver(made.hosts[0], EditJobRegister(job, EditName.FINISH))
    assert finished_still(made, job).samples == made.world.rendered - 1


def test_every_unit_knows_when_the_time_limit_will_be_reached(monkeypatch: pytest.MonkeyPatch) -> None:
    made, deadlines = still_farm(1, 1, check_every=100), []
    begin = type(made.world)._begin

    def record(world, simulation, host, rendering):
        if rendering.effect.seconds:  # the clock starts during the first unit
            deadlines.append(simulation.now + rendering.effect.time_left)
        begin(world, simulation, host, rendering)

    monkeypatch.setattr(type(made.world), "_begin", record)
    submitted = made.simulation.now
    assert finished_still(made, submit_still(made, 4096, time_limit=4.0)).stopped_by is StopReason.TIME
    assert len(deadlines) > 1
    assert deadlines == pytest.approx([submitted + 4.0] * len(deadlines), abs=0.5)


@pytest.mark.parametrize(("start", "is_continued", "stop"), [(3, False, 3), (4, False, 5), (3, True, 4)])
def test_a_stop_does_not_wait_for_a_sample_that_repeats_the_beginning_of_its_step(start, is_continued, stop):
    bench = Bench()
    job = bench.submit(STILL)
    first = bench.render()
    bench.tell(RenderEnded(job, Unit(1, 0, start), first.attempt, 100, 1.0))
    bench.finish(first, stop=start)
    if is_continued:
        bench.tell(EditJobRegister(job, EditName.CONTINUE, words=continue_words(1.0, 0.0)))
    (order,) = (one for one in bench.tell(EditJobRegister(job, EditName.FINISH)) if isinstance(one, Shorten))
    assert (order.unit.start, order.stop) == (start, stop)
    bench.tell(RenderFailed(job, order.unit, order.attempt, "it was stopped before its first sample"))
    view = bench.machine.views.job(job)
    assert (view.failures, view.activities) == ((), ())


@pytest.mark.parametrize("name", [EditName.FINISH, EditName.LIMIT_REACHED])
def test_a_stop_is_sent_to_every_rendering_node_of_a_large_farm(name):
    bench, nodes = Bench(), [NodeId(bytes([number]) * 32) for number in range(1, 25)]
    for node in nodes:
        bench.peer(node)
    job = bench.submit(STILL)
    for at, node in enumerate(nodes, 4):
        bench.hear(node, LedgerDelta(job, (), (ClaimSet(node, Boot(1), 1, 0.0, (at, at + 1), 0, 1.0),)))
    effects = bench.tell(EditJobRegister(job, name))
    assert all(sent(effects, JobEdits, to=node) for node in nodes)
