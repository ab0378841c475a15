"""Computers as the people before them see them: a folder to work in, and commands typed into a shell.

Commands are typed as README and guide have them, word for word. What keeps them on this machine is in each computer's
`mesh.toml`: it listens on loopback only, and the beacons of each journey have a port of their own.
"""

from __future__ import annotations

import os
import re
import signal
import socket
import subprocess
import sys
import termios
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.model.status import NodeState
from tests.journeys.forking_shell import run_line
from tests.support.gltf_builder import little_room
from tests.support.real_nodes import PATIENCE, wait_for

CTRL_C = "\x03"
ENTER = "\r"
_SETTINGS = """\
name = "{name}"
threads = 1
[listen]
host = "127.0.0.1"
port = 0
[discovery]
loopback_only = true
port = {beacons}
"""
LATE_CLOCK = """\
import datetime, time
from mesh.identity import certificates
seconds, nanoseconds, moment = time.time, time.time_ns, certificates.utc_now
time.time = lambda: seconds() - {late}
time.time_ns = lambda: nanoseconds() - {late} * 10**9
certificates.utc_now = lambda: moment() - datetime.timedelta(seconds={late})
"""
"""Every Python process reads this first, where it is in the path: the time of day is another one."""
_SHARED_CLOCK = """\
import datetime, pathlib, time
from mesh.identity import certificates
seconds, nanoseconds, moment = time.time, time.time_ns, certificates.utc_now
ahead = lambda: int(pathlib.Path({file!r}).read_text())
time.time = lambda: seconds() + ahead()
time.time_ns = lambda: nanoseconds() + ahead() * 10**9
certificates.utc_now = lambda: moment() + datetime.timedelta(seconds=ahead())
"""
"""The same, but a file says by how many seconds the clock is ahead, so that it can be moved while nodes run."""
_CARDS = """\
from pathlib import Path
from mesh.net.discovery import advertised
from mesh.net.discovery.interfaces import Interface
def interfaces():
    address = Path({file!r}).read_text()
    return [Interface("lo", "127.0.0.1", ""), *([Interface("eth0", address, "")] if address else [])]
advertised.all_interfaces = interfaces
advertised.leads_outside = lambda address: address != "127.0.0.1"
"""
"""The same: the machine has one network card, whose address a file tells, and which has none where that is empty."""
_CONTROLS = re.compile(r"\x1b(\[[0-9;?]*[A-Za-z]|\][^\x07]*\x07)|\r")
"""Colours and movements of the cursor."""


def wait_until(true: Callable[[], object], otherwise: Callable[[], str]) -> None:
    """Until it is true; `otherwise` tells what was there instead."""
    deadline = time.monotonic() + PATIENCE
    while not true():
        assert time.monotonic() < deadline, otherwise()
        time.sleep(0.02)


@dataclass(frozen=True, slots=True)
class Said:
    """What a command that has ended left behind."""

    code: int
    text: str
    """Its output and its errors, as they came."""

    def proposed(self, command: str) -> str:
        """The `mesh COMMAND ...` that it tells people to run, word for word."""
        found = re.findall(rf"mesh {command}\b[^\n`;]*", self.text)
        assert found, f"no `mesh {command}` is proposed: {self.text}"
        return str(found[-1]).rstrip(". ")


class Terminal:
    """A command that goes on, and the terminal that it runs at: what it shows is read all the while."""

    def __init__(self, line: str, folder: Path, environment: Mapping[str, str]) -> None:
        self._line = line
        self._screen, theirs = os.openpty()
        termios.tcsetwinsize(theirs, (50, 400))
        self._process = subprocess.Popen(
            # Whoever runs these tests in the background has Ctrl-C ignored, which every process would inherit.
            ["setsid", "--ctty", "env", "--default-signal=INT", "bash", "-c", line],
            cwd=folder,
            env={**environment, "TERM": "xterm"},
            stdin=theirs,
            stdout=theirs,
            stderr=theirs,
        )
        os.close(theirs)
        self._shown = bytearray()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self) -> None:
        try:
            while part := os.read(self._screen, 4096):
                self._shown += part
        except OSError:  # how Linux says that nobody has the terminal any more
            os.close(self._screen)

    @property
    def shown(self) -> str:
        return _CONTROLS.sub("", self._shown.decode("utf-8", "replace"))

    def until(self, words: str) -> str:
        """All that it has shown, once `words` are there."""
        wait_until(lambda: words in self.shown or self._process.poll() is not None, self.__str__)
        assert words in self.shown, f"it ended without showing {words!r}: {self}"
        return self.shown

    def press(self, keys: str) -> None:
        os.write(self._screen, keys.encode())

    def ended(self) -> Said:
        """Waits until it has."""
        wait_until(lambda: self._process.poll() is not None, lambda: f"it does not end: {self}")
        self._reader.join(PATIENCE)
        return Said(self._process.returncode, self.shown)

    def kill(self) -> None:
        """kill -9 for all that runs here; what its processes started ends with them."""
        if self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGKILL)
            self.ended()

    def __str__(self) -> str:
        return f"`{self._line}` showed\n{self.shown}"


@dataclass
class Computer:
    name: str
    folder: Path
    """Where its commands are typed."""
    environment: Mapping[str, str]
    forking: bool = False
    """Whether commands without a terminal skip their imports. See `forking_shell.py`."""
    _terminals: list[Terminal] = field(default_factory=list)

    @property
    def home(self) -> Path:
        return Path(self.environment["MESH_HOME"])

    def types(self, line: str) -> Said:
        """Runs a command line to its end, with nobody there to answer questions."""
        if self.forking:
            return Said(*run_line(line, self.folder, self.environment))
        done = subprocess.run(
            ["bash", "-c", line],
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        return Said(done.returncode, done.stdout)

    def does(self, line: str) -> str:
        """Runs a command line that works; what it says."""
        said = self.types(line)
        assert said.code == 0, f"{self.name}: `{line}` ended with {said.code}:\n{said.text}"
        return said.text

    def starts(self, line: str) -> Terminal:
        """Runs a command line at a terminal, without waiting for its end."""
        terminal = Terminal(line, self.folder, self.environment)
        self._terminals.append(terminal)
        return terminal

    def joins(self, line: str = "mesh join") -> Terminal:
        """Starts a node, and waits until it is one."""
        terminal = self.starts(line)
        terminal.until("stop with Ctrl-C")
        return terminal

    def is_let_in(self, invited: Said, options: str = "") -> Terminal:
        """Joins as what `mesh invite` printed says, and pastes its code."""
        terminal = self.starts(f"{invited.proposed('join')} {options}")
        terminal.until("nvite code")
        terminal.press(invited.text.split()[0] + ENTER)
        terminal.until("stop with Ctrl-C")
        return terminal

    def dies(self) -> None:
        """As if its plug were pulled."""
        for terminal in self._terminals:
            terminal.kill()

    def is_in_the_past(self, days: int) -> None:
        """From now on its commands find the clock set so far back."""
        self._pretends(LATE_CLOCK.format(late=days * 86400))

    def follows_clock(self, file: Path) -> None:
        """From now on its clock is ahead by the number of seconds in `file`."""
        self._pretends(_SHARED_CLOCK.format(file=str(file)))

    def has_network(self, address: str) -> None:
        """From now on, also for what runs, its one network card has this address, or none. Take one of those that every
        machine has to itself, 127.0.0.2 and on: so nobody needs to be root."""
        card = self.folder / "card"
        card.write_text(address)
        self._pretends(_CARDS.format(file=str(card)))

    def _pretends(self, program: str) -> None:
        folder = self.folder / "pretended"
        folder.mkdir(exist_ok=True)
        (folder / "sitecustomize.py").write_text(program)
        self.environment = {**self.environment, "PYTHONPATH": str(folder)}

    def has_new_pixel_version(self) -> None:
        """From now on it runs a release whose built-in renderer produces other pixels."""
        self._pretends("from mesh.engines.builtin import pins\npins.PIXEL_VERSION += 1\n")

    def has_upgraded(self, library: str) -> None:
        """From now on its commands find a newer version of `library` installed, which is the same in all but number."""
        folder = self.folder / "upgraded"
        metadata = folder / f"{library}-999.dist-info" / "METADATA"
        metadata.parent.mkdir(parents=True)
        metadata.write_text(f"Metadata-Version: 2.1\nName: {library}\nVersion: 999\n")
        self.environment = {**self.environment, "PYTHONPATH": str(folder)}

    def client(self) -> Client:
        """Its node, for what no command tells."""
        return Client.connect(Paths(self.home, self.home))

    def sees(self, count: int) -> None:
        """Wait until its node knows this many living members, including itself."""
        with self.client() as client:
            wait_for(client, lambda now: sum(node.state is NodeState.ALIVE for node in now.nodes) == count)

    def files(self, folder: str) -> dict[str, bytes]:
        """What is in one of its folders."""
        return {file.name: file.read_bytes() for file in sorted((self.folder / folder).glob("[!.]*"))}


@contextmanager
def computers(folder: Path, *names: str, forking: bool = False) -> Iterator[tuple[Computer, ...]]:
    """Computers on one network, each with a scene to render; all that they run ends with this."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind(("127.0.0.1", 0))
        beacons = probe.getsockname()[1]
    found = tuple(_set_up(name, folder / name, beacons, forking) for name in names)
    try:
        yield found
    finally:
        for computer in found:
            computer.dies()


def _set_up(name: str, folder: Path, beacons: int, forking: bool) -> Computer:
    home = folder / "home"
    home.mkdir(parents=True)
    (home / "mesh.toml").write_text(_SETTINGS.format(name=name, beacons=beacons))
    (folder / "scene.glb").write_bytes(little_room().glb())
    (folder / "mesh.py").write_text("raise SystemExit('a script that came with a scene was run')")
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    return Computer(name, folder, {**os.environ, "MESH_HOME": str(home), "PATH": path}, forking)
