"""Orders that need more than loopback and this release: Wake-on-LAN, an old node, renderer limits, and the add-on."""

import os
import socket
from contextlib import ExitStack
from pathlib import Path

import psutil
import pytest

from mesh.api.bodies.machines import MachineRequest, MachineSettings, OrderOutcome, SetMachinesRequest
from mesh.engines.registry import TEST_ENGINES
from mesh.model.status import NodeState
from mesh.node.orders.wake import PORT
from tests.integration.test_commands import mesh_command
from tests.journeys.computers import wait_until
from tests.support.real_nodes import PATIENCE, is_done, wait_for
from tests.support.renderers import renderers_of, wait_for_end
from tests.system.test_addon import addon, press
from tools.harness.namespaces import Network
from tools.harness.processes import LOOPBACK, running_mesh, start_node, wait_for_members

MAC = bytes.fromhex("02005e10000b")


@pytest.mark.skipif(os.geteuid() != 0, reason="each machine is a network namespace, which only root may make")
def test_a_machine_that_is_off_is_sent_its_magic_packet(tmp_path):
    with Network(("ada", "bob")) as network, ExitStack() as stack:
        network.machine("bob").ip("link", "set", "eth0", "address", MAC.hex(":"))
        ada = start_node("ada", tmp_path / "ada", "--create", within=network.within("ada"))
        stack.callback(ada.end)
        admin = stack.enter_context(ada.connect())
        bob = start_node("bob", tmp_path / "bob", code=admin.invite(1, 1.0), within=network.within("bob"))
        stack.callback(bob.end)
        wait_for_members(bob, 2)
        wait_for_members(ada, 2)
        (stopped,) = admin.stop_machines(MachineRequest(("bob",), wait=60))
        assert (stopped.outcome, bob.process.wait(PATIENCE)) == (OrderOutcome.ACCEPTED, 0)
        wait_for(admin, lambda status: status.nodes[1].state is NodeState.LEFT)
        with network.machine("bob").entered():
            card = stack.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
        card.bind(("", PORT))
        card.settimeout(PATIENCE)

        said = mesh_command(ada.home, "machine", "wake", "--all")

        assert said.stdout == "ada is already running.\nbob is sent a Wake-on-LAN packet by ada.\n", (
            said.stderr
        )
        assert card.recvfrom(200)[0] == b"\xff" * 6 + MAC * 16


@pytest.fixture(scope="module")
def ada(tmp_path_factory):
    with running_mesh(tmp_path_factory.mktemp("mesh"), ("ada",)) as nodes:
        yield nodes["ada"]


@pytest.fixture(autouse=True)
def sleep_engine(monkeypatch):
    monkeypatch.setenv(TEST_ENGINES, "1")


def submit(node, scene, *options):
    scene.write_text("nothing")
    done = mesh_command(node.home, "submit", str(scene), "--engine", "sleep", "--detach", *options)
    assert done.returncode == 0, done.stderr
    with node.connect() as client:
        return client.job(scene.stem).status.job


def test_a_memory_limit_restarts_the_renderer_with_that_limit(ada, tmp_path):
    with ada.connect() as client:
        job = submit(ada, tmp_path / "endless.txt", "--milliseconds", "9000000")
        before = renderers_of(ada.process.pid)
        client.set_machines(
            SetMachinesRequest(("local",), now=True, settings=MachineSettings(memory="3 GiB"))
        )
        wait_for_end(before)
        wait_until(
            lambda: 3 << 30 in [one.rlimit(psutil.RLIMIT_DATA)[1] for one in renderers_of(ada.process.pid)],
            lambda: "no renderer has the limit",
        )
        assert not client.job(job).failures
        assert mesh_command(ada.home, "cancel", job).returncode == 0


@pytest.mark.needs("blender")
def test_the_add_on_s_checkbox_marks_the_machine_busy_and_free(ada, tmp_path):
    script = Path(__file__).with_name("addon_busy.py")
    blender = ["blender", "--background", "--factory-startup", "--python-exit-code", "1", "--python", script]
    said = press([*blender, "--", addon(ada.home, tmp_path)], tmp_path, {})
    assert said["icons"] == ["CHECKBOX_HLT", "CHECKBOX_DEHLT", "CHECKBOX_HLT"]


def test_an_old_node_is_reported_as_too_old_and_renders_the_work_of_a_drained_one(ada, old, tmp_path):
    with ada.connect() as client, ExitStack() as stack:
        node = start_node("old", tmp_path / "old", *LOOPBACK, code=client.invite(1, 1.0), python=old)
        stack.callback(node.end)
        wait_for_members(ada, 2)

        said = mesh_command(ada.home, "machine", "drain", "--all")

        assert (said.returncode, said.stdout.startswith("ada is drained")) == (4, True)
        assert said.stderr == "mesh: old runs release 0.1.0, which cannot obey orders. Upgrade it.\n"
        job = submit(ada, tmp_path / "short.txt", "--frames", "1-4")
        wait_for(client, is_done(job))
        assert [share.name for share in client.job(job).status.shares] == ["old"]
