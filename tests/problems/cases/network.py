"""Machines and sites that cannot reach each other."""

from __future__ import annotations

import time
from datetime import datetime, timedelta
from unittest.mock import patch

from mesh.model.problems.kinds import network as kinds
from mesh.sites.diagnosis import Diagnosis, FailureCause
from tests.problems.lab import Lab
from tests.problems.machine_steps import SETTLE_SECONDS, during, id_of, kill, restart_with
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK

WITHOUT_CASE = {"network-other-mesh", "site-lacks-relay"}
"""Loopback has neither. tests/system/test_networks.py has the first, and tests/sim/test_networks.py the second."""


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


@case(kinds.site_unreachable)
def another_site_loses_its_power(lab: Lab) -> Situation:
    restart_with(lab, RACK, "[site]\npath = 'berlin'")
    restart_with(lab, DESK, "[site]\npath = 'paris'")
    time.sleep(SETTLE_SECONDS)
    kill(lab, RACK)
    return Situation("berlin", otherwise=lambda: lab.start(RACK))


@case(kinds.link_closed)
def a_link_opens_in_three_hours(lab: Lab) -> Situation:
    opens = datetime.fromtimestamp(time.time()) + timedelta(hours=3)
    url = next(node.address for node in lab.client(RACK).status().nodes if node.is_me)
    link = f"[[site.links]]\nurl = '{url}'\nhours = '{opens:%H:%M}-{opens + timedelta(hours=1):%H:%M}'"
    return Situation(url, otherwise=restart_with(lab, DESK, link))
