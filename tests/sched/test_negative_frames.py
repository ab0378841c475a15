"""Negative frames never reach a node of release 0.1.0, which cannot read them."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.api.terms import JobChange
from mesh.engines.contract import check_frames
from mesh.engines.registry import engine
from mesh.errors import BadFrameSet
from mesh.model.extensible import features_of
from mesh.model.policy import JobPolicy
from mesh.sched.events import EditJobRegister
from mesh.wire.effects import Render
from mesh.wire.jobs import EditName, JobOffer, JobWanted
from tests.sched.test_releases import OLD, SAME, among
from tests.services.test_terms import JOB, RESOLVER
from tests.support.sched_bench import Bench, sent
from tools.sim.farm import manifest


def with_frames(*frames):
    return replace(manifest(frames=1), frames=frames)


def test_a_job_with_negative_frames_is_offered_only_to_newer_nodes_even_if_it_declares_no_feature():
    bench = among(OLD, SAME, slots=0)
    job = bench.submit(with_frames(-1, 0))
    bench.hear(OLD, JobWanted(job))
    bench.wait(30)

    assert sent(bench.effects, JobOffer, to=SAME)
    assert not sent(bench.effects, JobOffer, to=OLD)
    assert not features_of(with_frames(0, 1))


@pytest.mark.parametrize(("frames", "begun"), [((-2, -1, 0), {-1}), ((0, 1), set())])
def test_a_limit_with_negative_frames_counts_only_for_a_job_that_has_some(frames, begun):
    bench = Bench()
    job = bench.submit(with_frames(*frames), JobPolicy(paused=True))
    bench.tell(EditJobRegister(job, EditName.LIMIT, words=("-1,1",)))
    bench.tell(EditJobRegister(job, EditName.PAUSED))

    assert {effect.unit.frame for effect in bench.effects if isinstance(effect, Render)} == begun


@pytest.mark.parametrize(("own", "limit"), [(range(1, 9), "0-3"), (range(-9, 9), "-3-3")])
def test_a_limit_is_written_so_that_every_node_of_the_job_can_read_it(own, limit):
    (edit,) = RESOLVER.edits(JOB, JobChange(frames="-3-3"), own)

    assert edit.words == (limit,)


def test_an_engine_gets_negative_frames_only_if_it_declares_them():
    check_frames(engine("blender"), (-1_048_574, 1_048_574))
    for name, frame in (("blender", 1_048_575), ("blender", -1_048_575), ("command", -1)):
        with pytest.raises(BadFrameSet, match=f"{name} renders only the frames from"):
            check_frames(engine(name), (0, frame))
