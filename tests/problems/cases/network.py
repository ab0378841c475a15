"""Machines and sites that cannot reach each other."""

from __future__ import annotations

import time
from dataclasses import replace
from unittest.mock import patch

from mesh.model.ids import NodeId
from mesh.model.problems.kinds import network as kinds
from mesh.net.discovery.beacons import Beacon, ReceivedBeacon
from mesh.node.network.monitor import NetworkMonitor
from mesh.node.presence.metadata import NodeMetadata
from mesh.sites.diagnosis import Diagnosis, FailureCause
from mesh.sites.events import NOWHERE
from tests.problems.lab import Lab
from tests.problems.machine_steps import (
    SETTLE_SECONDS,
    block_connections,
    closed_link_to_rack,
    during,
    id_of,
    kill,
    restart_with,
)
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK


@case(kinds.alone)
def the_only_other_machine_dies(lab: Lab) -> Situation:
    kill(lab, RACK)
    return Situation("", otherwise=lambda: lab.start(RACK))


@case(kinds.blocked)
def a_firewall_drops_connections(lab: Lab) -> Situation:
    """Loopback has no firewall, so the diagnosis is given. The generated networks check that it is true."""
    rack, firewall = id_of(lab, RACK), Diagnosis(FailureCause.FIREWALL, ("192.0.2.5", 7401))
    during(lab, patch("mesh.node.status.machine_problems.diagnose", return_value=firewall))
    kill(lab, RACK)
    return Situation(rack, otherwise=lambda: lab.start(RACK))


@case(kinds.no_connection)
def a_firewall_lets_only_gossip_pass(lab: Lab) -> Situation:
    unblock = block_connections(lab)
    lab.submit()
    return Situation(id_of(lab, RACK), otherwise=unblock)


@case(kinds.site_unreachable)
def another_site_loses_its_power(lab: Lab) -> Situation:
    restart_with(lab, RACK, "[site]\npath = 'berlin'")
    restart_with(lab, DESK, "[site]\npath = 'paris'")
    time.sleep(SETTLE_SECONDS)
    kill(lab, RACK)
    return Situation("berlin", otherwise=lambda: lab.start(RACK))


@case(kinds.lacks_relay)
def the_only_machine_that_can_be_dialled_dies(lab: Lab) -> Situation:
    reached = NodeMetadata.reached

    def behind_a_router(metadata, reach):
        reached(metadata, replace(reach, outside=NOWHERE) if reach.site == "paris" else reach)

    during(lab, patch.object(NodeMetadata, "reached", behind_a_router))
    return another_site_loses_its_power.provoke(lab)


@case(kinds.other_mesh)
def a_new_machine_has_created_a_mesh_of_its_own(lab: Lab) -> Situation:
    """Beacons from this machine are ignored, so one is handed in. tests/system/test_networks.py follows the advice."""
    beacon = Beacon(b"m" * 8, NodeId(b"n" * 32), 7401, mesh_name="studio", node_name="ann")
    look = NetworkMonitor.look

    async def hearing(monitor):
        monitor.hear_other_mesh(ReceivedBeacon(beacon, ("192.0.2.5", 7401)))
        await look(monitor)

    silence = during(lab, patch.object(NetworkMonitor, "look", hearing))
    lab.add("solo", "--create")
    return Situation("", seen_on="solo", otherwise=silence)


@case(kinds.link_closed)
def a_link_opens_in_three_hours(lab: Lab) -> Situation:
    url, link = closed_link_to_rack(lab)
    return Situation(url, otherwise=restart_with(lab, DESK, link))
