"""Jobs of Blender files that outlive one of the nodes that render them."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from mesh.control.client import Client
from mesh.errors import ExitCode
from mesh.model.status import JobState
from tools.harness.system_blender import blender_mesh


def submit_while_one_dies(folder: Path, blender: Path, *arguments: str, count: int = 2) -> None:
    """`mesh submit` with these `arguments` to so many nodes that have this Blender, from one that does not render. The first that
    delivers something is killed then, unless it is the only one."""
    names = ("desk", *("ada", "grace", "emmy")[:count])
    with blender_mesh(folder, blender, names, idle="desk") as nodes:
        job = subprocess.Popen(
            [sys.executable, "-m", "mesh.cli", "submit", *arguments, "--blender", "4.5"],
            env=dict(nodes["desk"].environment),
            stderr=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        if count > 1:
            with nodes["desk"].connect() as client:
                nodes[_first_to_deliver(client, job)].kill()
        _, errors = job.communicate(timeout=300)
    assert job.returncode == ExitCode.DONE, errors.decode()


def _first_to_deliver(client: Client, command: subprocess.Popen[bytes]) -> str:
    status = client.status()
    while not (status.jobs and (page := client.results(status.jobs[0].job, 0)).entries):
        assert command.poll() is None, command.communicate()
        status = client.wait_status(status.revision, 1.0)
    assert page.status.state is not JobState.DONE, "it was rendered in one go"
    return page.entries[0].node
