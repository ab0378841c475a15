"""Cloud machines on demand, with commands that start real nodes in network namespaces."""

import json
import os
import shlex
import sys
from contextlib import ExitStack

import pytest

from mesh.identity.roles import Role
from mesh.model.status import NodeState
from tests.integration.test_commands import mesh_command
from tests.integration.test_processes import check_every_pixel, submit_naps
from tests.support.real_nodes import is_done, wait_for
from tools.harness.namespaces import Network
from tools.harness.processes import start_node, wait_for_members

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root may create network namespaces")

MACHINES = ("cloud-1", "cloud-2")
FRAMES = 60
START = """
set -e
mkdir "$MESH_MACHINE" && cd "$MESH_MACHINE"
printf %s "$MESH_SETTINGS" > mesh.toml
within=$(cat "../$MESH_MACHINE.within")
(
    set +e
    echo "$MESH_INVITE" | MESH_HOME=$PWD $within {python} -m mesh.cli join --headless --threads 1 --no-discovery --code --at {address}
    echo $? > exit-code
) > node.out 2>&1 &
echo "$MESH_MACHINE" >> ../started
"""
STOP = """
test -d "$MESH_MACHINE" || exit 0
until test -s "$MESH_MACHINE/exit-code"; do sleep 0.1; done
echo "$MESH_MACHINE $(cat "$MESH_MACHINE/exit-code")" >> stopped
mv "$MESH_MACHINE" "$MESH_MACHINE.old"
"""


def test_machines_start_for_a_job_and_stop_although_the_node_that_started_them_dies(tmp_path):
    provider = tmp_path / "provider"
    provider.mkdir()
    with ExitStack() as stack:
        network = stack.enter_context(Network(("ada", "grace", *MACHINES)))
        for name in MACHINES:
            (provider / f"{name}.within").write_text(" ".join(network.within(name)))
        start = START.format(python=shlex.quote(sys.executable), address=network.address("grace"))

        def start_admin(name, *arguments, code=None):
            (tmp_path / name).mkdir()
            (tmp_path / name / "mesh.toml").write_text(
                f"[site.cloud]\nmax_machines = 2\nbilling_minutes = 0.2\n"
                f"start = {json.dumps(f'cd {provider} && {start}')}\nstop = {json.dumps(f'cd {provider} && {STOP}')}\n"
            )
            flags = ("--no-render", "--site", "studio", *arguments)
            node = start_node(name, tmp_path / name, *flags, code=code, within=network.within(name))
            stack.callback(node.end)
            return node

        # Given two admins with the same settings, and no machine that renders.
        ada = start_admin("ada", "--create")
        with ada.connect() as client:
            grace = start_admin(
                "grace", "--at", network.address("ada"), code=client.invite(1, 1.0, Role.ADMIN)
            )
        wait_for_members(grace, 2)
        with grace.connect() as client:
            # When a job is submitted that fills several billing periods, ada starts both machines.
            job = submit_naps(client, tmp_path, frames=FRAMES, milliseconds=1000)
            wait_for(client, lambda status: sum(bool(node.activities) for node in status.nodes) == 2)
            assert "cloud-started" not in [event.kind for event in client.status().events]
            ada.kill()

            # Then they finish the job and exit by themselves, and grace runs the stop command.
            wait_for(client, is_done(job))
            status = wait_for(
                client, lambda status: sum(one.kind == "cloud-stopped" for one in status.events) == 2
            )
            assert {node.state for node in status.nodes if node.name in MACHINES} == {NodeState.LEFT}
            assert sorted((provider / "started").read_text().split()) == list(MACHINES)
            assert sorted((provider / "stopped").read_text().splitlines()) == [
                f"{name} 0" for name in MACHINES
            ], [file.read_text() for file in provider.glob("*/node.out")]
            check_every_pixel(client, job, FRAMES)

        runs = json.loads(mesh_command(grace.home, "history", "--json").stdout)["cloud"]
        assert sorted(run["name"] for run in runs) == list(MACHINES)
        assert all(0 < run["hours"] <= run["billed_hours"] and run["stopped_ms"] for run in runs)
        for flags in ((), ("--csv",)):
            table = mesh_command(grace.home, "history", "--by", "cloud", *flags).stdout
            assert "hours" in table.lower() and all(name in table for name in MACHINES)
