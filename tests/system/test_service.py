"""`mesh service` under a real systemd."""

from __future__ import annotations

import json
import os
import sys
from contextlib import suppress

import pytest

from mesh.addon.render_mesh.autostart import Autostart
from mesh.addon.render_mesh.program import Installation
from mesh.api.errors import NodeGone, NoNode
from mesh.control.client import Client
from mesh.model.status import NodeState
from mesh.system.linux.units import sleep_rule
from tests.integration.test_processes import submit_naps
from tests.support.real_nodes import wait_for
from tests.system.systemd import booted, until
from tools.harness.processes import LOOPBACK, start_node, wait_for_members

pytestmark = pytest.mark.needs("systemd-analyze", "dbus-daemon", "pkaction", "nsenter")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("service")


@pytest.fixture(scope="module")
def systemd(folder):
    with booted(folder) as running:
        yield running


@pytest.fixture(scope="module")
def farm(systemd, folder):
    """`desk` was started by hand, in a folder whose name systemd must not interpret. `other` only watches."""
    desk = start_node("desk", folder / '100% "Büro" $HOME', "--create", *LOOPBACK, within=systemd.within)
    with desk.connect() as client:
        code = client.invite(1, 1.0)
    other = start_node("other", folder / "other", "--no-render", *LOOPBACK, code=code, within=systemd.within)
    try:
        wait_for_members(other, 2)
        yield desk, other
    finally:
        desk.end()
        other.end()


def service(systemd, home, *arguments):
    command = (sys.executable, "-m", "mesh.cli", "service", *arguments)
    return systemd.run(*command, env={**os.environ, "MESH_HOME": str(home)})


def state(systemd, home):
    return json.loads(service(systemd, home, "status", "--json").stdout)["service"]


def process_of(node):
    """The id of the process that answers in the node's data folder, or None."""
    with suppress(NoNode, NodeGone), Client.connect(node.paths) as client:
        return client.program().pid
    return None


def test_a_user_unit_replaces_the_running_node_and_restarts_after_a_crash(systemd, farm):
    desk, _ = farm
    assert service(systemd, desk.home, "status").returncode == 3
    done = service(systemd, desk.home, "install")
    assert done.returncode == 0, done.stderr
    assert desk.process.wait() == 0
    unit = state(systemd, desk.home)
    assert (unit["system"], unit["starts"], unit["state"]) == (False, "boot", "running")
    assert unit["pid"] == process_of(desk)
    verified = systemd.run(
        "env", "XDG_RUNTIME_DIR=/run/user/0", "systemd-analyze", "--user", "verify", unit["file"]
    )
    assert (verified.returncode, verified.stderr) == (0, "")

    systemd.run("sh", "-c", f"kill -9 {unit['pid']}")
    until(lambda: process_of(desk) not in (None, unit["pid"]))


def test_a_system_unit_keeps_the_machine_awake_and_hands_over_when_it_stops(systemd, farm, folder):
    desk, other = farm
    systemd.run("systemctl", "set-environment", "MESH_TEST_ENGINES=1")
    done = service(systemd, desk.home, "install", "--system")
    assert done.returncode == 0, done.stderr
    unit = state(systemd, desk.home)
    assert (unit["system"], unit["pid"]) == (True, process_of(desk))
    verified = systemd.run("systemd-analyze", "verify", unit["file"])
    assert (verified.returncode, verified.stderr) == (0, "")
    assert (
        "network-online.target" in systemd.run("systemctl", "show", "--property=After", unit["name"]).stdout
    )
    until(lambda: "This node is desk" in systemd.run(*unit["log_command"].split()).stdout)

    def is_kept_awake():
        return any(
            "Render mesh" in line and "sleep" in line
            for line in systemd.run("systemd-inhibit").stdout.splitlines()
        )

    assert not is_kept_awake()
    with Client.connect(desk.paths) as client:
        submit_naps(client, folder, frames=100, milliseconds=200)
    until(is_kept_awake)

    assert service(systemd, desk.home, "remove").returncode == 0
    with other.connect() as client:
        status = wait_for(
            client, lambda status: any(one.state in (NodeState.LEFT, NodeState.DEAD) for one in status.nodes)
        )
    assert {one.name: one.state for one in status.nodes}["desk"] is NodeState.LEFT
    assert state(systemd, desk.home) is None
    until(lambda: not is_kept_awake())


def test_the_add_on_turns_the_service_on_and_off_without_interrupting_the_node(
    systemd, farm, folder, monkeypatch
):
    _, other = farm
    program = folder / "mesh"
    program.write_text(f'#!/bin/sh\nexec {" ".join(systemd.within)} {sys.executable} -m mesh.cli "$@"\n')
    program.chmod(0o755)
    monkeypatch.setenv("MESH_HOME", str(other.home))
    autostart, before = Autostart(Installation(str(program))), process_of(other)
    for wanted in (True, False):
        assert autostart.change(wanted) == ""
        assert autostart.is_on is wanted
        assert (state(systemd, other.home) is not None) is wanted
        assert process_of(other) == before


def test_the_rule_of_a_system_unit_lets_a_user_who_is_not_logged_in_block_sleep(systemd):
    def inhibit():
        return systemd.run(
            "systemd-run", "--wait", "--pipe", "--uid=daemon", "systemd-inhibit", "--what=sleep", "true"
        )

    assert "Access denied" in inhibit().stderr
    systemd.run("sh", "-c", 'printf %s "$0" > /etc/polkit-1/rules.d/50-test.rules', sleep_rule("daemon"))
    systemd.run("systemctl", "restart", "polkit")
    assert inhibit().returncode == 0


def test_a_machine_outside_any_mesh_is_told_to_join_first(systemd, folder):
    refused = service(systemd, folder / "new", "install")
    assert refused.returncode == 4
    assert "Run `mesh join` once" in refused.stderr
