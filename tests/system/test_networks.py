"""A mesh on machines whose network comes late or changes: everybody goes on, and all frames can be had."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from mesh.control.client import Client
from mesh.model.status import JobState, NodeState
from tests.integration.test_processes import check_every_pixel, submit_naps
from tests.support.gltf_builder import triangle
from tests.support.real_nodes import PATIENCE, is_done, job_in, wait_for
from tools.harness.namespaces import Network
from tools.harness.processes import NodeProcess, start_node

pytestmark = pytest.mark.skipif(
    os.geteuid() != 0, reason="each machine is a network namespace, which only root may make"
)


class Machines:
    """Ada and bob, who are a mesh; ada's node runs, and bob's does not."""

    def __init__(self, folder: Path, network: Network, stack: ExitStack) -> None:
        self.folder = folder
        self.network = network
        self._stack = stack
        self.ada = self.reach(self.start("ada", "--found"))
        bob = self.start("bob", code=self.ada.invite(1, 1.0))
        self.reach(bob)
        bob.end()

    def start(self, name: str, *arguments: str, code: str | None = None) -> NodeProcess:
        node = start_node(name, self.folder / name, *arguments, code=code, within=self.network.within(name))
        self._stack.callback(node.end)
        return node

    def reach(self, node: NodeProcess) -> Client:
        """Talks to a node, once it is ready."""
        return self._stack.enter_context(node.connect())

    def types(self, name: str, *arguments: str) -> None:
        """A `mesh` command there, to its end."""
        done = subprocess.run(
            [*self.network.within(name), sys.executable, "-m", "mesh.cli", *arguments],
            env={**os.environ, "MESH_HOME": str(self.folder / name)},
            cwd=self.folder,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr

    def files(self, folder: str) -> dict[str, bytes]:
        return {file.name: file.read_bytes() for file in (self.folder / folder).iterdir()}


@pytest.fixture
def machines(tmp_path: Path) -> Iterator[Machines]:
    with Network(("ada", "bob")) as network, ExitStack() as stack:
        yield Machines(tmp_path, network, stack)


def test_frames_of_before_the_network_was_up_can_be_had_from_any_machine(machines: Machines) -> None:
    (machines.folder / "shot.glb").write_bytes(triangle().glb())
    # Given a node that is started before its machine has a network, and renders what is submitted there
    machines.network.unplug("bob")
    machines.reach(machines.start("bob"))
    machines.types("bob", "submit", "shot.glb", "--frames", "1-2", "--resolution", "128x96", "-o", "bobs")
    # When the network is up
    machines.network.plug_in("bob", machines.network.address("bob"))
    # Then others hear of it, and get what bob has
    wait_for(machines.ada, lambda status: [job.state for job in status.jobs] == [JobState.DONE])
    machines.types("ada", "collect", "shot", "-o", "adas")
    assert machines.files("adas") == machines.files("bobs")


def test_a_job_goes_on_while_machines_get_other_addresses(machines: Machines) -> None:
    machines.start("bob")
    wait_for(machines.ada, lambda status: sum(node.state is NodeState.ALIVE for node in status.nodes) == 2)
    job = submit_naps(machines.ada, machines.folder, frames=60, milliseconds=100)
    for frames, name in ((5, "bob"), (20, "ada")):
        wait_for(machines.ada, lambda status: job_in(status, job).frames_done > frames)  # type: ignore[union-attr]  # noqa: B023
        machines.network.unplug(name)
        machines.network.plug_in(name, f"10.77.0.{70 + frames}")
    wait_for(machines.ada, is_done(job))
    check_every_pixel(machines.ada, job, 60)


def test_a_service_that_is_to_listen_on_one_address_waits_for_it(machines: Machines) -> None:
    address = machines.network.address("bob")
    machines.network.unplug("bob")
    bob = machines.start("bob", "--listen", address)
    deadline = time.monotonic() + PATIENCE
    while f"{address} is not currently an address of this machine" not in bob.log():
        assert time.monotonic() < deadline, bob.log()
        time.sleep(0.05)
    machines.network.plug_in("bob", address)
    machines.reach(bob)
    wait_for(machines.ada, lambda status: sum(node.state is NodeState.ALIVE for node in status.nodes) == 2)
