"""A client makes problems from the fields that a node of 0.5.0 reports."""

from __future__ import annotations

import io
import json

import pytest

from mesh.api.bodies.core import JobList
from mesh.api.client import ApiClient
from mesh.api.convert import to_json
from mesh.api.errors import from_node
from mesh.api.older_nodes import job_with_problems
from mesh.config.paths import Paths
from mesh.model.delivery import DeliveryState
from mesh.model.status import JobState
from tests.support.statuses import job_status, mesh_status


def job(**fields):
    return job_status(**{"submitter_node": "ab" * 32, "frames_failed": 0, **fields})


class OlderNode(ApiClient):
    def __init__(self, folder, status):
        super().__init__(Paths(folder, folder))
        self._answers = {"/v1/status": to_json(status), "/v1/jobs": to_json(JobList(status.jobs))}
        for answer in self._answers.values():
            for record in (answer, *answer["jobs"]):
                record.pop("problems", None)

    def _request(self, method, target, **_):
        if target not in self._answers:
            raise from_node(f"GET {target} is not an endpoint", "BadRequest", 2)
        return io.BytesIO(json.dumps(self._answers[target]).encode())


def test_every_answer_of_an_older_node_has_problems(tmp_path):
    paused = job(state=JobState.PAUSED, waiting="it is paused; resume it with: mesh resume 1234-5678")
    client = OlderNode(tmp_path, mesh_status(jobs=(paused,), alone="no other node answers"))

    assert [problem.kind for problem in client.problems()] == ["reported-alone", "job-paused"]
    (listed,) = client.jobs()
    assert listed.waiting == listed.problems[0].message == paused.waiting
    assert listed.problems[0].fixes[0].request.path == f"/v1/jobs/{paused.job}/resume"


@pytest.mark.parametrize(
    ("fields", "kind"),
    [
        ({"waiting": "it is queued, 2nd", "awaits_turn": True}, "reported-wait"),
        ({"waiting": "it starts when bg (1234-5678) is done: 0 % done"}, "reported-wait"),
        ({"waiting": "it starts after bg (1234-5678), which is cancelled"}, "reported-obstacle"),
        ({"delivery_waiting": "no space", "delivery": DeliveryState.HELD}, "reported-delivery-obstacle"),
        ({"delivery_waiting": "encoding", "delivery": DeliveryState.PENDING}, "reported-delivery-wait"),
        ({"outdated": "bg was rendered again"}, "reported-outdated"),
        ({"frames_failed": 2}, "job-frames-failed"),
    ],
)
def test_each_released_field_becomes_a_problem(fields, kind):
    assert [problem.kind for problem in job_with_problems(job(**fields)).problems] == [kind]


def test_a_cancelled_job_has_no_frames_to_mend():
    assert not job_with_problems(
        job(state=JobState.CANCELLED, frames_failed=2, outdated="bg changed")
    ).problems


def test_a_command_in_a_message_is_never_offered():
    short = job().short
    (problem,) = job_with_problems(
        job(waiting=f"run: mesh retry {short} --all, or: mesh delete {short}")
    ).problems
    assert [fix.command for fix in problem.fixes] == [f"mesh retry {short}"]
