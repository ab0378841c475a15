"""A Windows node relays between two sites whose routers let no connection in."""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from mesh.model.status import MeshStatus, NodeState
from tests.support.real_nodes import PATIENCE, is_done, wait_for
from tools.harness.processes import NodeProcess, start_node
from tools.sites.network import Inbound, Site, Sites
from tools.wine.machine import windows_machine

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="only root can create network namespaces"),
    pytest.mark.needs("nft", "wine", "micromamba"),
]


def worker_is_behind_the_relay(status: MeshStatus) -> bool:
    return any(node.name == "worker" and node.engines and node.through == "win" for node in status.nodes)


def test_it_relays_between_nodes_that_cannot_reach_each_other(tmp_path: Path) -> None:
    with (
        Sites([Site("studio", 2, Inbound.FORWARDED), Site("home", 1), Site("office", 1)]) as sites,
        windows_machine(tmp_path / "pc", sites.within("studio/2")) as windows,
        ExitStack() as stack,
    ):

        def start(name: str, machine: str, *options: str, **more) -> NodeProcess:
            place = ("--site", sites.site_of(machine).path, "--port", str(sites.port(machine)))
            node = start_node(name, tmp_path / name, *place, *options, within=sites.within(machine), **more)
            stack.callback(node.end)
            return node

        with start("admin", "studio/1", "--create", "--no-render", "--relay=never").connect() as admin:
            code, inside = admin.invite(3, 1.0), f"--at={sites.address('studio/1')}:{sites.port('studio/1')}"
            start(
                "win", "studio/2", inside, "--no-render", "--relay=always", code=code, python=windows.python
            )
            wait_for(
                admin,
                lambda status: sum(node.state is NodeState.ALIVE for node in status.nodes) == 2,
                3 * PATIENCE,
            )
        # The relay learns its public address from the nodes that join through it.
        outside = f"--at={sites.door('studio/2')}"
        start("worker", "office/1", outside, code=code)
        desk = start("desk", "home/1", outside, "--no-render", code=code)

        with desk.connect() as client:
            wait_for(client, worker_is_behind_the_relay)
            (tmp_path / "scene").write_text("nothing")
            submit = ("submit", tmp_path / "scene", "--engine", "sleep", "--frames", "1-3", "--detach")
            subprocess.run(
                (sys.executable, "-m", "mesh.cli", *submit),
                env=desk.environment,
                check=True,
                timeout=PATIENCE,
            )
            job = client.jobs()[0].job
            wait_for(client, is_done(job))
            assert {entry.node for entry in client.results(job, 0).entries} == {"worker"}
            assert worker_is_behind_the_relay(client.status())
