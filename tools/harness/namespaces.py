"""Several machines on one computer. Each is a network namespace, and they share a switch that can be partitioned.

The namespaces are anonymous. Only the process that created them holds them, so they vanish with it, however it ends.
Needs Linux, root, `ip` (iproute2) and `nsenter` (util-linux).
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
"""The burst size of a rate limit. It exceeds the largest packet, which would otherwise be cut into hundreds."""
_WHOLE, _AWAY = "whole", "away"
"""The bridge that all machines start on, and the bridge for those that are cut off."""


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
    """A network namespace with only loopback. You must close it, which kills every process in it.

    Raises NeedsRoot, NeedsProgram, CommandFailed.
    """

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
        """A file through which other processes can enter the namespace, for as long as this process lives."""
        return f"/proc/{os.getpid()}/fd/{self._space.fileno()}"

    @property
    def within(self) -> tuple[str, ...]:
        """A prefix that runs a command on this machine. It does not fork, so the command keeps the process id."""
        return ("nsenter", f"--net={self.path}")

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Move this thread into the namespace. Sockets and processes that it creates in the context stay there afterwards."""
        with _HERE.open("rb") as here:
            _call("setns", self._space.fileno(), _CLONE_NEWNET)
            try:
                yield
            finally:
                _call("setns", here.fileno(), _CLONE_NEWNET)

    def run(self, *command: str, package: str, text: str = "") -> None:
        """Run a command with `text` as its input, and wait for it. `package` is what to install if the program is missing."""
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
    """Machines that can reach only each other. Leaving the context removes them. Raises as `Machine` does."""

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
        """Return a prefix that runs a command on a machine. It does not fork, so the command keeps the process id."""
        return self._machines[name].within

    def machine(self, name: str) -> Machine:
        return self._machines[name]

    def unplug(self, name: str) -> None:
        """Take the machine's interface down and remove its address, as if no cable were plugged in."""
        self._machines[name].ip("link", "set", "eth0", "down")
        self._machines[name].ip("address", "flush", "dev", "eth0")

    def plug_in(self, name: str, address: str) -> None:
        """Give the machine's interface this address, and bring it up."""
        self._machines[name].ip("address", "add", f"{address}/24", "broadcast", "+", "dev", "eth0")
        self._machines[name].ip("link", "set", "eth0", "up")

    def slow_down(self, name: str, rate: str) -> None:
        """Limit the machine's link to `rate` in each direction. `rate` has the syntax of `tc`."""
        for machine, device in ((self._machines[name], "eth0"), (self._switch, name)):
            limit = ("tbf", "rate", rate, "burst", BURST, "latency", "100ms")
            machine.run("tc", "qdisc", "replace", "dev", device, "root", *limit, package="iproute2")

    def cut_off(self, names: Collection[str]) -> None:
        """Partition these machines from the others. They can still reach each other."""
        for name in names:
            self._switch.ip("link", "set", name, "master", _AWAY)

    def heal(self) -> None:
        for name in self._names:
            self._switch.ip("link", "set", name, "master", _WHOLE)


def connect(switch: Machine, port: str, machine: Machine) -> None:
    """Connect a machine's `eth0` to a new interface `port` of the switch."""
    switch.ip("link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", machine.path)
    switch.ip("link", "set", port, "up")


def _call(function: str, *arguments: int) -> None:
    """Call a function of the C library that Python does not wrap before 3.12."""
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
