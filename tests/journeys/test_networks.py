"""Machines whose network comes late, or where nobody is found: all goes on as soon as it can, and people know why not."""

from __future__ import annotations

import re
from pathlib import Path

from mesh.control.client import Client
from mesh.model.status import NodeState
from tests.journeys.computers import Terminal, computers
from tests.support.real_nodes import wait_for
from tests.support.soak import scaled

CHEAP = "--resolution 96x64 --samples 4"
FRAMES = scaled(6, 60)
FAR = "--no-discovery"
"""Hears no beacons, as in another subnet."""


def address_in(node: Terminal) -> str:
    """Where a node said that it is."""
    found = re.search(r"This node is \S+ at (\S+)\.", node.shown)
    assert found is not None, str(node)
    return found[1]


def wait_for_mesh(client: Client, *names: str) -> None:
    """Until these and no others are there."""
    wait_for(
        client,
        lambda status: (
            sorted(node.name for node in status.nodes if node.state is NodeState.ALIVE) == sorted(names)
        ),
    )


def wait_for_address(client: Client, host: str) -> None:
    """Until somebody is known to be there."""
    wait_for(client, lambda status: any(node.address.startswith(f"{host}:") for node in status.nodes))


def test_a_machine_whose_network_comes_late_renders_for_everybody(tmp_path: Path) -> None:
    with computers(tmp_path, "ada", "grace", forking=True) as (ada, grace):
        # given a node that starts before its machine has a network, and renders what is submitted there
        grace.has_network("")
        ada.joins("mesh join")
        node = grace.is_let_in(ada.types("mesh invite"), "--listen '*'")
        assert address_in(node).startswith("127.0.0.1:")
        grace.does(f"mesh submit scene.glb --frames 1-2 -o frames {CHEAP}")
        # when the network is up, and when it is another one
        with ada.client() as client:
            for address in ("127.0.0.2", "127.0.0.3"):
                grace.has_network(address)
                wait_for_address(client, address)
        # then the others know where it is, and get the frames from there
        ada.does("mesh collect scene -o frames")
        assert ada.files("frames") == grace.files("frames")


def test_who_finds_nobody_says_so_and_leaves_their_jobs_to_them_until_told_otherwise(tmp_path: Path) -> None:
    with computers(tmp_path, "ada", "grace", forking=True) as (ada, grace):
        # given a machine in another subnet, whose plug is pulled as soon as it is a member
        there = address_in(ada.joins(f"mesh join {FAR}"))
        grace.is_let_in(ada.types("mesh invite"), f"--at {there} {FAR}")
        grace.dies()
        # then it finds the others again, though nobody says where they are
        grace.joins(f"mesh join {FAR}")
        with ada.client() as client:
            wait_for_mesh(client, "ada", "grace")
            # and when both go off before a job of ada's is done (they are busy, or it could end first)
            grace.does("mesh busy")
            ada.does(f"mesh busy && mesh submit scene.glb --frames 1-{FRAMES} --detach {CHEAP}")
            wait_for(client, lambda status: status.jobs[0].durable)
        grace.dies()
        ada.dies()
        # it says that it finds nobody, and renders nothing that ada may be at
        node = grace.joins(f"mesh join {FAR}")
        grace.does("mesh free")
        node.until("no other node answers. Jobs wait until one does")
        assert "no other node answers" in grace.does("mesh status --once")
        assert " idle" in grace.does("mesh nodes")
        # until somebody runs the command that it proposes
        grace.does(grace.types("mesh jobs").proposed("retry"))
        grace.does("mesh collect scene")
        assert len(grace.files("renders")) == 2 * FRAMES


def test_a_node_behind_a_firewall_renders_with_the_others_and_needs_no_setting(tmp_path: Path) -> None:
    with computers(tmp_path, "ada", "grace", "linus", forking=True) as (ada, grace, linus):
        ada.joins("mesh join")
        linus.is_let_in(ada.types("mesh invite"))
        # given a node that nobody can dial where it says that it is
        grace.is_let_in(ada.types("mesh invite"), "--advertise 127.0.0.1:1")
        # when the others need what only it has
        grace.does(f"mesh submit scene.glb --frames 1-99999 --detach {CHEAP}")
        # then all render, also whoever is reached by it through another node only
        with linus.client() as client:
            wait_for(client, lambda status: all(node.frames_done > 1 for node in status.nodes))
