"""Several machines on one computer: each is a network namespace, and a switch joins them that can be torn apart.

Namespaces have no name here, only the process that made them holds them: they vanish with it, however it ends. Needs root,
`ip` (iproute2), `nsenter` (util-linux) and Linux.
"""

from __future__ import annotations

import ctypes
import os
import signal
import subprocess
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from types import TracebackType

import psutil

from mesh.errors import ExitCode, MeshError

_HERE = Path("/proc/thread-self/ns/net")
_CLONE_NEWNET = 0x40000000
BURST = "70kb"
"""Of a line with a rate: more than the largest packet, which would be cut into hundreds."""
_WHOLE, _AWAY = "whole", "away"
"""The bridge that everybody is on, and the one for those who are cut off."""


class NeedsRoot(MeshError):
    """This makes network namespaces, which only root may; run it as root, for example with sudo."""

    exit_code = ExitCode.REFUSED


class NeedsProgram(MeshError):
    """This needs the program `{program}`, and there is none; install {package}."""

    exit_code = ExitCode.REFUSED


class CommandFailed(MeshError):
    """`{command}` failed: {reason}. Network namespaces may be forbidden here, as they are in most containers."""

    exit_code = ExitCode.REFUSED


class Machine:
    """A network namespace with nothing in it but loopback. To be closed, which kills what runs in it, whatever it is.
    Raises NeedsRoot, NeedsProgram, CommandFailed."""

    def __init__(self) -> None:
        if os.geteuid() != 0:
            raise NeedsRoot()
        with _HERE.open("rb") as here:
            _call("unshare", _CLONE_NEWNET)
            try:
                self._space = _HERE.open("rb")
            finally:
                _call("setns", here.fileno(), _CLONE_NEWNET)
        self.ip("link", "set", "lo", "up")

    @property
    def path(self) -> str:
        """A file that is the namespace, for whoever wants to enter it while this process lives."""
        return f"/proc/{os.getpid()}/fd/{self._space.fileno()}"

    @property
    def within(self) -> tuple[str, ...]:
        """What to put before a command that is to run here; the process stays the same one."""
        return ("nsenter", f"--net={self.path}")

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Sockets that this thread opens meanwhile are the machine's, and stay so; so are processes that it starts."""
        with _HERE.open("rb") as here:
            _call("setns", self._space.fileno(), _CLONE_NEWNET)
            try:
                yield
            finally:
                _call("setns", here.fileno(), _CLONE_NEWNET)

    def run(self, *command: str, package: str, text: str = "") -> None:
        """To its end; `package` is where the program comes from, and `text` what it reads."""
        with self.entered():
            try:
                done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
            except FileNotFoundError as error:
                raise NeedsProgram(program=command[0], package=package) from error
        if done.returncode:
            raise CommandFailed(command=" ".join(command), reason=done.stderr.strip())

    def ip(self, *arguments: str) -> None:
        self.run("ip", *arguments, package="iproute2")

    def close(self) -> None:
        while running := self._processes():
            for pid in running:
                try:
                    os.kill(pid, signal.SIGKILL)
                except ProcessLookupError:
                    continue  # it has just ended
        self._space.close()

    def _processes(self) -> list[int]:
        mine, found = os.fstat(self._space.fileno()), []
        for pid in psutil.pids():
            try:
                if os.path.samestat(os.stat(f"/proc/{pid}/ns/net"), mine):
                    found.append(pid)
            except OSError:  # it has ended
                continue
        return found


class Network:
    """Machines that reach each other and nobody else. To be entered; leaving removes them. Raises as `Machine` does."""

    def __init__(self, names: Sequence[str]) -> None:
        self._names = tuple(names)
        self._machines: dict[str, Machine] = {}
        self._stack = ExitStack()

    def __enter__(self) -> Network:
        with ExitStack() as stack:
            self._switch = Machine()
            stack.callback(self._switch.close)
            for bridge in (_WHOLE, _AWAY):
                self._switch.ip("link", "add", bridge, "type", "bridge")
                self._switch.ip("link", "set", bridge, "up")
            for name in self._names:
                self._machines[name] = Machine()
                stack.callback(self._machines[name].close)
                connect(self._switch, name, self._machines[name])
                self._switch.ip("link", "set", name, "master", _WHOLE)
                self.plug_in(name, self.address(name))
            self._stack = stack.pop_all()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._stack.close()

    def address(self, name: str) -> str:
        return f"10.77.0.{self._names.index(name) + 1}"

    def within(self, name: str) -> tuple[str, ...]:
        """What to put before a command that is to run on a machine; the process stays the same one."""
        return self._machines[name].within

    def machine(self, name: str) -> Machine:
        return self._machines[name]

    def unplug(self, name: str) -> None:
        """From now on the machine has no network, as before a cable is in."""
        self._machines[name].ip("link", "set", "eth0", "down")
        self._machines[name].ip("address", "flush", "dev", "eth0")

    def plug_in(self, name: str, address: str) -> None:
        """From now on the machine has a network again, and this address there."""
        self._machines[name].ip("address", "add", f"{address}/24", "broadcast", "+", "dev", "eth0")
        self._machines[name].ip("link", "set", "eth0", "up")

    def slow_down(self, name: str, rate: str) -> None:
        """From now on the machine's line has this rate, both ways, as `tc` writes it."""
        for machine, device in ((self._machines[name], "eth0"), (self._switch, name)):
            limit = ("tbf", "rate", rate, "burst", BURST, "latency", "100ms")
            machine.run("tc", "qdisc", "replace", "dev", device, "root", *limit, package="iproute2")

    def cut_off(self, names: Collection[str]) -> None:
        """From now on these and the others cannot reach each other."""
        for name in names:
            self._switch.ip("link", "set", name, "master", _AWAY)

    def heal(self) -> None:
        for name in self._names:
            self._switch.ip("link", "set", name, "master", _WHOLE)


def connect(switch: Machine, port: str, machine: Machine) -> None:
    """A cable from a machine's `eth0` to a switch, where its end is called `port`."""
    switch.ip("link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", machine.path)
    switch.ip("link", "set", port, "up")


def _call(function: str, *arguments: int) -> None:
    """A call of the C library for which Python has no name before 3.12."""
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
