"""What the cases about machines and the network do to a farm."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack
from datetime import datetime, timedelta
from unittest.mock import patch

from mesh.blocks.disk import disk_fault
from mesh.identity.certificates import NODE_LIFE, utc_now
from mesh.net.links.manager import Links
from mesh.net.relaying.dialer import Dialer
from mesh.net.transport.websocket import Broken
from mesh.node.membership.absences import Absences
from mesh.node.storage.free_space import POLL_SECONDS, FreeSpaceMonitor
from tests.problems.lab import Lab
from tests.week.model import RACK

SETTLE_SECONDS = 90.0
"""After this long a node has tried all addresses of a missing member, so that its finding no longer changes."""


def id_of(lab: Lab, machine: str) -> str:
    return lab.client(machine).status().me


def during(lab: Lab, change: AbstractContextManager) -> Callable[[], None]:
    """Apply a change until the returned function is called, or the farm ends."""
    stack = lab.keep(ExitStack())
    stack.enter_context(change)
    return stack.close


def edit_settings(lab: Lab, machine: str, *, first: str = "", last: str = "") -> Callable[[], object]:
    """Add lines to a machine's mesh.toml, and return the function that removes them."""
    file = lab.farm.nodes[machine].home / "mesh.toml"
    before = file.read_text()
    file.write_text(f"{first}\n{before}\n{last}\n")
    lab.is_spent = True
    return lambda: file.write_text(before)


def restart_with(lab: Lab, machine: str, settings: str) -> Callable[[], None]:
    """Restart a machine with more settings, and return the function that restarts it without them."""
    undo = edit_settings(lab, machine, last=settings)
    restart(lab, machine)

    def correct() -> None:
        undo()
        restart(lab, machine)

    return correct


def restart(lab: Lab, machine: str) -> None:
    lab.stop(machine)
    lab.start(machine)


def kill(lab: Lab, machine: str) -> None:
    lab.stop(machine, kill=True)
    time.sleep(SETTLE_SECONDS)


def expire_while_off(lab: Lab, machine: str, *, restarted: tuple[str, ...] = ()) -> Callable[[], None]:
    """Stop a machine, and return the function that brings it back. The `restarted` ones know it only from the journal.

    Only the check's date moves, because TLS has the real one.
    """
    lab.is_spent = True
    lab.stop(machine)
    time.sleep(SETTLE_SECONDS)
    for other in restarted:
        restart(lab, other)
    later = utc_now() + NODE_LIFE + timedelta(days=1)
    ends = Absences.certificate_end

    def only_its_own(absences, member):
        return ends(absences, member) if member.name == machine else None

    undo = [
        during(lab, patch("mesh.node.status.machine_problems.utc_now", return_value=later)),
        during(lab, patch.object(Absences, "certificate_end", only_its_own)),
    ]

    def bring_back() -> None:
        for step in undo:
            step()
        lab.start(machine)

    return bring_back


def refuse_writes(lab: Lab, machine: str, code: int) -> Callable[[], None]:
    """Let the checks of a machine's disks fail with this error number, and return the function that repairs them."""
    home, look = lab.farm.nodes[machine].home, FreeSpaceMonitor._look

    def refused(monitor, closely):
        if home in monitor._folders:
            return disk_fault(home, OSError(code, os.strerror(code)))
        return look(monitor, closely)

    repair = during(lab, patch.object(FreeSpaceMonitor, "_look", refused))
    time.sleep(2 * POLL_SECONDS)
    return repair


def block_connections(lab: Lab) -> Callable[[], None]:
    """Let datagrams pass, but no connection, until the returned function is called."""
    send = Links.send

    def send_after_closing(links, node, message):
        links.redial()
        send(links, node, message)

    def unblock() -> None:
        connect_again()
        keep_connections()

    lab.is_spent = True
    connect_again = during(lab, patch.object(Dialer, "_race", side_effect=Broken("there was no answer")))
    keep_connections = during(lab, patch.object(Links, "send", send_after_closing))
    return unblock


def closed_link_to_rack(lab: Lab) -> tuple[str, str]:
    """Return the address and the settings of a link that opens in three hours."""
    opens = datetime.fromtimestamp(time.time()) + timedelta(hours=3)
    url = next(node.address for node in lab.client(RACK).status().nodes if node.is_me)
    return url, f"[[site.links]]\nurl = '{url}'\nhours = '{opens:%H:%M}-{opens + timedelta(hours=1):%H:%M}'"
