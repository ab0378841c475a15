"""Who finds nobody goes on with its own jobs; others' wait, for it may well be this node that is away."""

from __future__ import annotations

import pytest

from mesh.model.ids import JobId, NodeId
from mesh.model.policy import JobPolicy
from mesh.node.status.job_context import JobContext
from mesh.sched.config import SchedConfig
from mesh.sched.events import ContinueWithoutOffline, PeerDown, Restore, Start, Woke
from mesh.wire.codec import job_id
from mesh.wire.effects import BlobReady, Render
from mesh.wire.jobs import Edit, EditName, JobOffer, JobWanted
from tests.support.sched_bench import ME, A, B, Bench, on_disk
from tests.support.soak import scaled
from tests.support.waits import wait_message
from tools.sim.farm import manifest

OF = manifest(frames=3, buckets=4)
JOB = job_id(OF)
LONG = 3600.0


def renders(bench: Bench) -> bool:
    return any(isinstance(effect, Render) for effect in bench.effects)


def learn(bench: Bench, submitter: NodeId, *keepers: NodeId) -> None:
    """The job that all of this is about, of which nothing is rendered."""
    if submitter == ME:
        bench.submit(OF)
    else:
        edit = Edit(EditName.KEEPERS, b"", 1, submitter, nodes=keepers)
        bench.hear(submitter, JobOffer(JOB, OF, JobPolicy(), submitter, b"", (edit,)))


def reborn(submitter: NodeId, *keepers: NodeId, others: bool = True) -> Bench:
    """A node that knew the job before it was stopped, and starts where nobody answers."""
    before = Bench(slots=0)
    learn(before, submitter, *keepers)
    bench = Bench(boot=2)
    bench.tell(Restore(on_disk(before.effects)))
    bench.tell(Start(others=others))
    bench.tell(BlobReady(OF.scene_root))
    return bench


def reason(bench: Bench, job: JobId = JOB) -> str:
    view = bench.machine.views.job(job)
    assert view is not None
    return wait_message(JobContext(lambda node: node.hex()[:2], lambda _: None), view)


def test_its_own_jobs_go_on_at_once() -> None:
    bench = reborn(ME)
    bench.wait(3.0)
    assert renders(bench)
    assert not bench.machine.views.leaves_to_others()


@pytest.mark.parametrize("keepers", [(A, ME), (A, B)], ids=["kept here", "kept elsewhere"])
def test_others_jobs_wait_until_people_say_otherwise(keepers: tuple[NodeId, ...]) -> None:
    bench = reborn(A, *keepers)
    bench.wait(scaled(5 * SchedConfig().away_seconds, LONG))
    assert not renders(bench)
    assert bench.machine.views.leaves_to_others()
    assert "mesh retry" in reason(bench)
    bench.tell(ContinueWithoutOffline(JOB))
    bench.wait(3.0)
    assert renders(bench)
    assert not reason(bench)


def test_others_jobs_go_on_as_soon_as_anybody_answers() -> None:
    # Given a job of A's, and nobody there
    bench = reborn(A, A, ME)
    bench.wait(60.0)
    # When B is, though A is not
    bench.peer(B)
    bench.hear(B, JobWanted(JOB))
    bench.wait(3.0)
    # Then it is A that is away, and its work is taken over
    assert renders(bench)


def test_who_never_knew_anybody_has_nobody_to_leave_work_to() -> None:
    bench = reborn(A, A, ME, others=False)
    bench.wait(3.0)
    assert renders(bench)


@pytest.mark.parametrize(
    ("mail", "carried"), [(None, True), (0.5, True), (5.0, False)], ids=["none", "unread before", "new"]
)
def test_a_laptop_that_is_opened_at_home_leaves_the_office_s_work_to_the_office(
    mail: float | None, carried: bool
) -> None:
    """`mail`: so long after waking it hears from A."""
    bench = Bench()
    bench.peer(A)
    learn(bench, A, A, ME)
    bench.tell(BlobReady(OF.scene_root))
    bench.tell(Woke(LONG))
    if mail is not None:
        bench.wait(mail)
        bench.hear(A, JobWanted(JOB))
    bench.tell(PeerDown(A))
    bench.effects.clear()
    bench.wait(60.0)
    assert renders(bench) is not carried
