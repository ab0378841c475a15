"""Starts real nodes on the machines of several sites, and joins them into one mesh."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from mesh.api.errors import NoNode
from mesh.errors import ExitCode, MeshError
from mesh.model.status import NodeState
from tools.harness.processes import NodeProcess, start_node
from tools.sites.network import Inbound, Outbound, Sites


class NobodyCanEnter(MeshError):
    """No site accepts connections from outside, so the others cannot join. Write one as {site}:forwarded or {site}:open."""

    exit_code = ExitCode.USAGE


def name_of(machine: str) -> str:
    """Return the name of a machine's node, such as `paris-floor2-1` for `paris/floor2/1`."""
    return machine.replace("/", "-")


@contextmanager
def joined(
    sites: Sites,
    folder: Path,
    *arguments: str,
    environment: Mapping[str, str] | None = None,
    program: str = "mesh.cli",
    named: bool = True,
) -> Iterator[dict[str, NodeProcess]]:
    """Start a node with its own data folder on each machine, and yield the nodes by machine. They may still be joining.

    `arguments` are added to `mesh join`, and `program` is the module that provides the `mesh` command. Unless
    `named`, the nodes get neither `--site` nor `--port`. Raises NobodyCanEnter.
    """
    founder = next(
        (candidate for candidate in sites.machines if sites.site_of(candidate).inbound is not Inbound.CLOSED),
        None,
    )
    if founder is None:
        if len(sites.sites) > 1:
            raise NobodyCanEnter(site=sites.sites[0].path)
        founder = sites.machines[0]

    def start(machine: str, *more: str, code: str | None = None) -> NodeProcess:
        place = ("--site", sites.site_of(machine).path, "--port", str(sites.port(machine))) if named else ()
        nodes[machine] = start_node(
            name_of(machine),
            folder / machine,
            *(*place, *more, *arguments),
            code=code,
            environment={**sites.environment(machine), **(environment or {})},
            program=program,
            within=sites.within(machine),
        )
        return nodes[machine]

    with ExitStack() as stack:
        nodes: dict[str, NodeProcess] = {}
        stack.callback(_end, nodes)
        with start(founder, "--found").connect() as client:
            code = client.invite(len(sites.machines), 1.0)
        for machine in sites.machines:
            if machine != founder:
                target = _join_target(sites, machine, founder)
                nodes[target].connect().close()
                near = sites.site_of(machine) == sites.site_of(target)
                at = f"{sites.address(target)}:{sites.port(target)}" if near else sites.door(target)
                start(machine, "--at", at, code=code)
        yield nodes


def _join_target(sites: Sites, machine: str, founder: str) -> str:
    """Return the machine through which `machine` joins: its site's gateway if it needs one, and else the founder."""
    site = sites.site_of(machine)
    gateway = f"{site.path}/1"
    return gateway if site.outbound is Outbound.GATEWAY and machine != gateway else founder


def _end(nodes: Mapping[str, NodeProcess]) -> None:
    """Shut all nodes down cleanly, in parallel."""
    for node in nodes.values():
        assert node.process.stdin is not None
        node.process.stdin.close()
    for node in nodes.values():
        node.end()


def unseen(nodes: Mapping[str, NodeProcess], seconds: float) -> Mapping[str, Sequence[str]]:
    """Wait up to `seconds` until every node sees all others as alive. Return, by machine, those that it does not see."""
    deadline, missing = time.monotonic() + seconds, dict.fromkeys(nodes, tuple(nodes))
    while missing and time.monotonic() < deadline:
        for machine in tuple(missing):
            alive = _alive(nodes[machine])
            missing[machine] = tuple(peer for peer in nodes if name_of(peer) not in alive)
            if not missing[machine]:
                del missing[machine]
        time.sleep(0.2 if missing else 0)
    return missing


def _alive(node: NodeProcess) -> set[str]:
    """Return the names of the members that the node sees as alive, or none if it has not joined yet."""
    from mesh.control.client import Client

    try:
        with Client.connect(node.paths) as client:
            return {member.name for member in client.nodes() if member.state is NodeState.ALIVE}
    except NoNode:
        return set()
