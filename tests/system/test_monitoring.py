"""`mesh doctor` with a real firewall and an older release, and the metrics with a real Prometheus."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest

from mesh.model.doctor import Severity
from tests.journeys.computers import wait_until
from tests.journeys.test_monitoring import get
from tests.support.manual_pages import page
from tools.harness.namespaces import Network
from tools.harness.ports import free_port
from tools.harness.processes import LOOPBACK, running_mesh, start_node, wait_for_members

FIREWALL = """
table inet office {
  chain incoming {
    type filter hook input priority 0
    tcp dport 7401 tcp flags syn drop
    udp dport 7402 drop
  }
}
"""
SLOW_CLOCK = """
import os, time
real = time.time_ns
time.time_ns = lambda: real() - 90 * 10**9 * os.path.exists({flag!r})
"""


def findings(node, *machines):
    with node.connect() as client:
        results = client.doctor(machines).results
    return [
        one for one in results if one.severity is not Severity.OK and one.check not in ("disk", "root-key")
    ]


@pytest.mark.needs("nft", "nsenter")
@pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")
def test_the_doctor_finds_a_firewall_and_a_wrong_clock_and_its_commands_open_the_ports(tmp_path):
    flag = tmp_path / "slow"
    flag.touch()
    (tmp_path / "sitecustomize.py").write_text(SLOW_CLOCK.format(flag=str(flag)))
    with Network(("ada", "grace")) as network, ExitStack() as stack:

        def on_grace(command, text=""):
            subprocess.run([*network.within("grace"), "sh", "-c", command], input=text, text=True, check=True)

        on_grace("nft -f -", FIREWALL)
        ada = start_node("ada", tmp_path / "ada", "--create", within=network.within("ada"))
        stack.callback(ada.end)
        with ada.connect() as client:
            code = client.invite(1, 1.0)
        at, slow = ("--at", network.address("ada")), {"PYTHONPATH": str(tmp_path)}
        grace = start_node(
            "grace", tmp_path / "grace", *at, code=code, environment=slow, within=network.within("grace")
        )
        stack.callback(grace.end)
        for node in (ada, grace):
            wait_for_members(node, 2)
        on_grace("nft add rule inet office incoming udp dport 7401 drop")

        with ThreadPoolExecutor() as pool:
            from_itself = pool.submit(findings, grace, "grace")
            found = findings(ada, "grace")

        assert [(one.check, one.message[:3]) for one in found] == [
            ("firewall", "TCP"),
            ("firewall", "UDP"),
            ("multicast", "It "),
            ("clocks", "Its"),
        ]
        assert "1:30 behind ada" in found[3].message
        own = [one.fix.partition(" Only ada has tried") for one in from_itself.result()]
        assert [fix for fix, _, _ in own] == [one.fix for one in found[:3]]
        assert [bool(doubt) for _, doubt, _ in own] == [True, True, False]

        for one in found[:3]:
            on_grace(re.search(r"`(sudo nft [^`]+)`", one.fix)[1].replace("sudo ", ""))
        flag.unlink()
        assert findings(ada) == []


def test_the_doctor_probes_a_node_of_an_older_release_and_proposes_the_upgrade(tmp_path, old):
    with running_mesh(tmp_path, ("ada",)) as nodes, ExitStack() as stack:
        with nodes["ada"].connect() as client:
            code = client.invite(1, 1.0)
        grace = start_node("grace", tmp_path / "grace", *LOOPBACK, code=code, python=old)
        stack.callback(grace.end)
        wait_for_members(nodes["ada"], 2)
        assert {one.check for one in findings(nodes["ada"], "grace")} - {"engines"} == {"node", "releases"}

        grace.end()
        upgraded = start_node("grace", tmp_path / "grace", *LOOPBACK)
        stack.callback(upgraded.end)
        wait_for_members(upgraded, 2)
        assert findings(upgraded) == []


# Debian's package starts a server on the network, so the tests do not install it.
@pytest.mark.skipif(not shutil.which("promtool"), reason="put prometheus and promtool in PATH to run this")
def test_prometheus_scrapes_a_node_with_the_configuration_in_the_manual(tmp_path):
    manual, port, web = page("docs/monitoring.md").section("Metrics"), free_port(), free_port()
    (tmp_path / "ada").mkdir()
    (tmp_path / "ada" / "mesh.toml").write_text(manual.blocks("toml")[0].replace("9401", str(port)))
    scraping = "global: {scrape_interval: 1s}\n" + manual.blocks("yaml")[0].replace("9401", str(port))
    (tmp_path / "prometheus.yml").write_text(scraping)
    command = [
        "prometheus",
        "--config.file=prometheus.yml",
        "--storage.tsdb.path=data",
        f"--web.listen-address=127.0.0.1:{web}",
    ]

    def alive():
        with suppress(OSError, ValueError):
            answer = json.loads(get(web, "/api/v1/query?query=sum(mesh_node_up)")[1])
            return [one["value"][1] for one in answer["data"]["result"]] == ["1"]

    with (
        subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.DEVNULL) as prometheus,
        ExitStack() as stack,
    ):
        stack.callback(prometheus.terminate)
        stack.enter_context(running_mesh(tmp_path, ("ada",)))
        wait_until(alive, lambda: get(web, "/api/v1/targets")[1])
        subprocess.run(
            ["promtool", "check", "metrics"], input=get(port, "/metrics")[1], text=True, check=True
        )
