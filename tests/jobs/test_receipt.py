"""A job that the node has accepted is never reported as refused, and one that was not inspected is never submitted."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from mesh.api.client import ApiClient
from mesh.api.errors import NodeEnded, NodeIsOlder
from mesh.blocks.errors import FileChanged
from mesh.config.settings import NodeConfig
from mesh.control.client import Client
from mesh.engines.bakes import BakeJob
from mesh.errors import MeshError
from mesh.jobs.kinds.bake.submitting import submit_bake_jobs
from mesh.jobs.planning.wishes import single_wish
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.submission import prepare
from mesh.model.ids import short

pytest_plugins = ("tests.support.cli_fixtures",)


def test_a_failed_request_for_the_status_does_not_fail_the_submission(mesh, node, monkeypatch):
    monkeypatch.setattr(ApiClient, "job", Mock(side_effect=NodeEnded()))

    with Client.connect() as client:
        job = client.submit_scene("triangle.gltf")

    assert [one.hex() for one in node.submitted] == [job]


def test_a_plan_whose_status_is_unknown_names_its_jobs(mesh, node, monkeypatch):
    monkeypatch.setattr(ApiClient, "job", Mock(side_effect=NodeEnded()))
    with Client.connect() as client, pytest.raises(MeshError) as raised:
        client.submit_spec({"files": ["triangle.gltf"]})
    (job,) = node.submitted
    assert f"submitted as {short(job)}" in str(raised.value)
    assert raised.value.details["jobs"] == [job.hex()]


def test_a_scene_that_is_saved_after_its_scan_is_not_baked(mesh, node):
    scene = Path("triangle.gltf")
    prepared = prepare(single_wish(JobSpec((scene.name,)), NodeConfig()))
    scene.write_text(scene.read_text() + " ")
    with Client.connect() as client, pytest.raises(FileChanged):
        submit_bake_jobs(client, prepared, [BakeJob(prepared.plan.options, (1,), ())], "ada")
    assert not node.requests


@pytest.mark.parametrize("choice", [{"build": "4.5.3"}, {"mix_builds": True}])
def test_builds_are_not_chosen_through_a_node_that_would_ignore_the_choice(mesh, node, monkeypatch, choice):
    monkeypatch.setattr("mesh.__version__", "0.2.0")
    with Client.connect() as client, pytest.raises(NodeIsOlder):
        client.resubmit("shot", **choice)
