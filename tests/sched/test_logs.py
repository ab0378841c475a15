"""What is in a job's ledger is what its authors wrote: nobody adds, changes or leaves out anything in another's name."""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.ids import Boot, JobId, NodeId
from mesh.model.policy import JobPolicy
from mesh.model.units import Unit
from mesh.sched.events import Restore, RetryJob, Start, SubmitJob
from mesh.sched.ledger.logs import MAX_RUN_BYTES, Logs, digests_of, last_digest
from mesh.sched.notifications import EntryRefused, FrameGivenUp, LogContradicted
from mesh.sched.rights import AllowAll, Rights
from mesh.wire.codec import encode_record, job_id
from mesh.wire.ledger import (
    MAX_ENTRY,
    Entry,
    FailureFact,
    LedgerDelta,
    LedgerVector,
    LogHead,
    LogRun,
)
from tests.support.sched_bench import Bench, on_disk, sent, told
from tests.support.soak import few
from tools.sim.farm import manifest
from tools.sim.members import SimMember
from tools.sim.scenarios import play

FIRST, SECOND = Boot(1), Boot(2)

# --- logs -------------------------------------------------------------------------------------------


def _join(ledger: Logs, run: LogRun) -> LogRun | None:
    news = ledger.new_part(run)
    if news is not None and news.entries:
        ledger.extend(news, digests_of(news))
    return news


@given(
    st.lists(st.tuples(st.sampled_from([b"a", b"b"]), st.integers(1, 2), st.integers(1, 40)), max_size=12),
    st.randoms(use_true_random=False),
)
def test_two_ledgers_that_exchange_vectors_become_equal(
    told: list[tuple[bytes, int, int]], rng: random.Random
) -> None:
    # Given two who heard parts of what was written, in order, each time as much as was new
    whole, ledgers = Logs(), (Logs(), Logs())
    for letter, boot, many in told:
        name = (NodeId(letter * 32), Boot(boot))
        first = whole.height(name) + 1
        for number in range(many):
            whole.append(name, b"%d" % number)
        whole.sign(lambda _name, height, digest: b"%d %b" % (height, digest))
        for run in whole.runs_from(name, first):
            _join(rng.choice(ledgers), run)  # gaps are refused
    # when each tells the other what that lacks
    for source, target in (ledgers, ledgers[::-1]):
        for run in source.missing(target.heights(), b"", b"\xff" * 33):
            assert run.proof == b"%d %b" % (run.first - 1 + len(run.entries), last_digest(digests_of(run)))
            assert _join(target, run) == run
    # then both have the same
    one, other = ledgers
    assert one.heights() == other.heights()
    assert (one.count, one.checksum) == (other.count, other.checksum)


def test_a_run_with_a_gap_is_refused_and_an_overlapping_one_is_trimmed() -> None:
    name = (NodeId(b"a" * 32), FIRST)
    author, ledger = Logs(), Logs()
    for number in range(5):
        author.append(name, b"%d" % number)
    author.sign(lambda *_: b"signed")
    (whole,) = author.runs_from(name, 1)
    (end,) = author.runs_from(name, 3)
    assert ledger.new_part(end) is None
    _join(ledger, replace(whole, entries=whole.entries[:2]))
    assert _join(ledger, whole) == end
    assert _join(ledger, whole) == LogRun(*name, 6, (), last_digest(digests_of(whole)), b"signed")


def test_a_long_log_is_told_in_runs_that_can_travel_whoever_passes_it_on() -> None:
    name = (NodeId(b"a" * 32), FIRST)
    author, ledger = Logs(), Logs()
    for _ in range(2000):
        author.append(name, bytes(MAX_ENTRY // 4))
    signatures = iter(range(100))
    author.sign(lambda *_: b"%d" % next(signatures))
    for run in author.runs_from(name, 1):
        _join(ledger, run)
    runs = list(ledger.runs_from(name, 1000))
    assert sum(len(run.entries) for run in runs) == 1001
    assert max(sum(map(len, run.entries)) for run in runs) <= MAX_RUN_BYTES


# --- what a scheduler believes ----------------------------------------------------------------------

ADA, BOB, EVE, JUDGE = (SimMember(index) for index in range(1, 5))
OF = manifest(frames=6, buckets=4)


def _with_keys(member: SimMember) -> Rights:
    return member.rights


def _without(member: SimMember) -> Rights:
    return AllowAll(member.node_id)


@pytest.fixture(params=[_with_keys, _without], ids=["keys", "as simulated"])
def rights(request: pytest.FixtureRequest) -> Callable[[SimMember], Rights]:
    chosen: Callable[[SimMember], Rights] = request.param
    return chosen


def keeper(rights: Callable[[SimMember], Rights]) -> tuple[Bench, JobId]:
    """A node that keeps the ledger of its own job."""
    bench = Bench(slots=0, rights=rights(JUDGE), me=JUDGE.node_id)
    for member in (ADA, BOB, EVE):
        bench.peer(member.node_id)
    job, policy = job_id(OF), JobPolicy()
    bench.tell(SubmitJob(job, OF, JUDGE.node_id, rights(JUDGE).sign_job(job, policy), policy))
    return bench, job


def fails(frame: int) -> bytes:
    """The author could not render it, nor could anybody."""
    return encode_record(
        Entry(failure=FailureFact(Unit(frame, 0, 4), "no such file", None, retryable=False, epoch=0))
    )


def signed(
    rights: Callable[[SimMember], Rights], author: SimMember, job: JobId, *entries: bytes, boot: Boot = FIRST
) -> LogRun:
    run = LogRun(author.node_id, boot, 1, entries)
    head = LogHead(job, boot, len(entries), last_digest(digests_of(run)))
    return replace(run, proof=rights(author).sign_log(head))


def frames_failed(bench: Bench, job: JobId) -> int:
    view = bench.machine.views.job(job)
    assert view is not None
    return view.frames_failed


FORGERIES: dict[str, Callable[[LogRun], LogRun]] = {
    "an entry is another": lambda run: replace(run, entries=(*run.entries[:2], fails(6))),
    "one more": lambda run: replace(run, entries=(*run.entries, fails(6))),
    "cut short": lambda run: replace(run, entries=run.entries[:2]),
    "in another order": lambda run: replace(run, entries=run.entries[::-1]),
    "without its beginning": lambda run: replace(run, entries=run.entries[1:]),
    "of another life": lambda run: replace(run, boot=SECOND),
    "in another's name": lambda run: replace(run, author=BOB.node_id),
    "not signed": lambda run: replace(run, proof=b"nobody"),
}


@pytest.mark.parametrize("forgery", FORGERIES.values(), ids=FORGERIES)
def test_nothing_enters_in_anothers_name_and_who_forged_it_is_named(
    rights: Callable[[SimMember], Rights], forgery: Callable[[LogRun], LogRun]
) -> None:
    # Given what Ada wrote of a job
    bench, job = keeper(rights)
    honest = signed(rights, ADA, job, fails(1), fails(2), fails(3))
    # when Eve makes something else of it, and says that with words of her own
    forged, own = forgery(honest), signed(rights, EVE, job, fails(5))
    effects = bench.hear(EVE.node_id, LedgerDelta(job, (forged, own), ()))
    # then nothing of it counts, and people hear once who it was
    assert frames_failed(bench, job) == 0
    assert told(effects, EntryRefused) == [EntryRefused(job, forged.author, EVE.node_id)]
    assert not told(bench.hear(EVE.node_id, LedgerDelta(job, (forged,), ())), EntryRefused)
    # and Ada's own words do when they come, whoever brings them
    effects = bench.hear(BOB.node_id, LedgerDelta(job, (honest,), ()))
    assert len(told(effects, FrameGivenUp)) == frames_failed(bench, job) == 3
    assert not told(effects, EntryRefused)


def test_frames_that_one_member_had_given_up_are_tried_again_when_people_say_so(
    rights: Callable[[SimMember], Rights],
) -> None:
    bench, job = keeper(rights)
    lies = LedgerDelta(job, (signed(rights, EVE, job, fails(1), fails(2)),), ())
    bench.hear(EVE.node_id, lies)
    assert frames_failed(bench, job) == 2
    bench.tell(RetryJob(job))
    bench.hear(EVE.node_id, lies)
    assert frames_failed(bench, job) == 0


def test_what_was_written_of_another_job_says_nothing_of_this_one(
    rights: Callable[[SimMember], Rights],
) -> None:
    bench, job = keeper(rights)
    other = signed(rights, ADA, JobId(b"o" * 32), fails(1))
    effects = bench.hear(EVE.node_id, LedgerDelta(job, (other,), ()))
    assert told(effects, EntryRefused) == [EntryRefused(job, ADA.node_id, EVE.node_id)]
    assert frames_failed(bench, job) == 0


def test_an_older_state_of_a_log_takes_nothing_back(rights: Callable[[SimMember], Rights]) -> None:
    bench, job = keeper(rights)
    older, newer = (signed(rights, ADA, job, *map(fails, range(1, many))) for many in (3, 5))
    for run in (newer, older, newer):
        effects = bench.hear(EVE.node_id, LedgerDelta(job, (run,), ()))
        assert not told(effects, EntryRefused)
        assert frames_failed(bench, job) == 4


def test_who_tells_others_something_else_is_named_and_not_who_passes_it_on(
    rights: Callable[[SimMember], Rights],
) -> None:
    # Given that Eve has signed two accounts of what she did, and told Bob the other
    bench, job = keeper(rights)
    one, other = signed(rights, EVE, job, fails(1)), signed(rights, EVE, job, fails(2), fails(3))
    bench.hear(EVE.node_id, LedgerDelta(job, (one,), ()))
    # when Bob passes that on, with something of his own
    own = signed(rights, BOB, job, fails(4))
    effects = bench.hear(BOB.node_id, LedgerDelta(job, (other, own), ()))
    # then it is Eve who is named, and listened to no more in this job; Bob is
    assert told(effects, LogContradicted) == [LogContradicted(job, EVE.node_id)]
    assert not told(effects, EntryRefused)
    bench.hear(EVE.node_id, LedgerDelta(job, (signed(rights, EVE, job, fails(1), fails(5)),), ()))
    assert frames_failed(bench, job) == 2


def test_a_keeper_passes_on_what_others_then_believe_also_in_its_next_life(
    rights: Callable[[SimMember], Rights],
) -> None:
    # Given a keeper that has heard a log in three parts, and was started anew
    first, job = keeper(rights)
    whole = signed(rights, ADA, job, *map(fails, range(1, 7)))
    for many in (1, 3, 6):
        first.hear(ADA.node_id, LedgerDelta(job, (signed(rights, ADA, job, *whole.entries[:many]),), ()))
    second = Bench(slots=0, boot=2, rights=rights(JUDGE), me=JUDGE.node_id)
    second.tell(Restore(on_disk(first.effects)))
    second.tell(Start())
    # when somebody asks it for what he lacks
    other, _ = keeper(rights)
    everything = LedgerVector(job, (), b"", b"\xff" * 33, answer=False, watch=False)
    for delta in sent(second.hear(BOB.node_id, everything), LedgerDelta, to=BOB.node_id):
        assert not told(other.hear(JUDGE.node_id, delta), EntryRefused)
    # then he has it, and believes it
    assert frames_failed(other, job) == 6


def test_a_node_is_given_back_what_it_wrote_in_an_earlier_life_and_has_lost() -> None:
    bench, job = keeper(_without)
    bench.hear(ADA.node_id, LedgerDelta(job, (signed(_without, ADA, job, fails(1)),), ()))
    bench.peer(ADA.node_id, boot=2)
    everything = LedgerVector(job, (), b"", b"\xff" * 33, answer=False, watch=False)
    deltas = sent(bench.hear(ADA.node_id, everything), LedgerDelta, to=ADA.node_id)
    assert (ADA.node_id, FIRST) in {(run.author, run.boot) for delta in deltas for run in delta.runs}


def test_who_is_no_member_writes_nothing_and_nobody_is_blamed_for_passing_it_on() -> None:
    """Who passes it on may know of an admin that is not known here yet."""
    bench, job = keeper(_with_keys)
    run = signed(_with_keys, ADA, job, fails(1))
    stranger = replace(run, proof=run.proof[:96] + bytes(73))
    assert not told(bench.hear(BOB.node_id, LedgerDelta(job, (stranger,), ())), EntryRefused)
    assert frames_failed(bench, job) == 0
    bench.hear(BOB.node_id, LedgerDelta(job, (run,), ()))
    assert frames_failed(bench, job) == 1


def test_an_entry_that_makes_no_sense_says_nothing_and_the_next_one_counts(
    rights: Callable[[SimMember], Rights],
) -> None:
    bench, job = keeper(rights)
    bench.hear(ADA.node_id, LedgerDelta(job, (signed(rights, ADA, job, b"\xff what", fails(1)),), ()))
    assert frames_failed(bench, job) == 1


def test_a_run_too_long_to_be_passed_on_is_taken_from_nobody(rights: Callable[[SimMember], Rights]) -> None:
    bench, job = keeper(rights)
    long = signed(rights, ADA, job, *[bytes(MAX_ENTRY)] * 50)
    assert told(bench.hear(ADA.node_id, LedgerDelta(job, (long,), ())), EntryRefused)


def test_a_node_signs_once_for_all_that_it_tells_at_one_time() -> None:
    signatures: list[LogHead] = []

    class Counting(AllowAll):
        def sign_log(self, head: LogHead) -> bytes:
            signatures.append(head)
            return super().sign_log(head)

    bench = Bench(rights=Counting(JUDGE.node_id), me=JUDGE.node_id)
    job = bench.submit(manifest(frames=9, buckets=1))
    # Given a node that is alone: nobody needs its word
    for frame in range(1, 7):
        bench.finish(bench.render(), b"%d" % frame)
    bench.wait(1.0)
    assert not signatures
    # when somebody comes, it signs for everything at once
    bench.peer(ADA.node_id)
    bench.hear(ADA.node_id, LedgerVector(job, (), b"", b"\xff" * 33, answer=False, watch=False))
    assert len(signatures) == 1


@pytest.mark.parametrize("seed", few([1, 2, 3]))
def test_a_forger_among_them_keeps_nobody_from_the_job(seed: int) -> None:
    """It passes on what it hears, and whatever can be made of that, before those can who wrote it."""
    assert play("mesh-forger", seed, check_every=20)["refused"] > 0
