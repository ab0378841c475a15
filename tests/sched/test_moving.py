"""A node that has joined another mesh since it last ran: which of its jobs go along, and what of them."""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from mesh.model.ids import Boot, Digest, JobId
from mesh.model.policy import JobPolicy
from mesh.model.status import JobState
from mesh.model.units import Unit
from mesh.sched.events import EditJobRegister, Restore, RestoredRecord, Start
from mesh.sched.recovery.mesh_change import JobUnverified, Origin
from mesh.sched.rights import AllowAll
from mesh.sched.state.stored import COPYING, READING
from mesh.wire.effects import BlobReady, Effect, Persist, Render, Unpin
from mesh.wire.jobs import Edit, EditName, JobOffer
from mesh.wire.ledger import Entry, LedgerDelta, ResultFact
from mesh.wire.records import OF_MESH, JobRecord
from tests.support.sched_bench import ME, A, Bench, log_run, on_disk, told
from tools.sim.farm import manifest

OF = manifest(frames=3, buckets=4)


@dataclass(frozen=True, slots=True)
class OfMesh(AllowAll):
    """Rights where a job is signed by the name of its mesh."""

    mesh: bytes

    def sign_job(self, _job: JobId, _policy: JobPolicy) -> bytes:
        return self.mesh

    def may_submit(self, _job: JobId, record: JobRecord) -> bool:
        return record.signature == self.mesh

    def is_member(self, proof: bytes) -> bool:
        return proof != b""  # the first mesh has another admin


def home() -> Bench:
    bench = Bench(rights=OfMesh(ME, b""))
    bench.tell(Start())
    return bench


def elsewhere(first: Bench, origin: Origin = Origin.OTHER_MESH) -> Bench:
    """The next run of the same node, in which the signatures of its jobs fail."""
    second = Bench(boot=2, rights=OfMesh(ME, b"studio"))
    second.tell(Restore((RestoredRecord(OF_MESH, (), origin), *on_disk(first.effects))))
    second.tell(Start())
    second.tell(BlobReady(OF.scene_root))
    return second


def rendered_by(bench: Bench, job: JobId, frame: int) -> None:
    """A tells that it has rendered a whole frame."""
    fact = ResultFact(Unit(frame, 0, 4), Digest(b"a" * 32), 100, 1.0)
    bench.hear(A, LedgerDelta(job, (log_run(A, Boot(1), 1, (Entry(result=fact),)),), ()))


def begun(bench: Bench) -> list[int]:
    """The frames that it starts, each of which is finished."""
    frames: list[int] = []
    while len(renders := [one for one in bench.effects if isinstance(one, Render)]) > len(frames):
        frames.append(renders[len(frames)].unit.frame)
        bench.finish(renders[len(frames) - 1], b"%d" % frames[-1])
    return frames


def test_a_job_of_its_own_goes_on_where_it_was() -> None:
    first = home()
    job = first.submit(OF)
    first.finish(first.render(), b"1")
    second = elsewhere(first)
    view = second.machine.views.job(job)
    assert view is not None
    assert (view.frames_done, view.keepers) == (1, (ME,))
    second.wait(3.0)
    assert begun(second) == [2, 3]
    assert second.machine.views.job(job).state is JobState.DONE  # type: ignore[union-attr]  # it is known


def test_it_goes_on_in_every_life_after_that() -> None:
    first = home()
    job = first.submit(OF)
    first.finish(first.render(), b"1")
    second = elsewhere(first)
    third = elsewhere(second)
    third.wait(3.0)
    assert begun(third) == [2, 3]
    assert third.machine.views.results(job, 0)[0] == 3


def test_what_people_said_of_it_still_counts() -> None:
    first = home()
    job = first.submit(OF)
    first.tell(EditJobRegister(job, EditName.PAUSED, number=1))
    second = elsewhere(first)
    second.wait(3.0)
    assert second.machine.views.job(job).state is JobState.PAUSED  # type: ignore[union-attr]  # it is known
    assert not [effect for effect in second.effects if isinstance(effect, Render)]


def test_what_others_rendered_of_it_stays_with_them_and_is_rendered_again() -> None:
    first = home()
    first.peer(A)
    job = first.submit(OF)
    rendered_by(first, job, frame=3)
    second = elsewhere(first)
    second.wait(3.0)
    assert begun(second) == [1, 2, 3]


def test_jobs_of_others_stay_with_their_mesh() -> None:
    first = home()
    first.peer(A)
    keepers = Edit(EditName.KEEPERS, b"", 1, A, nodes=(A, ME))
    job = JobId(b"j" * 32)
    first.hear(A, JobOffer(job, OF, JobPolicy(), A, b"", (keepers,)))
    second = elsewhere(first)
    assert second.machine.views.jobs() == ()
    assert Unpin(job) in second.effects
    assert not [record for record in on_disk(first.effects + second.effects) if record.job == job]


def test_a_job_that_is_over_goes_along_only_where_all_of_it_is_here() -> None:
    alone, together = home(), home()
    job = alone.submit(OF)
    begun(alone)
    together.peer(A)
    together.submit(OF)
    rendered_by(together, job, frame=3)
    for frame in (1, 2):
        together.finish(together.render(), b"%d" % frame)
    together.wait(30.0)
    assert together.machine.views.job(job).state is JobState.DONE  # type: ignore[union-attr]  # it is known
    assert elsewhere(alone).machine.views.job(job).state is JobState.DONE  # type: ignore[union-attr]
    assert elsewhere(together).machine.views.job(job) is None


def test_a_submitter_that_starts_alone_keeps_the_ledger_of_its_job_again() -> None:
    """While it was away the others had appointed somebody else."""
    first = home()
    first.peer(A)
    job = first.submit(OF)
    first.tell(EditJobRegister(job, EditName.KEEPERS, nodes=(A,)))
    second = Bench(boot=2, rights=OfMesh(ME, b""))
    second.tell(Restore(on_disk(first.effects)))
    second.tell(Start())
    second.tell(BlobReady(OF.scene_root))
    second.wait(3.0)
    assert begun(second) == [1, 2, 3]


@pytest.mark.parametrize("origin", [Origin.THIS_MESH, Origin.UNKNOWN])
def test_a_failed_signature_is_reported_and_deletes_nothing(origin: Origin) -> None:
    first = home()
    first.peer(A)
    job = first.offered(OF, by=A)
    second = elsewhere(first, origin)
    second.wait(30.0)
    assert second.machine.views.jobs() == ()
    assert [(news.job, news.name) for news in told(second.effects, JobUnverified)] == [(job, OF.name)]
    assert not [
        effect
        for effect in second.effects
        if isinstance(effect, Persist | Unpin) and effect.job not in (READING, COPYING)
    ]
    # and when the signature verifies again, the job is back
    third = home_again(first.effects + second.effects)
    assert third.machine.views.jobs() == (job,)


def home_again(effects: list[Effect]) -> Bench:
    bench = Bench(boot=3, rights=OfMesh(ME, b""))
    bench.tell(Restore(on_disk(effects)))
    bench.tell(Start())
    return bench


def test_an_own_job_is_signed_again_only_if_the_node_may_have_moved() -> None:
    first = home()
    job = first.submit(OF)
    assert elsewhere(first, Origin.UNKNOWN).machine.views.jobs() == (job,)
    stayed = elsewhere(first, Origin.THIS_MESH)
    assert stayed.machine.views.jobs() == ()
    assert not [
        effect
        for effect in stayed.effects
        if isinstance(effect, Persist | Unpin) and effect.job not in (READING, COPYING)
    ]


def test_records_of_another_release_move_with_their_job() -> None:
    first = home()
    job = first.submit(OF)
    second = elsewhere(first)
    future = Persist(job, ("invented",), "by a later release")
    assert future.record in [one.record for one in on_disk([*first.effects, future, *second.effects])]
