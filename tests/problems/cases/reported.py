"""Problems as a node of 0.5.0 reports them. The node is ours, and its answers lose their problems on the way to the client."""

from __future__ import annotations

import io
import json
from dataclasses import replace
from unittest.mock import patch

from mesh.api.client.base import BaseClient
from mesh.api.convert import to_json
from mesh.api.errors import from_node
from mesh.model.problems.kinds import reported as kinds
from tests.problems.cases import job_controls, job_results, machines, remote_deliveries
from tests.problems.job_steps import for_good
from tests.problems.lab import Lab
from tests.problems.machine_steps import kill
from tests.problems.registry import Situation, case
from tests.week.model import RACK

_CLIENTS = ("api", "job_commands", "terminal", "panel")
"""An older node serves its own page, doctor and alerts."""


def _without_problems(value):
    if isinstance(value, list):
        return list(map(_without_problems, value))
    if isinstance(value, dict):
        return {key: _without_problems(inner) for key, inner in value.items() if key != "problems"}
    return value


def _from_older_node(lab: Lab, situation: Situation) -> Situation:
    get = BaseClient._get

    def get_from_older_node(client, kind, path, **query):
        if path == "/v1/problems":
            raise from_node(f"GET {path} is not an endpoint", "BadRequest", 2)
        answer = _without_problems(to_json(get(client, kind, path, **query)))
        return client._read(kind, io.BytesIO(json.dumps(answer).encode()))

    for_good(lab, patch.object(BaseClient, "_get", get_from_older_node))
    return replace(situation, views=_CLIENTS)


@case(kinds.wait)
def an_older_node_reports_a_start_time(lab: Lab) -> Situation:
    job = job_controls.starts_in_two_hours.provoke(lab).subject
    return _from_older_node(lab, Situation(job, otherwise=lambda: lab.mesh("edit", job, "--start-at", "now")))


@case(kinds.obstacle)
def an_older_node_reports_a_review(lab: Lab) -> Situation:
    return _from_older_node(lab, job_controls.scout_frames_rendered.provoke(lab))


@case(kinds.delivery_wait)
def an_older_node_reports_that_the_submitter_is_off(lab: Lab) -> Situation:
    return _from_older_node(
        lab, remote_deliveries.frames_are_rendered_while_the_submitter_is_off.provoke(lab)
    )


@case(kinds.delivery_obstacle)
def an_older_node_reports_a_held_delivery(lab: Lab) -> Situation:
    return _from_older_node(lab, remote_deliveries.a_file_is_in_the_way_on_the_submitter.provoke(lab))


@case(kinds.outdated)
def an_older_node_reports_an_outdated_job(lab: Lab) -> Situation:
    return _from_older_node(lab, job_results.the_job_before_is_rendered_again.provoke(lab))


@case(kinds.alone)
def an_older_node_reports_that_it_is_alone(lab: Lab) -> Situation:
    kill(lab, RACK)
    return _from_older_node(lab, Situation("", otherwise=lambda: lab.start(RACK)))


@case(kinds.ban)
def an_older_node_reports_a_ban(lab: Lab) -> Situation:
    situation = machines.two_auditors_have_found_a_result_incorrect.provoke(lab)
    (job,) = lab.client().jobs()
    return _from_older_node(lab, replace(situation, otherwise=lambda: lab.mesh("include", job.job, RACK)))


@case(kinds.key_trouble)
def an_older_node_reports_that_its_key_is_readable(lab: Lab) -> Situation:
    return _from_older_node(lab, machines.other_users_can_read_a_key.provoke(lab))
