"""Several sites on one computer: who reaches whom through their routers, and that nothing is left of them."""

from __future__ import annotations

import errno
import hashlib
import os
import random
import re
import signal
import struct
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import psutil
import pytest

from mesh.api.bodies.core import SceneFile, SubmitRequest
from mesh.control.client import Client
from mesh.engines.sleep import PLANES, Options, Sleep
from mesh.model.status import MeshStatus
from mesh.model.traits import Picture
from tests.support.manual_pages import page
from tests.support.real_nodes import PATIENCE, is_done, job_in, wait_for
from tools.harness.fork_server import run_mesh
from tools.harness.jobs import engine_parts
from tools.harness.processes import NodeProcess, start_node
from tools.sites.__main__ import find_keeper
from tools.sites.keeper import ROOM
from tools.sites.network import Inbound, Outbound, Site, Sites
from tools.sites.nodes import joined, name_of, unseen

pytestmark = [
    pytest.mark.skipif(os.geteuid() != 0, reason="sites are network namespaces, which only root may make"),
    pytest.mark.needs("nft"),
]
RTT = 0.04
FRAMES = 60
SILENCE = 1.0
"""Seconds to wait for an answer that must not come. One that must come can be late, because the cables are processes."""
_ANSWER = """\
import socket, sys
server = socket.create_server(("", int(sys.argv[1])))
print("listening", flush=True)
while True:
    connection, address = server.accept()
    connection.sendall(address[0].encode())
    connection.close()
"""
"""Tells whoever calls where the call came from."""
_CALL = """\
import socket, sys, time
began = time.monotonic()
with socket.create_connection((sys.argv[1], int(sys.argv[2])), float(sys.argv[3])) as connection:
    print(time.monotonic() - began, connection.recv(99).decode())
"""


@pytest.fixture(scope="module")
def sites() -> Iterator[Sites]:
    described = [Site("paris", 2, Inbound.FORWARDED), Site("cloud", 1, Inbound.OPEN), Site("home", 2)]
    with ExitStack() as servers, Sites(described, rate="50mbit", rtt=RTT) as made:
        for machine in made.machines:
            command = [*made.within(machine), sys.executable, "-c", _ANSWER, str(made.port(machine))]
            server = servers.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
            assert server.stdout is not None
            assert server.stdout.readline() == b"listening\n"
        yield made


def call(
    sites: Sites, caller: str, address: str, port: int, seconds: float = PATIENCE
) -> tuple[float, str] | None:
    """How long it took to get through, and where the call came from; None where nobody answered."""
    done = subprocess.run(
        [*sites.within(caller), sys.executable, "-c", _CALL, address, str(port), str(seconds)],
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        return None
    took, seen = done.stdout.split()
    return float(took), seen


@pytest.mark.parametrize(
    ("caller", "called", "seen"),
    [
        ("home/1", "paris/1", "203.0.113.3"),
        ("home/1", "paris/2", "203.0.113.3"),
        ("home/2", "cloud/1", "203.0.113.3"),
        ("cloud/1", "paris/2", "10.78.2.1"),
        ("paris/1", "home/1", None),
        ("cloud/1", "home/2", None),
    ],
)
def test_a_site_is_entered_as_its_router_lets_in(
    sites: Sites, caller: str, called: str, seen: str | None
) -> None:
    answer = call(sites, caller, sites.outside(called), sites.port(called), PATIENCE if seen else SILENCE)
    assert (None if answer is None else answer[1]) == seen
    assert answer is None or answer[0] >= RTT


def test_machines_of_one_site_reach_each_other_at_addresses_that_others_have_too(sites: Sites) -> None:
    assert sites.address("home/1") == sites.address("paris/1")
    for site in ("home", "paris"):
        answer = call(sites, f"{site}/1", sites.address(f"{site}/2"), sites.port(f"{site}/2"))
        assert answer is not None
        assert answer[1] == sites.address(f"{site}/1")


def test_a_line_can_be_dead_for_a_while(sites: Sites) -> None:
    sites.cut_off("paris")
    assert call(sites, "home/1", sites.outside("paris/1"), sites.port("paris/1"), SILENCE) is None
    sites.heal("paris")
    assert call(sites, "home/1", sites.outside("paris/1"), sites.port("paris/1")) is not None


def test_a_job_outlives_the_site_that_submitted_it(tmp_path: Path) -> None:
    # given two sites that nobody can enter, and a third one through which they reach each other
    described = [Site("paris", 1, Inbound.FORWARDED), Site("berlin", 2), Site("home", 1)]
    with Sites(described, rate="50mbit", rtt=RTT) as made, joined(made, tmp_path) as nodes:
        assert not unseen(nodes, PATIENCE)
        with nodes["home/1"].connect() as home, nodes["berlin/1"].connect() as berlin:
            # A route that is guessed in the first seconds can lead through berlin-2 as well, until it is shortened.
            wait_for(berlin, lambda status: _relay_to(status, "home-1") == "paris-1")
            # and a job of home's, of which berlin renders a part
            job = _submit(home, tmp_path, 6_000_000, Options(500, last_step=1))
            wait_for(berlin, lambda status: _is_at_work(status, "berlin-2", job))
            # when the line of home is dead in the middle of it
            made.cut_off("home")
            # then the others end it
            wait_for(berlin, is_done(job))
        # and the third site collects every frame, as one node alone would have rendered it
        _mesh(nodes["paris/1"], "collect", job, "-o", str(tmp_path / "out" / "nap.####"))
        for frame in range(1, FRAMES + 1):
            pixels = b"".join(struct.pack("3f", 0, frame, bucket) * 16 * 16 for bucket in range(16))
            assert (tmp_path / "out" / f"nap.{frame:04}.txt").read_text() == hashlib.sha256(
                pixels
            ).hexdigest()
        # and a check says what works and what does not
        said = _mesh(nodes["berlin/1"], "sites", "check", ends_with=1)
        assert "and reach it through paris-1" in said
        assert "The site paris answers without a relay" in said
        assert "The site home does not answer" in said
        # and at home it points to the line
        with nodes["home/1"].connect() as home:
            wait_for(home, lambda status: sum(node.out_of_reach for node in status.nodes) == 3)
        assert "check the internet connections of this site" in _mesh(
            nodes["home/1"], "sites", "check", ends_with=1
        )
        # also where nothing does
        assert "The site paris does not answer" in _mesh(nodes["home/1"], "sites", "check", ends_with=1)


def test_laptops_join_with_a_code_and_an_address_whatever_their_networks_let_out(tmp_path: Path) -> None:
    # given a studio of which TCP port 443 is all that can be reached, and the same private addresses everywhere
    described = [
        Site("studio", 2, Inbound.WEB),
        Site("home", 1),
        Site("hotel", 1, outbound=Outbound.WEB),
        Site("firm", 1, outbound=Outbound.PROXY),
    ]
    # when they join, and nobody says where he stands
    with Sites(described, rtt=RTT) as made, joined(made, tmp_path, named=False) as nodes:
        assert call(made, "firm/1", made.outside("studio/1"), 443, SILENCE) is None
        # then each laptop is a site, which the others reach through the studio
        for laptop in made.machines[2:]:
            with nodes[laptop].connect() as client:
                wait_for(
                    client,
                    lambda status: (
                        sum(one.through == "studio-1" and not one.is_me for one in status.nodes) == 3
                    ),
                )
        home, listed = nodes["home/1"], _mesh(nodes["home/1"], "nodes")
        assert listed.count("through studio-1") == 3
        assert "no connection from outside yet, up for less than an hour" in _mesh(home, "sites")
        # and each renders what another one submits for its site
        scene = tmp_path / "scene"
        scene.write_bytes(random.Random(1).randbytes(2_000_000))
        submit = ("submit", str(scene), "--engine", "sleep", "--last-step", "1", "--frames", "1-2")
        for giver, taker in (("home", "firm"), ("firm", "hotel"), ("hotel", "home")):
            node, site = nodes[f"{giver}/1"], f"behind-{made.outside(f'{taker}/1')}"
            _mesh(
                node, *submit, "--name", taker, "--site", site, "-o", str(tmp_path / "out" / f"{taker}.####")
            )
            assert (tmp_path / "out" / f"{taker}.0002.txt").exists()
            with node.connect() as client:
                job = next(one for one in client.status().jobs if one.name == taker)
            assert [share.name for share in job.shares] == [f"{taker}-1"]
        # and who mistypes a site is told which there are
        assert site in _mesh(home, *submit, "--site", "hotle", "--detach", "--json")
        # and a laptop that is started again needs to be told nothing
        home.end()
        nodes["home/1"] = start_node("home-1", home.home, within=made.within("home/1"))
        assert not unseen(nodes, PATIENCE)


def test_all_nodes_of_a_site_join_with_the_same_link_and_no_address(tmp_path: Path) -> None:
    described = [Site("studio", 1, Inbound.WEB), Site("firm", 2, outbound=Outbound.PROXY)]
    with Sites(described, rtt=RTT) as made, ExitStack() as stack:
        link = f'url = "{made.door("studio/1")}"\nproxy = "{made.environment("firm/1")["https_proxy"]}"\n'
        nodes, code = dict[str, NodeProcess](), None
        for machine in made.machines:
            home, site = tmp_path / machine, made.site_of(machine).path
            home.mkdir(parents=True)
            (home / "mesh.toml").write_text(
                f'[site]\npath = "{site}"\n' + (f"[[site.links]]\n{link}" if code else "")
            )
            found = () if code else ("--found",)
            nodes[machine] = start_node(
                name_of(machine), home, *found, code=code, within=made.within(machine)
            )
            stack.callback(nodes[machine].end)
            # the first of the firm by its link, the second at the first
            with nodes[machine].connect() as client:
                code = code or client.invite(2, 1.0)
                wait_for(client, lambda status: sum(not one.offline for one in status.nodes) == len(nodes))
        assert not unseen(nodes, PATIENCE)


def test_one_machine_that_gets_out_is_enough_for_its_site(tmp_path: Path) -> None:
    # given a site that nobody can enter, and that only its first machine may leave
    described = [
        Site("paris", 1, Inbound.FORWARDED),
        Site("berlin", 2, outbound=Outbound.GATEWAY),
        Site("home", 1),
    ]
    with Sites(described, rtt=RTT) as made, joined(made, tmp_path) as nodes:
        assert call(made, "berlin/2", made.outside("paris/1"), made.port("paris/1"), SILENCE) is None
        assert not unseen(nodes, PATIENCE)
        # when somebody at home submits for the other one
        scene = tmp_path / "scene"
        scene.write_bytes(random.Random(1).randbytes(2_000_000))
        engine = ("--engine", "sleep", "--last-step", "1", "--frames", "1-2")
        _mesh(
            nodes["home/1"], "submit", str(scene), *engine, "--on", "berlin-2", "-o", f"{tmp_path}/nap.####"
        )
        # then that one renders
        assert (tmp_path / "nap.0002.txt").exists()
        assert "and reach it through berlin-1" in _mesh(nodes["berlin/2"], "sites", "check")


def test_where_nobody_wants_to_be_a_relay_the_check_names_what_helps(tmp_path: Path) -> None:
    # given a laptop, and one node that it can dial and that is never to be a relay
    described = [Site("paris", 1, Inbound.FORWARDED), Site("home", 1)]
    with Sites(described, rtt=RTT) as made, joined(made, tmp_path, "--relay", "never") as nodes:
        paris, home = nodes["paris/1"], nodes["home/1"]
        with home.connect() as client:
            wait_for(
                client, lambda _: any(one.outside for site in client.sites().sites for one in site.nodes)
            )
            # when what the check proposes is done
            said = " ".join(_mesh(home, "sites", "check", ends_with=1).split())
            proposed = re.search(r"start paris-1 with `mesh join (.*?)`", said)
            assert proposed, said
            paris.end()
            place = ("--site", "paris", "--port", str(made.port("paris/1")))
            nodes["paris/1"] = start_node(
                "paris-1", paris.home, *place, *proposed[1].split(), within=made.within("paris/1")
            )
            # then the laptop is reached through it
            wait_for(client, lambda _: client.sites().sites[0].nodes[0].via == ("paris-1",))


def test_a_site_behind_a_slow_link_is_left_out(tmp_path: Path) -> None:
    # given a site that can keep the copies of a submission itself, and a line that takes five minutes for the scene
    described = [Site("paris", 3, Inbound.FORWARDED), Site("home", 1, rate="2mbit")]
    with Sites(described, rtt=RTT) as made, joined(made, tmp_path, "--threads", "1") as nodes:
        assert not unseen(nodes, PATIENCE)
        with nodes["paris/1"].connect() as paris:
            # when the job takes less than two
            job = _submit(paris, tmp_path, 75_000_000, Options(5000, last_step=1))
            wait_for(paris, lambda status: (one := job_in(status, job)) is not None and bool(one.left_out))
        assert re.search(r"left out .*home", _mesh(nodes["paris/1"], "show", job))


def _submit(client: Client, folder: Path, size: int, options: Options) -> str:
    """A job of the engine that sleeps, with a scene of so many bytes that nothing makes smaller; its id."""
    scene = folder / "scene"
    scene.write_bytes(random.Random(1).randbytes(size))
    stored = client.put_blob(scene, "scene")
    picture = Picture(64, 64, 16, PLANES, ("*.txt", "*.pieces.txt"), has_last_step=True)
    request = SubmitRequest(
        name="naps",
        submitter="tester@here",
        files=(SceneFile("scene", stored.blob, stored.size),),
        entry="scene",
        frames=tuple(range(1, FRAMES + 1)),
        **engine_parts(Sleep(), picture, options),
    )
    return client.submit(request).job.hex()


def _mesh(node: NodeProcess, *arguments: str, ends_with: int = 0) -> str:
    """What the command says to that node's user, in one line."""
    done = run_mesh(node.environment, *arguments, timeout=PATIENCE)
    assert done.returncode == ends_with, done.stdout + done.stderr
    return " ".join(done.stdout.split())


def _relay_to(status: MeshStatus, name: str) -> str:
    return next(node.through for node in status.nodes if node.name == name)


def _is_at_work(status: MeshStatus, name: str, job: str) -> bool:
    """Whether that node has rendered some of the job, which would outlive its submitter by now."""
    one = job_in(status, job)
    return one is not None and one.durable and any(share.name == name for share in one.shares)


def does(*arguments: str) -> str:
    done = subprocess.run(
        [sys.executable, "-m", "tools.sites", *arguments], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_nothing_is_left_of_sites_that_are_killed(tmp_path: Path) -> None:
    does("up", "paris:1", "home:1", "--no-nodes")
    keeper = find_keeper()
    assert keeper is not None
    # given a program that hears no signal, and a file that it keeps
    does(
        *("run", "home/1", "sh", "-c"),
        f"touch $MESH_HOME/kept; (trap '' TERM HUP; exec sleep {int(PATIENCE)}) >{tmp_path}/out 2>&1 & echo $!",
    )
    inside = keeper.children(recursive=True)
    keeper.send_signal(signal.SIGKILL)
    _, alive = psutil.wait_procs([keeper, *inside], PATIENCE)
    assert not alive
    assert not ROOM.exists()
    assert find_keeper() is None


def test_a_line_is_cut_and_healed() -> None:
    def gets_through(address: str, seconds: float) -> bool:
        """Nobody listens there, but a refusal is an answer."""
        knock = f"import socket; s = socket.socket(); s.settimeout({seconds}); print(s.connect_ex(({address!r}, 9)))"
        return int(does("run", "home/1", sys.executable, "-c", knock)) == errno.ECONNREFUSED

    try:
        (address,) = re.findall(r"reach it at ([\d.]*\d)", does("up", "paris:1:open", "home:1", "--no-nodes"))
        does("cut", "paris")
        assert not gets_through(address, SILENCE)
        does("heal", "paris")
        assert gets_through(address, PATIENCE)
    finally:
        does("down")


def test_the_manual_s_page_on_several_sites_can_be_followed() -> None:
    commands = page("docs/sites.md").section("Try it on one machine").commands()
    up, *others = (command.removeprefix(".venv/bin/python -m tools.sites ") for command in commands)
    assert others[-1] == "down"
    try:
        said = does(*up.split())
        assert "does not see" not in said
        shown = [does(*command.split()) for command in others[:-1]]
        assert all(site in shown[0] for site in ("paris", "berlin", "home"))
    finally:
        does("down")
    assert find_keeper() is None
