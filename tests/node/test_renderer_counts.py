"""A node adds renderers for a job that leaves cores idle, as far as its memory and its owner allow."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.engines.contract import Build
from mesh.engines.hosting.hosts import ALONE, EngineHosts, Sharing
from mesh.model.traits import Traits
from mesh.node.rendering import renderer_counts
from mesh.node.rendering.renderer_counts import Reading, RendererCounts
from tests.support.engine_lab import sleeping_job

JOB, CORES, GB = b"job", 8, 10**9
SHOT = replace(sleeping_job(), engine="blender", build="4.5.1", frames=range(1, 1000), traits=Traits())


@pytest.fixture(autouse=True)
def _cores(monkeypatch):
    monkeypatch.setattr(renderer_counts.resources, "cores", lambda: CORES)


class Machine:
    """Each renderer uses `cores` and `holds` bytes of 32 GB, and ends a frame every second."""

    def __init__(
        self, folder, cores=2.0, holds=GB, most=CORES, others=0, threads=CORES, fixed=0, left=900, **job
    ):
        self.cores, self.holds, self.most, self.others, self.left = cores, holds, most, others, left
        self.taken, self.count, self.reading, self.changes = 0, 1, Reading(0, 0, 0), []
        self.job = replace(SHOT, **job)
        builds = {("blender", "4.5.1"): Build("4.5.1", offers=("cuda",))}
        self.counts = RendererCounts(EngineHosts(folder, threads, print, builds=builds), self)
        self.counts.fixed = fixed
        self.counts.sharing(JOB, self.job)
        self.counts.frame_ended(JOB, load_seconds=3.0)

    def now(self):
        return self.reading.at

    def processor(self):
        return self.reading

    def held(self):
        return [self.holds] * self.count

    def memory(self):
        return 32 * GB, 32 * GB - sum(self.held()) - self.taken

    def run(self, seconds=60, *, is_lent=False):
        for _ in range(seconds):
            used, old = min(self.count * self.cores, self.most, CORES - self.others), self.reading
            self.reading = Reading(old.at + 1, old.worked + used, old.idle + CORES - self.others - used)
            for _ in range(self.count):
                self.counts.frame_ended(JOB, 0.0)
            for change in self.counts.tick({JOB}, lambda _job: self.left, is_lent=is_lent):
                self.count = change.count
                self.changes.append(change)
        return self.counts.sharing(JOB, self.job)


@pytest.mark.parametrize(
    ("machine", "sharing"),
    [
        ({}, Sharing(4)),
        ({"cores": 6}, Sharing(2)),
        ({"cores": 7.6}, ALONE),
        ({"cores": 6.5, "others": 1}, Sharing(2)),
        ({"others": 6}, ALONE),
        ({"holds": 7 * GB}, Sharing(2)),
        ({"holds": 9 * GB}, ALONE),
        ({"left": 5}, ALONE),
        ({"threads": 4}, Sharing(2, 2)),
        ({"threads": 1, "cores": 0.3}, ALONE),
        ({"needs": ("cuda",)}, ALONE),
        ({"engine": "command"}, ALONE),
        ({"traits": Traits(reuses=True)}, ALONE),
        ({"fixed": 1}, ALONE),
        ({"fixed": 3, "cores": 8}, Sharing(3, 3)),
        ({"fixed": 3, "threads": 2}, Sharing(2, 2)),
        ({"fixed": 3, "engine": "command"}, Sharing(3, 3)),
        ({"fixed": 3, "needs": ("cuda",)}, Sharing(2, 2)),
        ({"fixed": 3, "frames": (1,)}, ALONE),
        ({"fixed": 3, "traits": Traits(in_order=True)}, ALONE),
    ],
)
def test_the_number_of_renderers(tmp_path, machine, sharing):
    made = Machine(tmp_path, **machine)
    assert (made.run(), made.count) == (sharing, sharing.renderers)


def test_a_load_at_the_start_of_a_job_delays_the_others_by_one_measurement(tmp_path):
    machine = Machine(tmp_path, others=6)
    assert machine.run(3) == ALONE
    machine.others = 0
    assert machine.run(2).renderers == 4


def test_renderers_that_use_no_more_cores_are_not_tried_again(tmp_path):
    machine = Machine(tmp_path, most=2.0)
    machine.run()
    assert [change.count for change in machine.changes] == [4, 1]


@pytest.mark.parametrize(("threads", "restarts"), [(CORES, False), (4, True)])
def test_the_first_renderer_restarts_only_to_keep_the_thread_limit(tmp_path, threads, restarts):
    machine = Machine(tmp_path, threads=threads)
    machine.run()
    assert [change.restart for change in machine.changes] == [restarts]


@pytest.mark.parametrize("fixed", [0, 4])
@pytest.mark.parametrize(("what", "size"), [("taken", 26 * GB), ("holds", 6.5 * GB)])
def test_memory_pressure_leaves_one_renderer_for_the_rest_of_the_job(tmp_path, fixed, what, size):
    machine = Machine(tmp_path, fixed=fixed)
    assert machine.run().renderers == 4
    setattr(machine, what, size)
    assert machine.run(1) == ALONE
    machine.taken, machine.holds = 0, GB
    assert machine.run() == ALONE


def test_only_failures_beside_other_frames_are_excused(tmp_path):
    machine = Machine(tmp_path)
    begun = machine.run()
    assert [machine.counts.failed(JOB, begun).count for _ in range(2)] == [1, 1]
    assert machine.counts.failed(JOB, machine.run()) is None


def test_a_live_view_waits_for_one_frame_only(tmp_path):
    machine = Machine(tmp_path)
    assert [machine.run(is_lent=is_lent).renderers for is_lent in (False, True, False)] == [4, 1, 4]


def test_a_job_that_has_ended_starts_again_with_one_renderer(tmp_path):
    machine = Machine(tmp_path)
    machine.run()
    assert machine.counts.forget(lambda _job: False) == []
    assert [change.count for change in machine.counts.forget(lambda _job: True)] == [1]
    assert machine.counts.sharing(JOB, machine.job) == ALONE
