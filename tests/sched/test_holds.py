"""A node on hold starts nothing, and a job that only such nodes could render says so."""

import pytest

from mesh.node.status.job_context import JobContext
from mesh.sched.events import SetCapacity
from mesh.wire.effects import Render, StopRender
from tests.support.sched_bench import Bench
from tests.support.waits import wait_message
from tools.sim.farm import ENGINE, manifest


def effects_of(effects, kind):
    return [effect for effect in effects if isinstance(effect, kind)]


@pytest.mark.parametrize("interrupt", [False, True])
def test_a_hold_stops_the_current_frame_only_if_it_interrupts(interrupt):
    bench = Bench()
    job = bench.submit(manifest(frames=3, buckets=1))
    render = bench.render()
    stops = effects_of(bench.tell(SetCapacity(1, (ENGINE,), held=True, interrupt=interrupt)), StopRender)
    assert [stop.attempt for stop in stops] == [render.attempt] * interrupt
    assert not effects_of(bench.finish(render), Render)
    reasons = JobContext(
        lambda _node: "desk", bench.machine.views.job, hold=lambda _node, _whose: "busy until Mon 19:00"
    )
    assert wait_message(reasons, bench.machine.views.job(job)).startswith(
        "desk is busy until Mon 19:00; the job continues"
    )
    assert effects_of(bench.tell(SetCapacity(1, (ENGINE,))), Render)
