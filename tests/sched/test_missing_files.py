"""A frame that needs a file that was not uploaded waits, and is rendered once the job's tree has been replaced."""

from __future__ import annotations

from mesh.model.ids import Boot, Digest, JobId
from mesh.model.status import JobState
from mesh.model.units import Unit
from mesh.sched.events import PeerInfo, PeerUp, ReplaceScene, ReportWarning, Restore, Start
from mesh.sched.notifications import FrameGivenUp, JobFinished
from mesh.wire.codec import encode_record
from mesh.wire.copies import CopyScene, SceneCopied
from mesh.wire.effects import BlobReady, Fetch, Render, RenderFailed
from mesh.wire.jobs import Edit, EditName, JobEdits
from mesh.wire.ledger import MAX_ENTRY, Entry, FailureFact, LedgerDelta
from tests.support.sched_bench import ME, A, B, Bench, log_run, on_disk, sent, told
from tools.sim.farm import ENGINE, manifest

SHOT = manifest(frames=2, buckets=1)
LARGER = Digest(b"L" * 32)


def miss(bench: Bench, *paths: str) -> None:
    render = bench.render()
    scene = render.manifest.scene_root
    bench.tell(
        RenderFailed(render.job, render.unit, render.attempt, "", None, False, missing=paths, scene=scene)
    )


def waiting() -> tuple[Bench, JobId]:
    """A job whose first frame is done and whose second frame waits."""
    bench = Bench()
    job = bench.submit(SHOT)
    bench.finish(bench.render())
    miss(bench, "/film/track.csv")
    bench.wait(30)
    return bench, job


def test_the_frame_is_neither_done_nor_failed_and_the_job_does_not_end() -> None:
    bench, job = waiting()

    view = bench.machine.views.job(job)

    assert (view.state, view.frames_done, view.frames_failed) == (JobState.RUNNING, 1, 0)
    assert [(one.node, one.frame, one.paths) for one in view.missing] == [(ME, 2, ("/film/track.csv",))]
    assert not bench.machine.views.ended_frames(job)[1]
    assert not told(bench.effects, JobFinished) + told(bench.effects, FrameGivenUp)
    assert sum(isinstance(effect, Render) for effect in bench.effects) == 2


def test_only_the_waiting_frame_is_rendered_again_and_only_with_the_new_tree() -> None:
    bench, job = waiting()

    before = bench.tell(ReplaceScene(job, LARGER, adds_files=True)) + bench.wait(5)
    after = bench.tell(BlobReady(LARGER)) + bench.wait(30)

    assert [one.root for one in before if isinstance(one, Fetch)] == [LARGER]
    assert not [one for one in before if isinstance(one, Render)]
    (render,) = (one for one in after if isinstance(one, Render))
    assert (render.job, render.unit.frame, render.manifest.scene_root) == (job, 2, LARGER)
    bench.finish(render, b"q")
    assert bench.machine.views.job(job).state is JobState.DONE


def test_a_restarted_node_continues_with_the_new_tree() -> None:
    bench, job = waiting()
    bench.tell(ReplaceScene(job, LARGER, adds_files=True))

    again = Bench(boot=2)
    again.tell(Restore(on_disk(bench.effects)))
    effects = again.tell(Start())

    assert [one.root for one in effects if isinstance(one, Fetch)] == [LARGER]


def test_a_report_about_an_earlier_tree_is_marked() -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=1, buckets=1))
    bench.tell(ReplaceScene(job, LARGER, adds_files=True))

    miss(bench, "/film/track.csv")

    assert [one.is_current for one in bench.machine.views.missing(job)] == [False]


def test_nodes_of_the_last_release_are_excluded_only_if_files_are_added() -> None:
    bench, job = waiting()
    bench.tell(PeerUp(PeerInfo(A, Boot(1), engines=(ENGINE,), features=0)))
    bench.peer(B)

    bench.tell(ReplaceScene(job, Digest(b"M" * 32), adds_files=False))
    assert bench.machine.views.job(job).excluded == ()
    effects = bench.tell(ReplaceScene(job, LARGER, adds_files=True))

    assert bench.machine.views.job(job).excluded == (A,)
    first = {edit.name for edit in sent(effects, JobEdits, to=A)[-1].edits}
    assert EditName.EXCLUDED in first
    assert EditName.SCENE not in first


def test_the_new_tree_is_copied_to_another_node() -> None:
    bench = Bench(slots=0)
    bench.peer(A)
    job = bench.submit(SHOT)
    bench.hear(A, SceneCopied(job, copied=True))

    effects = bench.tell(ReplaceScene(job, LARGER, adds_files=True))

    assert sent(effects, CopyScene, to=A)
    assert not bench.machine.views.job(job).durable_on


def test_a_node_is_not_blocked_for_reporting_missing_files() -> None:
    bench = Bench()
    bench.peer(A)
    job = bench.submit(manifest(frames=40, buckets=1))
    facts = (FailureFact(Unit(frame, 0, 1), "", None, False, 0, missing=("/a",)) for frame in range(2, 40))

    bench.hear(A, LedgerDelta(job, (log_run(A, Boot(1), 1, (Entry(failure=one) for one in facts)),), ()))

    view = bench.machine.views.job(job)
    assert (len(view.missing), view.blocked) == (38, ())


def test_many_long_paths_fit_into_an_entry() -> None:
    bench = Bench()
    job = bench.submit(SHOT)

    miss(bench, *(f"/{number}/{'x' * 990}" for number in range(500)))

    (report,) = bench.machine.views.missing(job)
    fact = FailureFact(Unit(1, 0, 1), "r" * 1000, LARGER, False, 2**62, missing=report.paths, scene=LARGER)
    assert report.paths[0].startswith("/0/")
    assert len(encode_record(Entry(failure=fact))) <= MAX_ENTRY


def test_a_tree_that_is_no_digest_is_ignored() -> None:
    bench = Bench()
    bench.peer(A)
    job = bench.offered(SHOT, by=A)

    bench.hear(A, JobEdits(job, (Edit(EditName.SCENE, b"", 2, A, words=("zz",)),)))

    assert bench.machine.views.job(job).manifest == SHOT


def test_a_warning_is_recorded_once_and_without_control_characters() -> None:
    bench = Bench()
    job = bench.submit(SHOT)

    for _ in range(2):
        bench.tell(ReportWarning(job, "a script\x1b failed"))

    assert bench.machine.views.job(job).warnings == (("a script  failed", ME),)
