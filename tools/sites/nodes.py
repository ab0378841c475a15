"""Real nodes on the machines of several sites, which have joined one mesh."""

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
    """Nobody can join from another site, for none of them lets anybody in. Write one as {site}:forwarded or {site}:open."""

    exit_code = ExitCode.USAGE


def name_of(machine: str) -> str:
    """What the node there is called: of `paris/floor2/1`, `paris-floor2-1`."""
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
    """A node for each machine, by its name, with a data folder of its own; `arguments` are more of `mesh join`, and `program`
    is the module that is that command. Unless `named`, nodes are told neither their site nor a port. All have an invite and may
    still be joining. Raises NobodyCanEnter."""
    founder = next((one for one in sites.machines if sites.site_of(one).inbound is not Inbound.CLOSED), None)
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
                door = _door_for(sites, machine, founder)
                nodes[door].connect().close()
                near = sites.site_of(machine) == sites.site_of(door)
                at = f"{sites.address(door)}:{sites.port(door)}" if near else sites.door(door)
                start(machine, "--at", at, code=code)
        yield nodes


def _door_for(sites: Sites, machine: str, founder: str) -> str:
    """The machine at which another one knocks."""
    site = sites.site_of(machine)
    gateway = f"{site.path}/1"
    return gateway if site.outbound is Outbound.GATEWAY and machine != gateway else founder


def _end(nodes: Mapping[str, NodeProcess]) -> None:
    """All at once, in order."""
    for node in nodes.values():
        assert node.process.stdin is not None
        node.process.stdin.close()
    for node in nodes.values():
        node.end()


def unseen(nodes: Mapping[str, NodeProcess], seconds: float) -> Mapping[str, Sequence[str]]:
    """Waits until every node sees all others alive, but no longer than that. Returns whom each does not see."""
    deadline, missing = time.monotonic() + seconds, dict.fromkeys(nodes, tuple(nodes))
    while missing and time.monotonic() < deadline:
        for machine in tuple(missing):
            alive = _alive(nodes[machine])
            missing[machine] = tuple(one for one in nodes if name_of(one) not in alive)
            if not missing[machine]:
                del missing[machine]
        time.sleep(0.2 if missing else 0)
    return missing


def _alive(node: NodeProcess) -> set[str]:
    """Whom it knows; nobody before it is a member."""
    from mesh.control.client import Client

    try:
        with Client.connect(node.paths) as client:
            return {one.name for one in client.nodes() if one.state is NodeState.ALIVE}
    except NoNode:
        return set()
