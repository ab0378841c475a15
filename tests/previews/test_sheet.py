"""What a client sees of a job's frames as entries reach the ledger."""

from dataclasses import replace

import pytest

from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.manifest import Manifest
from mesh.model.policy import FrameOrder
from mesh.model.previews import CELL_BYTES, BucketState, FrameFlag, ImageStatistics, TileState, UnitPhases
from mesh.model.rerenders import Rerender, Rerenders
from mesh.model.traits import Picture
from mesh.model.units import Grid, Unit
from mesh.node.previews.progress import MAX_AREAS, bucket_areas, rendering_frames
from mesh.node.previews.sheet import MAX_CHANGES, Sheet
from mesh.sched.frame_ledger import FrameLedger
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.layout import Layout
from mesh.sched.view_types import ActivityView
from mesh.wire.ledger import Entry, FailureFact, ResultFact, ThumbnailFact

ADA, BOB = NodeId(b"ada"), NodeId(b"bob")
FOUR_BUCKETS = Picture(64, 64, 32, ("R", "G", "B"))


class Job:
    def __init__(self, frames=range(1, 10, 2), picture=FOUR_BUCKETS):
        manifest = Manifest("shot", "ada", 0, Digest(bytes(32)), "a", frames, picture, "e", "b", b"")
        layout = Layout(manifest, FrameOrder.FORWARD)
        self.facts = Facts(layout, 3)
        self.ledger = FrameLedger(self.facts, layout)
        self.sheet = Sheet(self.ledger, manifest.frames, bytes.decode)
        self.cursor = ""

    def render(self, frame, start=0, stop=4, node=ADA, **more):
        digest = Digest(f"{frame} {start} {stop} {node}".encode())
        self.facts.learn(node, Entry(result=ResultFact(Unit(frame, start, stop), digest, 1, 2.0, **more)))

    def measure(self, frame, level, epoch=0):
        statistics = ImageStatistics(bytes([level]) * CELL_BYTES, level, 0)
        self.facts.learn(ADA, Entry(thumbnail=ThumbnailFact(frame, epoch, "", Digest(b""), statistics)))

    def news(self):
        changes = self.sheet.changes(self.cursor)
        self.cursor = changes.cursor
        return {tile.frame: tile for tile in changes.tiles}


def test_a_client_gets_each_change_once():
    job = Job()
    job.render(1)
    job.render(3, 0, 2)
    assert list(job.news()) == [1]
    assert job.news() == {}

    job.render(3, 2, 4, BOB)
    job.facts.learn(ADA, Entry(failure=FailureFact(Unit(5, 0, 4), "no", None, False, 0)))
    tiles = job.news()
    assert (tiles[3].state, tiles[3].nodes, tiles[3].seconds) == (TileState.DONE, ("ada", "bob"), 4.0)
    assert tiles[5].state is TileState.FAILED
    assert job.sheet.latest() == (3, tiles[3].version)

    job.facts.retry(1)
    assert [(tile.frame, tile.state) for tile in job.news().values()] == [(5, TileState.WAITING)]


@pytest.mark.parametrize("cursor", ["", "nonsense", "00000000-1-0"])
def test_a_foreign_cursor_starts_over(cursor):
    job = Job()
    job.render(1)
    changes = job.sheet.changes(cursor)
    assert (changes.reset, len(changes.tiles)) == (True, 1)
    assert not job.sheet.changes(changes.cursor).reset


def test_a_long_job_comes_in_pages():
    job = Job(range(MAX_CHANGES + 1))
    for frame in range(MAX_CHANGES + 1):
        job.render(frame)
    first = job.sheet.changes("")
    second = job.sheet.changes(first.cursor)
    assert [(len(page.tiles), page.more) for page in (first, second)] == [(MAX_CHANGES, True), (1, False)]


def test_a_flag_follows_its_neighbours_and_goes_with_its_result():
    job = Job()
    for frame, level in ((1, 100), (3, 200)):
        job.render(frame)
        job.measure(frame, level)
    before = job.news()[3]

    job.render(5)
    job.measure(5, 100)
    job.measure(4, 0)  # not a frame of the job
    assert (before.flags, job.news()[3].flags) == ((), (FrameFlag.OUTLIER,))

    job.facts.rerender(Rerenders([Rerender(frames="3", epoch=7)]))
    job.measure(3, 200)  # of the replaced result
    assert [(tile.frame, tile.state) for tile in job.news().values()] == [(3, TileState.WAITING)]
    assert job.sheet.flags == {}

    job.render(3, epoch=7)
    assert job.news()[3].version != before.version


def test_overlapping_results_give_the_same_frame_in_any_order():
    pieces = [(0, 3, ADA), (0, 3, BOB), (2, 4, BOB)]
    jobs = Job(), Job()
    for job, order in zip(jobs, (pieces, pieces[::-1]), strict=True):
        for piece in order:
            job.render(1, *piece)
    first, second = (job.ledger.finished(1) for job in jobs)
    assert first == second
    assert [result.unit for result in first.results] == [Unit(1, 0, 3), Unit(1, 3, 4)]


def test_phases_of_whole_frames_and_of_frames_in_pieces():
    job = Job(picture=replace(FOUR_BUCKETS, files=("*.png",), has_last_step=True))
    job.render(1, 0, 5, phases=UnitPhases(3.0, 0.5, 0.25))
    job.render(3, 0, 2)
    job.render(3, 2, 4, BOB)
    job.render(3, 4, 5)
    job.render(5, 0, 5, phases=UnitPhases(0.0, 9.0, 9.0))

    phases = [tile.phases for tile in job.news().values()]

    assert phases == [(3.0, 0.5, 1.25, 0.25), (0.0, 0.0, 4.0, 2.0), (0.0, 2.0, 0.0, 0.0)]
    assert [result.unit for result in job.ledger.finished(3).results] == [Unit(3, 0, 5)]


def test_progress_adds_finished_and_running_buckets():
    job = Job()
    job.render(1)
    job.render(3, 0, 2)
    units = Unit(1, 0, 4), Unit(3, 2, 4), Unit(4, 0, 4)
    running = [ActivityView(JobId(b""), BOB, unit, 4, 0.5) for unit in units]
    (frame,) = rendering_frames(job.ledger, running, bytes.decode)
    assert (frame.frame, frame.fraction, frame.nodes) == (3, 0.75, ("bob",))


def test_the_bucket_map_names_each_buckets_node():
    areas = bucket_areas(Grid(50, 40, 32), [("ada", Unit(1, 0, 2))], [("bob", Unit(1, 1, 3))])
    assert [(one.x, one.y, one.width, one.height, one.node, one.state) for one in areas] == [
        (0, 0, 32, 32, "ada", BucketState.DONE),
        (32, 0, 18, 32, "ada", BucketState.DONE),
        (0, 32, 32, 8, "bob", BucketState.RENDERING),
        (32, 32, 18, 8, "", BucketState.WAITING),
    ]


def test_the_map_of_a_huge_frame_joins_buckets():
    areas = bucket_areas(Grid(MAX_AREAS, 2, 1), [("ada", Unit(1, 0, 10))], [])
    assert [(one.y, one.width, one.node) for one in areas] == [
        (0, 10, "ada"),
        (0, MAX_AREAS - 10, ""),
        (1, MAX_AREAS, ""),
    ]
