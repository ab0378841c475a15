"""Programs that run a node and write down what it does, which benchmarks and kill runs read."""

from __future__ import annotations

from pathlib import Path

import pytest

from mesh.api.terms import JobTerms
from mesh.engines.sleep import SLOWNESS
from tests.integration.test_processes import submit_naps
from tests.support.real_nodes import is_done, wait_for
from tools.harness import watched_node, witness
from tools.harness.processes import running_mesh


@pytest.mark.parametrize("program", [watched_node, witness])
def test_what_a_watched_node_does_is_written_down(tmp_path: Path, program: object) -> None:
    name = program.__name__  # type: ignore[attr-defined]
    slow = {"ada": {SLOWNESS: "40"}}  # grace has to steal, however late it starts
    with running_mesh(tmp_path, ("ada", "grace"), environments=slow, program=name) as nodes:
        with nodes["ada"].connect() as client:
            job = submit_naps(client, tmp_path, frames=40, milliseconds=20, terms=JobTerms(chunk=1))
            wait_for(client, is_done(job))
        assert (nodes["grace"].home / program.FILE).read_text()  # type: ignore[attr-defined]
