"""The privacy settings that macOS applies to a node, often without asking the user."""

from __future__ import annotations

import errno
import os
import socket
import sys
from collections.abc import Collection
from pathlib import Path

import psutil

from mesh.system.macos import services
from mesh.system.posix.diagnostics import is_on_network
from mesh.system.restriction import Restriction

_PROTECTED = ("Desktop", "Documents", "Downloads")
_DISCARD_PORT = 9


def restrictions(folders: Collection[Path]) -> list[Restriction]:
    service = services.state(os.environ.get("XPC_SERVICE_NAME", ""))  # launchd sets it to the job's label
    found = []
    if not (service and service.system) and _is_network_denied():
        message = "macOS denies this node the local network, so it cannot reach the machines there."
        # Any other node has the permission of the application that started it, and only while that is running.
        allow = "Python" if service else "Blender or your terminal, which must also stay open,"
        fix = (
            f"Allow {allow} under System Settings > Privacy & Security > Local Network. "
            "If it is not listed there, run `mesh service install --system`, to which that setting does not apply."
        )
        found.append(Restriction("firewall", message, fix))
    if service is None:
        return found
    # Listing a protected folder can prompt the user, so only those are tried that the node needs.
    protected = (Path.home() / name for name in _PROTECTED)
    needed = (one for one in protected if any(folder.is_relative_to(one) for folder in folders))
    if denied := [one.name for one in needed if _is_denied(one)]:
        message = f"macOS denies this node access to {', '.join(denied)}, where it watches or delivers files."
        fix = (
            f"Add {os.path.realpath(sys.executable)} under System Settings > Privacy & Security > Full Disk Access, "
            "and restart the node."
        )
        found.append(Restriction("disk", message, fix))
    return found


def _is_network_denied() -> bool:
    """There is no call that reads the setting. If it is off, every broadcast fails with "No route to host"."""
    errors = set()
    addresses = (one for each in psutil.net_if_addrs().values() for one in each)
    for broadcast in {one.broadcast for one in addresses if one.family == socket.AF_INET and one.broadcast}:
        try:
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
                probe.sendto(b"", (broadcast, _DISCARD_PORT))
        except OSError as error:
            errors.add(error.errno)
        else:
            return False
    return errno.EHOSTUNREACH in errors


def _is_denied(folder: Path) -> bool:
    try:
        os.listdir(folder)
    except OSError as error:
        return isinstance(error, PermissionError)
    return False
