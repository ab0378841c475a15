"""A laptop leaves the office, and uses the farm over a real WireGuard tunnel as the manual describes."""

from __future__ import annotations

import os
import shlex
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

from mesh.api.terms import JobTerms
from tests.integration.test_commands import mesh_command
from tests.integration.test_processes import submit_naps
from tests.journeys.computers import wait_until
from tests.support.manual_pages import page
from tests.support.real_nodes import is_done, wait_for
from tools.harness.namespaces import Network
from tools.harness.processes import start_node, wait_for_members

ONLY_THE_TUNNEL = """
table inet internet {
  chain incoming {
    type filter hook input priority 0
    iifname "wan" udp dport 51820 accept
    iifname "wan" drop
  }
}
"""


def wg(*arguments, text=""):
    return subprocess.run(["wg", *arguments], input=text, capture_output=True, text=True, check=True).stdout


def tunnel(ends, folder, stack):
    """Connect two machines as 100.64.0.1 and 100.64.0.2, over a cable that carries nothing else."""
    ends[0].ip("link", "add", "wan", "type", "veth", "peer", "name", "wan", "netns", ends[1].path)
    keys = {number: wg("genkey") for number in (1, 2)}
    for number, machine in enumerate(ends, 1):
        other, device, key = 3 - number, f"wg{os.getpid()}-{number}", folder / f"key{number}"
        machine.ip("address", "add", f"10.78.0.{number}", "peer", f"10.78.0.{other}", "dev", "wan")
        machine.ip("link", "set", "wan", "up")
        machine.run("nft", "-f", "-", package="nftables", text=ONLY_THE_TUNNEL)
        command = [*machine.within, "wireguard-go", "--foreground", device]
        process = stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL))
        stack.callback(process.terminate)
        wait_until(Path(f"/var/run/wireguard/{device}.sock").exists, lambda: "wireguard-go did not start")
        key.write_text(keys[number])
        peer = ("peer", wg("pubkey", text=keys[other]).strip(), "endpoint", f"10.78.0.{other}:51820")
        wg(
            "set",
            device,
            "listen-port",
            "51820",
            "private-key",
            key,
            *peer,
            "allowed-ips",
            f"100.64.0.{other}",
        )
        machine.ip("address", "add", f"100.64.0.{number}/32", "dev", device)
        machine.ip("link", "set", device, "up", "multicast", "off")
        machine.ip("route", "add", f"100.64.0.{other}", "dev", device)


@pytest.mark.needs("nft", "nsenter", "wg", "wireguard-go")
@pytest.mark.skipif(os.geteuid() != 0 or not os.path.exists("/dev/net/tun"), reason="tunnels need root")
def test_a_job_says_that_the_farm_is_out_of_reach_and_its_remedy_works(tmp_path, monkeypatch):
    monkeypatch.setenv("MESH_TEST_ENGINES", "1")
    (scene := tmp_path / "shot.txt").write_text("scene")
    with Network(("office", "render", "laptop")) as network, ExitStack() as stack:

        def start(name, *arguments, code=None):
            node = start_node(name, tmp_path / name, *arguments, code=code, within=network.within(name))
            stack.callback(node.end)
            return node

        def on_laptop(*arguments):
            done = mesh_command(tmp_path / "laptop", *map(str, arguments))
            assert done.returncode == 0, done.stderr
            return done.stdout + done.stderr

        # Given a laptop that joined in the office, and now has only a tunnel to one machine there
        with start("office", "--create").connect() as office:
            code = office.invite(2, 1.0)
        start("render", code=code)
        laptop = start("laptop", code=code)
        wait_for_members(laptop, 3)
        laptop.end()
        network.unplug("laptop")
        tunnel([network.machine("office"), network.machine("laptop")], tmp_path, stack)
        laptop = start("laptop")
        with laptop.connect() as client:
            wait_for(client, lambda status: len(status.nodes) == 3)

        # When it submits a job, then the job names the machines and the remedy
        job = ("--engine", "sleep", "--frames", "1-2", "--on", "office,render", "--detach")
        for said in (on_laptop("submit", scene, *job), on_laptop("jobs"), on_laptop("show", "shot")):
            assert "this machine cannot reach office and render" in said
            assert "`mesh join --at HOST`" in said

        # And after the manual's commands, even the machine outside the VPN renders it
        on_laptop("edit", "shot", "--on", "render")
        leave, join = (shlex.split(line)[1:] for line in page("docs/vpn.md").commands())
        on_laptop(*leave)
        laptop.end()
        laptop = start("laptop", *join[1:])
        wait_for_members(laptop, 3)
        assert "cannot reach" not in on_laptop("jobs")
        on_laptop("collect", "shot", "-o", tmp_path / "frames")
        assert len({file.stem for file in (tmp_path / "frames").iterdir()}) == 2

        # And the two connect to each other, which a job needs if the laptop holds its work
        with laptop.connect() as client:
            job = submit_naps(client, tmp_path, frames=2, milliseconds=1, terms=JobTerms(on=("render",)))
            wait_for(client, is_done(job))

        # And the address is remembered, but a seed also works without that
        laptop.end()
        wait_for_members(laptop := start("laptop"), 3)
        laptop.end()
        (laptop.paths.identity / "peers").unlink()
        laptop.paths.config_file.write_text(page("docs/vpn.md").blocks("toml")[0])
        wait_for_members(start("laptop"), 3)
