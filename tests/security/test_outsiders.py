"""Who is no member tries a real node: a stranger on the network, another user of its machine, a web page."""

from __future__ import annotations

import http.client
import os
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
import trio

from mesh.config.settings import DiscoveryConfig
from mesh.identity.errors import NotInvited
from mesh.identity.folder import found_mesh
from mesh.identity.identity import Identity, joiner_context, key_file
from mesh.identity.invites import new_code
from mesh.net.discovery.beacons import listen_for_meshes
from mesh.net.errors import DoorBusy
from mesh.net.services.join_endpoint import GUESSES_PER_MINUTE
from mesh.net.transport.websocket import HungUp
from mesh.wire.seal import Sealer
from tests.security.attacker import (
    Line,
    joins,
    keys_of,
    who_is_there,
)
from tests.security.people import address_of, ended
from tests.support.members import member
from tests.support.real_nodes import PATIENCE
from tools.harness.processes import NodeProcess, running_mesh, start_node


@pytest.fixture(scope="module")
def port() -> int:
    """For browsers."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        return int(free.getsockname()[1])


@pytest.fixture(scope="module")
def ada(port: int) -> Iterator[NodeProcess]:
    """Its data folder was open to every user, as are those above it."""
    with tempfile.TemporaryDirectory() as name:
        home = Path(name, "ada")
        home.mkdir()
        for folder in (home, home.parent):
            folder.chmod(0o755)
        (home / "mesh.toml").write_text(f"[control]\nport = {port}\n")
        with running_mesh(home.parent, ("ada",)) as nodes:
            yield nodes["ada"]


def test_beacons_tell_anybody_of_the_mesh(ada: NodeProcess) -> None:
    address = address_of(ada)
    heard = trio.run(
        listen_for_meshes, DiscoveryConfig(loopback_only=True), PATIENCE, lambda one: one.address == address
    )
    assert ("ada-mesh", address) in {(one.beacon.mesh_name, one.address) for one in heard}


def test_a_stranger_is_not_listened_to(ada: NodeProcess, tmp_path: Path) -> None:
    # given a mesh of the same name, and a program that does not care whom it talks to
    stranger = found_mesh(tmp_path / "identity", "ada-mesh", "ada")

    def speaks(who: Identity) -> None:
        context = joiner_context()
        context.load_cert_chain(who.folder / "node.crt", key_file(who.folder))
        with closing(Line(context, ada)) as open_line:
            open_line.say()

    speaks(member(tmp_path, keys_of(ada), "bob"))
    with pytest.raises(HungUp):
        speaks(stranger)
    assert who_is_there(ada, stranger.gossip_keys[0]) is None


def test_a_datagram_shows_nothing_without_the_key(ada: NodeProcess) -> None:
    keys = keys_of(ada)
    overheard = who_is_there(ada, keys.gossip_keys[0])
    assert overheard is not None
    assert keys.public_key in Sealer(keys.gossip_keys).unseal(overheard)
    assert keys.public_key not in overheard


def test_who_guesses_codes_has_to_wait_and_nobody_else(ada: NodeProcess) -> None:
    with ada.connect() as client:
        code = client.invite(1, 1.0)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(trio, "open_tcp_stream", partial(trio.open_tcp_stream, local_address="127.0.0.2"))
        for _ in range(GUESSES_PER_MINUTE):
            with pytest.raises(NotInvited):
                joins(ada, "eve", str(new_code(keys_of(ada).fingerprint)))
        with pytest.raises(DoorBusy):
            joins(ada, "eve", code)
    assert joins(ada, "bob", code).mesh_name == "ada-mesh"


def test_no_invite_is_spent_on_a_node_whose_port_is_taken(ada: NodeProcess, tmp_path: Path) -> None:
    with ada.connect() as client:
        code = client.invite(1, 1.0)
    host, taken = address_of(ada)
    carl = start_node(
        "carl", tmp_path, "--loopback", "--port", str(taken), "--at", f"{host}:{taken}", code=code
    )
    assert str(taken) in ended(carl)
    assert joins(ada, "carl", code).mesh_name == "ada-mesh"


PRYING = """
import os, socket, sys
os.setgroups([]); os.setgid(int(sys.argv[1])); os.setuid(int(sys.argv[1]))
for path in sys.argv[2:]:
    try:
        socket.socket(socket.AF_UNIX).connect(path) if path.endswith("socket") else os.open(path, os.O_RDONLY)
        print(path)
    except OSError:
        pass
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can be another user")
def test_another_user_opens_nothing_of_the_node(ada: NodeProcess) -> None:
    paths = [ada.home.parent, ada.home, *ada.home.rglob("*")]

    def opened_by(user: int) -> set[Path]:
        said = subprocess.check_output([sys.executable, "-c", PRYING, str(user), *paths], text=True)
        return set(map(Path, said.splitlines()))

    assert opened_by(0) > {
        ada.paths.control / "socket",
        ada.paths.control_token,
        key_file(ada.paths.identity),
    }
    assert opened_by(65534) == {ada.home.parent}


def test_a_web_page_needs_the_token_and_the_host_name(ada: NodeProcess, port: int) -> None:
    def answer(**headers: str) -> int:
        with closing(http.client.HTTPConnection("127.0.0.1", port)) as browser:
            browser.request("GET", "/v1/status", headers=headers)
            return browser.getresponse().status

    token = f"Bearer {ada.paths.control_token.read_text()}"
    assert answer(Authorization=token) == 200
    assert answer() == answer(Authorization="Bearer guessed") == 403
    assert answer(Authorization=token, Host=f"evil.example:{port}") == 403
