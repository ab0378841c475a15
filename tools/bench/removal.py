"""How soon a removed machine is cut off: ten real nodes, of which one is stolen.

The thief does not do as our program does, which ends when it hears that it is out. It has the keys, and a connection to each
of the others, and holds on to them. What is measured ends when the last one has closed its connection and opens no other.

The peer is the target.
"""

from __future__ import annotations

import shutil
import tempfile
import time
from pathlib import Path

import trio

from mesh.identity.folder import load
from mesh.identity.identity import Identity, key_file
from mesh.model.status import NodeState
from mesh.net.links.connection import ConnectionKind
from mesh.net.transport.frames import Frames
from mesh.net.transport.tls import connected
from mesh.net.transport.websocket import Broken, NodeRemoved
from mesh.wire.effects import Address
from tools.bench.report import Case, cost
from tools.harness.processes import NodeProcess, running_mesh

NODES = 10
SECONDS = 3.0
_PATIENCE = 60.0
_OUT = "n9"


def run() -> list[Case]:
    with tempfile.TemporaryDirectory() as folder:
        names = tuple(f"n{number}" for number in range(NODES))
        with running_mesh(Path(folder), names) as nodes:
            lost = nodes.pop(_OUT)
            lost.end()
            thief = _stolen(lost, Path(folder) / "stolen")
            others = [_address(node) for node in nodes.values()]
            took = trio.run(_cut_off, thief, others, nodes["n0"])
    return [cost(f"until {NODES - 1} nodes have cut one off", took, SECONDS, "target", "s")]


def _stolen(node: NodeProcess, folder: Path) -> Identity:
    shutil.copytree(node.paths.identity, folder / "identity")
    shutil.copy(key_file(node.paths.identity), key_file(folder / "identity"))
    return load(folder / "identity")


def _address(node: NodeProcess) -> Address:
    """Wait until the node knows that the stolen machine has left, and return the node's address.

    If the node learned that later, it would close the thief's connection because of the departure instead of
    the removal.
    """
    with node.connect() as client:
        status = client.status()
        while any(one.name == _OUT and one.state is NodeState.ALIVE for one in status.nodes):
            status = client.wait_status(status.revision, 1.0)
        host, port = next(one.address for one in status.nodes if one.is_me).rsplit(":", 1)
    return host, int(port)


async def _cut_off(thief: Identity, others: list[Address], admin: NodeProcess) -> float:
    """Return the seconds from the removal until no node accepts `thief` any more."""
    with trio.fail_after(_PATIENCE):
        async with trio.open_nursery() as nursery:
            for address in others:
                await nursery.start(_hold_on, thief, address)
            await trio.sleep(1)
            if len(nursery.child_tasks) < len(others):
                raise RuntimeError("the stolen keys were refused before they were removed")
            began = time.perf_counter()
            with admin.connect() as client:
                await trio.to_thread.run_sync(client.remove, _OUT)
    return time.perf_counter() - began


async def _hold_on(
    thief: Identity, address: Address, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED
) -> None:
    """Reconnect repeatedly until the node refuses this identity."""
    context = thief.client_context()
    context.set_alpn_protocols([ConnectionKind.CONTROL.protocol])
    while True:
        async with connected(address, context) as (stream, _):
            task_status.started()
            task_status = trio.TASK_STATUS_IGNORED
            frames = await Frames.dialled(stream)
            try:
                while True:
                    await frames.receive()
            except NodeRemoved:
                return
            except Broken:
                continue
