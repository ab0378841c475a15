"""A bake job and the job that renders behind it, as the rest of the node sees them."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
import trio

from mesh.api.bodies.core import SubmitRequest
from mesh.api.bodies.jobs import RerenderRequest, ResubmitRequest
from mesh.api.terms import JobTerms
from mesh.engines.bakes import BAKE_PICTURE, BakeJob
from mesh.engines.blender import Blender
from mesh.engines.blender.settings import Options
from mesh.engines.display_protocol import has_images
from mesh.jobs.kinds.bake.submitting import bake_request
from mesh.model.inputs import Inputs
from mesh.model.policy import JobPolicy
from mesh.model.status import JobState
from mesh.model.traits import Picture, Traits
from mesh.sched.events import ActOnJob
from mesh.services.jobs.bakes import BakeLinker
from mesh.services.jobs.operations import BakeIsGone, BakeIsReused, NodeJobOperations
from mesh.wire.jobs import EditName
from tools.sim.farm import job_id, manifest

BAKE = replace(manifest("bake"), picture=BAKE_PICTURE, traits=Traits(in_order=True, chained=True))
INPUTS = Inputs(job_id(BAKE), BAKE.frames, BAKE_PICTURE, window=0, dedicated=True)
SHOT = replace(manifest("shot"), picture=Picture(64, 64, files=("*.png",)), inputs=INPUTS)


def test_frames_behind_a_bake_have_previews_and_its_caches_do_not():
    assert has_images(SHOT)
    assert not has_images(BAKE)


def test_a_ticket_finds_the_render_job_and_not_its_bake():
    request = SubmitRequest("shot", "", (), "", (1,), SHOT.picture, "", "", b"", terms=JobTerms(ticket="a/b"))

    assert bake_request(request, Blender(), BakeJob(Options(), (1,))).terms.ticket == ""


@pytest.mark.parametrize(("root", "reused"), [(BAKE.scene_root, job_id(BAKE)), (b"with more files", None)])
def test_a_bake_is_not_reused_once_its_files_were_replaced(root, reused):
    node = Mock()
    views = node.core.scheduler.views
    views.jobs.return_value, views.manifest.return_value = [job_id(BAKE)], BAKE
    views.cancelled.return_value = False
    views.job.return_value = Mock(
        manifest=Mock(scene_root=root), submitter=node.me, policy=JobPolicy(), state=JobState.DONE
    )

    assert BakeLinker(node).existing(BAKE, JobPolicy()) == reused


def test_frames_are_not_discarded_for_a_rerender_whose_bake_is_gone():
    node = Mock()
    node.core.scheduler.views.cancelled = lambda job: job == job_id(BAKE)
    operations = NodeJobOperations(node, Mock(), Mock(), lambda _job: Mock(manifest=SHOT))

    with pytest.raises(BakeIsGone, match="mesh resubmit"):
        trio.run(operations.rerender, job_id(SHOT), RerenderRequest("all"))
    node.feed.assert_not_called()


def test_resubmitting_a_bake_does_not_cancel_it_in_favour_of_itself(monkeypatch):
    node, service = Mock(), AsyncMock()
    service.plan.return_value = SimpleNamespace(manifest=BAKE)
    service.submit.return_value = SimpleNamespace(job=job_id(BAKE))
    monkeypatch.setattr(NodeJobOperations, "_successor", AsyncMock())

    with pytest.raises(BakeIsReused, match="mesh rerender"):
        trio.run(NodeJobOperations(node, service, Mock(), Mock()).resubmit, job_id(BAKE), ResubmitRequest())
    node.feed.assert_not_called()


@pytest.mark.parametrize(("submitter", "paused"), [(b"ada", [BAKE, SHOT]), (b"another member", [SHOT])])
def test_pausing_a_job_pauses_its_bake_only_if_both_have_one_submitter(submitter, paused):
    node = Mock()
    views = node.core.scheduler.views
    views.jobs.return_value, views.manifest.return_value = [job_id(SHOT)], SHOT
    views.job = {
        job_id(BAKE): Mock(job=job_id(BAKE), submitter=b"ada", state=JobState.RUNNING),
        job_id(SHOT): Mock(submitter=submitter),
    }.get

    BakeLinker(node).feed(ActOnJob(job_id(SHOT), EditName.PAUSED, number=1))

    assert [call.args[0].job for call in node.feed.call_args_list] == [job_id(one) for one in paused]
