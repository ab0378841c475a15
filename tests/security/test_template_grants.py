"""What the owner grants one command template reaches that template, and nothing else does."""

from __future__ import annotations

import os
import socket
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from mesh.engines.sandbox.launch import launch
from mesh.system import sandbox
from tests.integration.test_commands import mesh_command
from tests.support.template_jobs import render_each
from tools.harness.processes import running_mesh

LANDLOCK = sandbox.confinement().landlock
pytestmark = pytest.mark.skipif(LANDLOCK < 4, reason="port rules need Linux 6.7")

RUN = [sys.executable, "{scene}", "{output}"]
TRYING = """
import os, sys
from socket import *
with open(sys.argv[1], "w") as frame:
    for name, attempt in {!r}.items():
        try:
            eval(attempt)
            print(name, file=frame)
        except (OSError, KeyError):
            pass
"""
LICENSED = """
import os, socket, sys
try:
    licence = socket.create_connection(("localhost", os.environ["LICENCE_PORT"])).recv(99)
except OSError:
    sys.exit("Could not obtain a license (-98)")
open(sys.argv[1], "wb").write(licence)
"""


class Licence(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        self.request.sendall(b"licensed")


@pytest.fixture(scope="module")
def port() -> Iterator[int]:
    """The port of a mock licence server."""
    with socketserver.TCPServer(("127.0.0.1", 0), Licence) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        yield server.server_address[1]
        server.shutdown()


def test_a_renderer_gets_its_licence_with_the_setting_that_its_failure_names(
    tmp_path: Path, port: int
) -> None:
    table = f"run = {RUN}\noutput = '.txt'\nenv = {{ LICENCE_PORT = {port} }}\n"
    home, scene = tmp_path / "ada", tmp_path / "shot.py"
    home.mkdir()
    (home / "mesh.toml").write_text(
        f"[jobs]\nattempts = 1\n[engines.command.before]\n{table}[engines.command.after]\n{table}ports = [{port}]\n"
    )
    scene.write_text(LICENSED)
    submit = ("submit", str(scene), "-o", f"{tmp_path}/out/", "--engine", "command", "--template")

    with running_mesh(tmp_path, ("ada",)):
        before, after = (mesh_command(home, *submit, name) for name in ("before", "after"))

    message = " ".join((before.stdout + before.stderr).split())
    assert before.returncode and "TCP port to `ports`" in message and "[engines.command.before]" in message
    assert after.returncode == 0, after.stderr
    assert [file.read_text() for file in tmp_path.glob("out/*.txt")] == ["licensed"]


def test_each_template_gets_exactly_its_own_grants(
    tmp_path: Path, port: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    assets, cache = tmp_path / "assets", tmp_path / "cache"
    assets.mkdir()
    cache.mkdir()
    monkeypatch.setenv("TOKEN", "secret")
    monkeypatch.chdir(tmp_path)
    with (
        socket.create_server(("127.0.0.1", 0)) as other,
        socket.create_server("stream", family=socket.AF_UNIX),
        socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as packets,
    ):
        packets.bind("packets")
        packets.listen()
        elsewhere = other.getsockname()
        attempts = {
            "read": f"os.listdir('{assets}')",
            "write": f"open('{cache}/new', 'w')",
            "write-assets": f"open('{assets}/new', 'w')",
            "env": "os.environ['SERVER']",
            "pass-env": "os.environ['TOKEN']",
            "licence": f"create_connection(('localhost', {port})).recv(9)",
            "other-port": f"create_connection({elsewhere})",
            "fast-open": f"socket().sendto(b'x', MSG_FASTOPEN, {elsewhere})",
            "fast-open-message": f"socket().sendmsg([b'x'], [], MSG_FASTOPEN, {elsewhere})",
            "mptcp": "socket(AF_INET, SOCK_STREAM, 262)",
            "udp": "socket(AF_INET, SOCK_DGRAM)",
            "bind": "socket().bind(('127.0.0.1', 0))",
            "listen": "socket().listen()",
            "unix": f"os.chdir('{tmp_path}'), socket(AF_UNIX).connect('stream')",
            "packets": f"os.chdir('{tmp_path}'), socket(AF_UNIX, SOCK_SEQPACKET).connect('packets')",
            "cuda": "(one := socket(AF_UNIX, SOCK_SEQPACKET)).bind(''), one.listen()",
        }
        tables = {
            "open": {"sandbox": False},
            "granted": {"read": [str(assets)], "write": [str(cache)], "ports": [port]},
            "variables": {"env": {"SERVER": "here"}, "pass_env": ["TOKEN"]},
            "any": {"ports": "any"},
            "gpu": {"ports": [port], "gpu": True},
            "plain": {},
        }
        # The template without grants renders after each of the others.
        jobs = [(name, TRYING.format(attempts)) for one in tables for name in (one, "plain")]
        frames = render_each(tmp_path, {name: {"run": RUN, **one} for name, one in tables.items()}, jobs)

    reached = {name: set(frame.split()) for name, frame in zip(tables, frames[::2], strict=True)}
    assert set(frames[1::2]) == {""}
    assert set(attempts) - reached.pop("open") - {"mptcp"} == {
        "env",
        "pass-env",
    }  # not every kernel has MPTCP
    assert reached == {
        "granted": {"read", "write", "licence"},
        "variables": {"env", "pass-env"},
        "any": {"licence", "other-port"},
        "gpu": {"licence", "cuda", "listen", *["packets"] * (LANDLOCK < 9)},
        "plain": set(),
    }


def test_a_failure_names_the_setting_only_in_the_sandbox(tmp_path: Path) -> None:
    tables = {"plain": {"run": RUN}, "open": {"run": RUN, "sandbox": False}}
    read = f"import os; os.listdir('{tmp_path}')"
    hides_refusal = f"try: {read}\nexcept OSError: exit('é' * 2000)"
    scenes = (read, f"open('{tmp_path}/new', 'w')", hides_refusal, "")

    *failures, unrefused, unconfined = render_each(
        tmp_path, tables, [*(("plain", one) for one in scenes), ("open", "")]
    )

    assert failures[0].startswith(f"The sandbox refused to read {tmp_path}: add that to `read`")
    assert failures[1].startswith("The sandbox probably refused") and "`write`, or set" in failures[1]
    assert all(b"`sandbox = false` under [engines.command.plain]" in one.encode()[:1000] for one in failures)
    assert "wrote no .txt file" in unconfined and "sandbox" not in unconfined
    assert "wrote no .txt file" in unrefused and "sandbox" not in unrefused


def test_private_folders_stay_hidden_inside_a_system_folder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    opt, names = tmp_path / "opt", ("studio/data", "studio/tool", "home", "link")
    for name in names[:-1]:
        (opt / name).mkdir(parents=True)
    (opt / "link").symlink_to("studio/data")
    monkeypatch.setenv("MESH_HOME", str(opt / "link"))
    monkeypatch.setenv("HOME", str(opt / "home"))
    how = launch("", tmp_path / "work", {})
    confine = f"import socket; from mesh.system import sandbox; sandbox.SYSTEM += ('{opt}',); sandbox.confine([], ['.'])"
    program = confine + TRYING.format({name: f"os.listdir('{opt / name}')" for name in names})

    subprocess.run([sys.executable, "-c", program, "frame"], cwd=how.folder, env=how.environment, check=True)

    assert (how.folder / "frame").read_text().split() == ["studio/tool"]


LOOKING_UP = r"""
import os, socket, sys, threading
from mesh.engines.sandbox.paths import libraries
from mesh.system import sandbox
from mesh.system.linux import landlock
server = socket.create_server(("127.0.0.1", 53))
if not os.fork():
    try:
        landlock.version = lambda: int(sys.argv[1])
        sandbox.confine(libraries(), [], ports=[int(sys.argv[2])])
        print(socket.gethostbyname("licence.test"))
    except OSError as error:
        print(error)
    sys.exit()
def answer():
    client = server.accept()[0]
    query = client.recv(512)[2:]
    reply = query[:2] + bytes.fromhex("8180 0001 0001 0000 0000") + query[12:]
    reply += bytes.fromhex("c00c 0001 0001 00000001 0004 7f000009")
    client.sendall(len(reply).to_bytes(2) + reply)
threading.Thread(target=answer, daemon=True).start()
os.wait()
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="a private name server needs root")
@pytest.mark.parametrize(
    ("landlock", "granted", "result"),
    [(4, 53, "127.0.0.9"), (4, 30304, "[Errno -"), (3, 0, "127.0.0.9"), (3, 53, "cannot limit")],
)
def test_names_are_looked_up_only_with_port_53(
    tmp_path: Path, landlock: int, granted: int, result: str
) -> None:
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    prepare = 'ip link set lo up && mount --bind "$0" /etc/resolv.conf && exec "$@"'
    private = ("unshare", "--net", "--mount", "sh", "-c", prepare, tmp_path / "resolv.conf")
    program = (sys.executable, "-c", LOOKING_UP, str(landlock), str(granted))

    assert result in subprocess.check_output((*private, *program), text=True)
