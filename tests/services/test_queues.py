"""Commands queue jobs, show their places and move them. The node runs in this process."""

from __future__ import annotations

import json
import re
import sys
import time
from itertools import groupby
from pathlib import Path

import pytest

from tests.support.one_process import one_process
from tests.support.real_nodes import wait_for
from tools.harness import fork_server
from tools.harness.processes import running_mesh

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


def test_a_request_runs_in_order_and_a_later_job_can_be_moved_to_its_front(tmp_path):
    rendered = []

    def render(scene, output):
        rendered.append(Path(scene).name)
        time.sleep(8)  # of the virtual clock
        Path(output).write_text("frame")

    fork_server.enable()
    (tmp_path / "desk").mkdir()
    run = json.dumps([sys.executable, "-IS", __file__, "{scene}", "{output}"])
    (tmp_path / "desk" / "mesh.toml").write_text(f'[engines.command.slow]\nrun = {run}\noutput = ".bin"\n')
    for name in "abc":
        (tmp_path / name).write_text(name)
    with (
        one_process(scripts={__file__: render}),
        running_mesh(tmp_path, ("desk",)) as nodes,
        nodes["desk"].connect() as client,
    ):

        def mesh(*words):
            done = fork_server.run_mesh(nodes["desk"].environment, *words, timeout=600)
            assert done.returncode == 0, done.stderr
            return done.stdout

        options = "--engine=command", "--template=slow", "--resolution=8x8", "--frames=1-3", "--detach"
        mesh("submit", tmp_path / "a", tmp_path / "b", *options)
        mesh("submit", tmp_path / "c", *options, "--in-order")
        wait_for(client, lambda status: any(job.frames_done for job in status.jobs))
        jobs = {
            job["name"]: (job["queue"]["label"], job["awaits_turn"])
            for job in json.loads(mesh("jobs", "--json"))
        }
        assert jobs == {"a": ("", False), "b": ("queued, 2nd", True), "c": ("queued, 3rd", True)}
        assert "a goes first, and the queue of 3 jobs ends in about" in mesh("jobs")

        proposed = re.search(r"mesh\s+(edit\s+\S+\s+--first)", mesh("show", "c"))[1]
        assert "first in its queue" in mesh(*proposed.split())

        wait_for(client, lambda status: all(job.state == "done" for job in status.jobs), 600)
    assert [name for name, _ in groupby(rendered)] == list("acab")
