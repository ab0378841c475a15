"""Observes nodes that run under Wine from Linux, which is much cheaper than running a Windows command."""

from __future__ import annotations

import socket
from contextlib import suppress
from pathlib import Path

import psutil

from mesh.api.client.base import TIMEOUT, NodeConnection
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.system.windows.handshake import ControlPort
from tools.harness.processes import NodeProcess
from tools.wine.machine import WindowsMachine


class _PortConnection(NodeConnection):
    def connect(self) -> None:
        control = ControlPort.decode((self._folder / "socket").read_bytes())
        connection = socket.socket()
        connection.settimeout(TIMEOUT)
        control.connect(connection)
        self.sock = connection


class WindowsClient(Client):
    """A client that uses the control channel of Windows."""

    def __init__(self, paths: Paths) -> None:
        super().__init__(paths)
        self._connection = _PortConnection(paths.control)


def connect(node: NodeProcess) -> Client:
    """Wait until a Windows node answers. Raises RuntimeError with its log if it does not."""
    return node.connect(WindowsClient)


def programs_of(machine: WindowsMachine, home: Path) -> list[psutil.Process]:
    """Return the Python processes of the node with this data folder, including its renderers and their Blenders."""
    found = []
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            if process.name() != "python.exe":  # Wine's own programs inherit from whatever started them
                continue
            named = process.environ().get("MESH_HOME", "").replace("/", "\\")
            if named == machine.path(home) or Path(process.cwd()).is_relative_to(home):
                found.append(process)
    return found


def has_ended(program: psutil.Process) -> bool:
    """Wine's processes are orphans, which stay zombies in a container whose first process does not reap them."""
    try:
        return not program.is_running() or program.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True
