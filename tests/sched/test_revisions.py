"""Rendering frames again, deleting jobs, and replacing them. `tools/sim/revision_scenarios.py` plays these on whole farms."""

from __future__ import annotations

import random
from itertools import permutations

import pytest

from mesh.model.extensible import features_of
from mesh.model.ids import Boot, Digest
from mesh.model.policy import FrameOrder, JobPolicy
from mesh.model.rerenders import Rerender, Rerenders
from mesh.model.status import JobState
from mesh.model.units import Unit
from mesh.sched.config import SchedConfig
from mesh.sched.events import DeleteJob, EditJobRegister, PeerInfo, PeerUp, RerenderFrames
from mesh.sched.ledger.edits import is_valid_edit, rerender_subject
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.layout import Layout
from mesh.sched.notifications import JobEdited
from mesh.sched.trust.rivals import Rivals
from mesh.wire.effects import Render, StopRender, Unpin
from mesh.wire.jobs import Edit, EditName, JobBrief, JobEdits, JobOffer, JobsKnown
from mesh.wire.ledger import Entry, FailureFact, JobSummary, ResultFact
from tests.support.sched_bench import ME, A, B, Bench, sent, told
from tools.sim.farm import ENGINE, farm, manifest
from tools.sim.input_scenarios import Chain

LAYOUT = Layout(manifest(frames=3, buckets=1), FrameOrder.FORWARD)


def result(frame, pixels, epoch=0):
    return Entry(result=ResultFact(Unit(frame, 0, 1), Digest(pixels * 32), 100, 1.0, epoch=epoch))


def request(frames, counter, author=A):
    return Edit(EditName.RERENDER, rerender_subject(frames), counter, author, words=(frames,))


def test_requests_and_results_add_up_alike_in_any_order():
    steps = (result(1, b"a"), result(2, b"b"), result(2, b"c", 5), Rerender("1-2", 5), Rerender("1", 9))
    for order in permutations(steps):
        facts, known = Facts(LAYOUT, 3), []
        for step in order:
            if isinstance(step, Rerender):
                known.append(step)
                facts.rerender(Rerenders(known))
            else:
                facts.learn(A, step)
        facts.check()
        assert (list(facts.done), facts.frames_done) == ([(1, 2)], 1)
        assert [fact.pixels[:1] for at, (_, fact) in enumerate(facts.results) if facts.counts(at)] == [b"c"]


def test_a_rerender_forgives_the_failures_of_its_own_frames_only():
    facts = Facts(LAYOUT, 3)
    for frame in (1, 2):
        facts.learn(A, Entry(failure=FailureFact(Unit(frame, 0, 1), "broken", None, False, 0)))
    facts.rerender(Rerenders([Rerender("1", 5)]))
    assert list(facts.failed) == [(1, 2)]
    facts.learn(A, Entry(failure=FailureFact(Unit(1, 0, 1), "broken again", None, False, 5)))
    assert list(facts.failed) == [(0, 2)]


def test_a_replacement_is_not_audited_as_a_rival_but_a_second_one_is():
    facts, rivals = Facts(LAYOUT, 3), Rivals()

    def rivals_of(author, entry):
        facts.learn(author, entry)
        return set(rivals.results_to_audit(facts, LAYOUT, len(facts.results) - 1, random.Random(1)))

    assert not rivals_of(A, result(1, b"a"))
    facts.rerender(Rerenders([Rerender("1", 5)]))
    assert not rivals_of(B, result(1, b"b", 5))
    assert rivals_of(A, result(1, b"c", 5)) == {1, 2}


def test_a_request_must_be_in_the_register_of_its_frames():
    assert is_valid_edit(request("5-7", 1))
    assert not is_valid_edit(Edit(EditName.RERENDER, rerender_subject("1"), 1, A, words=("5-7",)))
    assert not is_valid_edit(Edit(EditName.RERENDER, rerender_subject(""), 1, A))


def test_a_running_frame_starts_again_and_its_result_counts():
    bench = Bench()
    job = bench.submit(manifest(frames=1, buckets=1))
    effects = bench.tell(RerenderFrames(job, "1"))
    assert [type(one) for one in effects if isinstance(one, Render | StopRender)] == [StopRender, Render]
    bench.finish(bench.render())
    (asked,) = bench.machine.views.rerenders(job)
    assert [one.epoch for one in bench.machine.views.results(job, 0)[1]] == [asked.epoch]


def test_a_keeper_that_has_not_heard_of_a_rerender_cannot_end_the_job():
    bench = Bench()
    bench.peer(A)
    job = bench.offered(manifest(frames=4, buckets=1), by=A)
    bench.hear(A, JobEdits(job, (request("2", 5),)))
    bench.hear(A, JobSummary(job, 4, 0, True, ()))
    assert bench.machine.views.job(job).state != "done"
    bench.hear(A, JobSummary(job, 4, 0, True, (), rerenders=5))
    assert bench.machine.views.job(job).state == "done"


def test_a_deleted_job_frees_its_data_and_is_a_cancel_for_0_1_0():
    bench = Bench()
    bench.tell(PeerUp(PeerInfo(A, Boot(1), engines=(ENGINE,), features=0)))
    job = bench.submit(manifest())
    effects = bench.tell(DeleteJob(job)) + bench.wait(0.1)
    assert Unpin(job) in effects
    assert [one.edit.name for one in told(effects, JobEdited)] == [EditName.DELETED]
    assert not bench.machine.views.jobs()
    later = bench.hear(A, JobsKnown((JobBrief(job, 0),), answer=False))
    for message, *_ in (sent(effects, JobEdits, to=A), sent(later, JobEdits, to=A)):
        assert EditName.CANCELLED in [edit.name for edit in message.edits]
        assert not features_of(message)


def test_no_later_edit_brings_a_deleted_job_back():
    bench, of = Bench(), manifest()
    bench.peer(A)
    job = bench.submit(of)
    bench.tell(DeleteJob(job))
    bench.wait(0.1)
    later = (Edit(EditName.RETRY, b"", 9000, ME), request("1", 9001, ME))
    (answer,) = sent(bench.hear(A, JobOffer(job, of, JobPolicy(), ME, b"", later)), JobEdits, to=A)
    assert answer.edits[-1].name is EditName.DELETED
    assert not bench.machine.views.jobs()


def test_a_dependent_waits_for_the_successor_of_a_cancelled_job():
    bench = Bench()
    views = bench.machine.views
    old = bench.submit(manifest("old", 1, 1), JobPolicy(paused=True))
    dependent = bench.submit(manifest("dependent", 1, 1), JobPolicy(after=(old,)))
    new = bench.submit(manifest("new", 1, 1))
    bench.tell(EditJobRegister(old, EditName.SUCCESSOR, words=(new.hex(),)))
    bench.tell(EditJobRegister(old, EditName.CANCELLED, number=1))
    assert views.job(dependent).waits.after == (new,)
    assert views.dependents(old) == views.dependents(new) == (dependent,)
    bench.finish(bench.render())
    assert bench.render().job == dependent


def test_jobs_that_name_each_other_as_successors_hang_no_node():
    bench = Bench(slots=0)
    one, other = bench.submit(manifest("one")), bench.submit(manifest("other"))
    dependent = bench.submit(manifest("dependent"), JobPolicy(after=(one,)))
    for job, successor in ((one, other), (other, one)):
        bench.tell(EditJobRegister(job, EditName.SUCCESSOR, words=(successor.hex(),)))
    assert bench.machine.views.after(dependent) == (other,)


def test_a_replaced_job_is_kept_while_a_dependent_waits_for_its_successor():
    bench, paused = Bench(config=SchedConfig(retain_seconds=5.0)), JobPolicy(paused=True)
    old, new = (bench.submit(manifest(name, 1, 1), paused) for name in ("old", "new"))
    dependent = bench.submit(manifest("dependent", 1, 1), JobPolicy(after=(old,)))
    bench.tell(EditJobRegister(old, EditName.SUCCESSOR, words=(new.hex(),)))
    bench.tell(EditJobRegister(old, EditName.CANCELLED, number=1))
    bench.wait(10.0)
    assert bench.machine.views.job(dependent).waits.after == (new,)
    bench.tell(EditJobRegister(dependent, EditName.CANCELLED, number=1))
    bench.wait(70.0)
    assert bench.machine.views.jobs() == (new,)


def test_replaced_results_stay_replaced_when_the_source_that_was_rendered_again_is_gone():
    made = farm(1, 2, check_every=50)
    chain = Chain(made, manifest("frames", 8, 1))
    source, *readers = chain.jobs

    def results(node):
        return [{one.pixels for one in made.scheduler(node).views.results(job, 0)[1]} for job in readers]

    chain.finish()
    made.kill(1)
    made.simulation.deliver(made.hosts[0], RerenderFrames(source, "5"))
    chain.run(0.5)
    chain.finish()
    current = results(0)
    made.simulation.deliver(made.hosts[0], DeleteJob(source))
    chain.run(0.5)
    made.kill(0)
    for node in (0, 1):
        made.boot(node)
    chain.run(10.0)
    assert results(0) == results(1) == current
    assert all(map(made.is_done_anywhere, readers))


@pytest.mark.parametrize("is_cancelled_first", [False, True])
def test_a_result_that_was_never_redone_does_not_count_again_when_its_source_is_gone(is_cancelled_first):
    made = farm(1, 2, check_every=50)
    chain = Chain(made, manifest("frames", 8, 1))
    source, *readers = chain.jobs

    def progress():
        views = (made.scheduler(node).views.job(job) for node in (0, 1) for job in readers)
        return [(view.state, view.frames_done) for view in views]

    chain.finish()
    cancel = [EditJobRegister(readers[0], EditName.CANCELLED, number=1)] * is_cancelled_first
    for event in (RerenderFrames(source, "5"), *cancel, DeleteJob(source)):
        made.simulation.deliver(made.hosts[0], event)
    chain.run(5.0)
    before = progress()
    for step in (made.kill, made.boot):
        for node in (0, 1):
            step(node)
    chain.run(10.0)
    assert progress() == before
    assert {state for state, _ in before} == {JobState.CANCELLED}
