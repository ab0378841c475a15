"""The running and the whole log of a frame are read on another machine than the one that renders it."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from mesh.api.errors import RefusedByNode
from mesh.model.status import ENDED
from tests.support.command_line import proposed_commands
from tests.support.real_nodes import PATIENCE, job_in, wait_for
from tools.harness.fork_server import run_mesh
from tools.harness.processes import running_mesh

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="the renderer is a shell script")

SCENE = r"""
printf 'first line of frame %s \033]0;title\007\033[31mred\n' "$1"
[ "$1" = 9 ] && while :; do count=$((count + 1)); echo "tick $count"; sleep 0.1; done
seq -f "frame $1 line %g" 6000
[ "$1" = 3 ] && exit 1
echo done > "$2"
"""
TEMPLATE = '[engines.command.talk]\nrun = ["sh", "{scene}", "{frame}", "{output}"]\noutput = ".txt"\n'


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    root = tmp_path_factory.mktemp("logs")
    (root / "scene.sh").write_text(SCENE)
    for name, slots in (("desk", 0), ("rack", 1)):
        (root / name).mkdir()
        (root / name / "mesh.toml").write_text(
            f"slots = {slots}\nthreads = 1\n[jobs]\nattempts = 1\n{TEMPLATE}"
        )
    with running_mesh(root, ("desk", "rack")) as nodes, nodes["desk"].connect() as client:
        wait_for(client, lambda mesh: not any(node.exploring for node in mesh.nodes))
        yield root, nodes, client


def mesh(farm, *words):
    done = run_mesh(farm[1]["desk"].environment, *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def submit(farm, name, frames):
    root, _, client = farm
    flags = ("--engine=command", "--template=talk", "--detach", "--name", name, "--frames", frames)
    mesh(farm, "submit", root / "scene.sh", *flags, "-o", root / name)
    return client.job(name).status.job


def render(farm, name, frames):
    job = submit(farm, name, frames)
    wait_for(farm[2], lambda status: job_in(status, job).state in ENDED)
    return job


def logs_on_rack(farm, job):
    return farm[1]["rack"].paths.logs / "frames" / job


def test_a_running_frame_is_followed_from_another_machine(farm):
    job = submit(farm, "endless", "9")
    command = [sys.executable, "-m", "mesh.cli", "logs", job, "9", "--follow"]
    with subprocess.Popen(
        command, env=farm[1]["desk"].environment, stdout=subprocess.PIPE, text=True
    ) as follower:
        ticks = (int(line.split()[-1]) for line in follower.stdout if "rack: tick " in line)
        assert [next(ticks) for _ in range(25)] == list(range(1, 26))
        assert "    tick " in mesh(farm, "logs", job, "9")
        mesh(farm, "cancel", job)
        follower.communicate(timeout=PATIENCE)


def test_whole_logs_of_results_and_failures_until_they_are_evicted_or_their_job_is_deleted(farm):
    client, job = farm[2], render(farm, "talk", "1-3")

    for frame in (1, 2, 3):
        log = client.whole_log(job, frame)
        lines = [
            f"first line of frame {frame} ]0;titlered",
            *(f"frame {frame} line {n}" for n in range(1, 6001)),
        ]
        assert (log.node, log.note, log.failure is None) == ("rack", "", frame != 3)
        assert log.text.splitlines() == lines
        assert client.whole_log(job, frame, client.frame_log(job, frame).attempts[0].log_id) == log
    with pytest.raises(RefusedByNode, match="no attempt with the log"):
        client.whole_log(job, 1, "../../identity")

    tail = mesh(farm, "logs", job, "2", "--lines", "0")
    (proposed,) = proposed_commands(tail)
    assert "first line" not in tail and "    first line of frame 2" in mesh(farm, *proposed)

    for file in logs_on_rack(farm, job).iterdir():
        file.unlink()
    (row,) = json.loads(mesh(farm, "logs", job, "2", "--full", "--json"))
    assert "rack has evicted it" in row["note"]
    assert row["text"].splitlines() == [f"frame 2 line {n}" for n in range(5801, 6001)]

    client.delete_jobs(job)
    wait_for(client, lambda _: not logs_on_rack(farm, job).exists())


def test_the_stored_end_is_shown_while_the_machine_is_off(farm):
    _, nodes, client = farm
    job = render(farm, "late", "1")
    mesh(farm, "logs", job, "1")  # the submitter may not have copied the end yet
    nodes["rack"].end()
    wait_for(client, lambda _: "offline" in client.whole_log(job, 1).note)

    _, note, *lines = mesh(farm, "logs", job, "1", "--full").splitlines()

    assert note == "The whole log is not available: rack is offline. This is its stored end:"
    assert (len(lines), lines[-1]) == (200, "    frame 1 line 6000")
