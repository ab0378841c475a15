"""What users are told about graphics cards: their names, the wait for kernels, and the time left."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from mesh.engines.blender import progress
from mesh.engines.blender.builds import Found, _offered
from mesh.engines.blender.progress import KernelWait, ProgressEstimator
from mesh.engines.hosting import host as hosting
from mesh.engines.protocol import CompilingKernels, Done, Opened, Progress
from mesh.model.status import Stage
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.node.rendering.installed import announced_cards
from mesh.node.status.time_left import time_left
from mesh.wire.effects import RenderProgress, RenderWorking
from tests.sched.test_too_large import small_node, view_of
from tests.support.engine_lab import hears, sleeping_job
from tools.sim.farm import manifest


@pytest.mark.parametrize(
    ("devices", "expected"),
    [([], ("2 x RTX 4090", "Radeon")), (["cuda:1"], ("RTX 4090",)), (["cpu"], ())],
)
def test_each_offered_card_is_named_once(devices, expected):
    cards = (*[("optix", "RTX 4090")] * 2, *[("cuda", "RTX 4090")] * 2, ("hip", "Radeon"))
    found = [Found("/opt/blender/blender", 0.0, version, cards) for version in ("4.2.1", "4.5.1")]

    assert announced_cards(_offered({"devices": devices}, found)) == expected


@pytest.mark.parametrize(("seconds", "expected"), [(progress.COMPILING_SECONDS / 2, []), (90, [True, False])])
def test_only_a_long_wait_for_kernels_is_reported(seconds, expected):
    reports = []
    wait = KernelWait(reports.append)

    wait.begin(0.0)
    wait.check(seconds)
    wait.check(seconds)

    assert (wait.end(seconds), reports) == (seconds * bool(expected), expected)


def test_compiling_kernels_is_a_stage_and_no_part_of_the_frame_time(tmp_path, monkeypatch):
    news, clock = [], SimpleNamespace(monotonic=lambda: 0.0)
    monkeypatch.setattr(hosting, "time", clock)
    host = hosting.EngineHost(tmp_path, 1, news.extend)
    host.render(1, sleeping_job(), Unit(1, 0, 8), tmp_path)

    hears(host, Opened(), CompilingKernels(is_active=True), Progress(1, 0.1))
    assert host.stage is Stage.KERNELS
    clock.monotonic = lambda: 90.0
    hears(host, CompilingKernels(is_active=False))
    assert host.stage is Stage.READY
    hears(host, Done(1, Unit(1, 0, 8), 100.0, b"pixels"))

    assert (news[-2].kernel_seconds, news[-1].seconds) == (90, 10)


def test_while_a_card_is_silent_after_one_sample_the_previous_frame_gives_the_progress():
    estimator = ProgressEstimator(layers=1)
    estimator.skip(90.0)
    estimator.end(100.0)

    estimator.begin(100.0)
    estimator.hear("Sample 1/400")

    assert estimator.fraction(105.0) == pytest.approx(0.5)


def test_the_time_left_needs_evidence_and_leaves_out_the_kernels():
    bench = small_node()
    job = bench.submit(replace(manifest(frames=3), picture=Picture(64, 64, files=("*.png",))))
    render = bench.render()
    bench.wait(90)
    bench.tell(RenderWorking(job, render.unit, render.attempt, kernel_seconds=90))
    bench.wait(10)

    bench.tell(RenderProgress(job, render.unit, render.attempt, 1 / 400))
    assert time_left(view_of(bench, job)) is None

    bench.tell(RenderProgress(job, render.unit, render.attempt, 0.5))
    assert time_left(view_of(bench, job)) == pytest.approx(50, abs=1)
