"""A client makes the problems of machines from the fields that a node of 0.5.0 reports."""

import pytest

from mesh.api.older_nodes import machine_problems
from mesh.model.status import NO_DISK_SPACE, NodeState
from tests.support.statuses import node_status


@pytest.mark.parametrize(
    ("fields", "kinds"),
    [
        ({}, []),
        ({"state": NodeState.LEFT, "offline": True}, []),
        ({"state": NodeState.DEAD, "pool": "cluster"}, []),
        ({"state": NodeState.DEAD}, ["machine-lost"]),
        ({"state": NodeState.DEAD, "offline": True}, ["machine-not-back"]),
        ({"out_of_reach": True}, ["site-unreachable"]),
        ({"preparing": NO_DISK_SPACE}, ["machine-disk-full"]),
        ({"distrusted": ("banned",), "key_trouble": "expired"}, ["reported-ban", "reported-key-trouble"]),
    ],
)
def test_each_released_field_becomes_its_problem(fields, kinds):
    assert [problem.kind for problem in machine_problems([node_status("ada", **fields)])] == kinds
