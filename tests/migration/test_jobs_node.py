"""A real member of a b57ee70 farm is upgraded alone. The founder, who submitted these jobs, does not return."""

import json
import re
import subprocess
import sys

import pytest

from tests.support.real_nodes import PATIENCE
from tools.harness.processes import LOOPBACK, start_node
from tools.releases.folders import digests, unpack

_TIMEOUT = 4 * PATIENCE
"""The first render of an installation compiles the kernels."""


@pytest.fixture(scope="module")
def member(tmp_path_factory):
    """Returns a function that runs a command on the member, and the farm's facts."""
    folder = tmp_path_factory.mktemp("farm")
    facts = unpack("b57ee70", folder)
    node = start_node("member1", folder / "member1", *LOOPBACK, "--no-discovery", "--threads", "1")

    def run(*arguments):
        command = [sys.executable, "-m", "mesh.cli", *arguments]
        done = subprocess.run(
            command, env=node.environment, capture_output=True, text=True, timeout=_TIMEOUT, check=False
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    try:
        node.connect().close()
        yield run, facts
    finally:
        node.end()


def old_job(facts, name):
    return next(job for job in facts["jobs"] if job["name"] == name)


def test_a_script_collects_a_job_by_the_id_that_it_stored(member, tmp_path):
    run, facts = member
    before = old_job(facts, "finished")

    run("collect", before["job"], "-o", str(tmp_path))

    assert digests(tmp_path) == facts["files"]["finished"]
    for prefix in (before["short"], before["job"][:4]):
        assert json.loads(run("show", prefix, "--json"))["status"]["name"] == "finished"


def test_an_unfinished_job_proposes_resubmit_and_then_renders(member, tmp_path):
    run, facts = member
    edited = old_job(facts, "edited")["short"]
    run("resume", edited)

    proposed = re.search(r"mesh (resubmit) (\S+)", " ".join(run("show", edited).split()))
    new = json.loads(run(*proposed.groups(), "--json"))
    run("collect", new["job"], "-o", str(tmp_path))

    assert (new["priority"], new["category"]) == (4, "lighting")
    assert len(digests(tmp_path)) == 4
    assert json.loads(run("show", edited, "--json"))["status"]["state"] == "cancelled"
