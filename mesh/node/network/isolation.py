"""Detects that a node has lost all its peers, and explains what was tried and what to check."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from ipaddress import ip_address

from mesh.config.settings import NodeConfig
from mesh.config.values import write_endpoint
from mesh.model.job_machines import IF_RUNNING
from mesh.model.problems.kinds import network
from mesh.model.problems.problem import FARM, Problem
from mesh.model.status import NodeState
from mesh.net.discovery.beacons import ReceivedBeacon
from mesh.net.discovery.interfaces import all_interfaces, describe_search
from mesh.net.transport.endpoint import is_name
from mesh.sites.diagnosis import Diagnosis
from mesh.wire.effects import Address

GRACE_SECONDS = 10.0
"""Seconds to wait before warning. Running nodes answer within one or two."""
_NAMED = 4
_SWITCHED_OFF = "The other machines have answered before, so they are probably switched off or asleep. If one is running, run `mesh doctor` there."


def misses_others(missed: bool, states: Collection[NodeState]) -> bool:
    """Return whether peers are expected but none is online.

    `missed` is the previous result, and `states` holds the states of all known peers. A peer that left
    cleanly is not expected. A dead peer is still expected after it has been forgotten.
    """
    if not states:
        return missed
    return NodeState.DEAD in states and not {NodeState.ALIVE, NodeState.SUSPECT} & set(states)


class IsolationDetector:
    def __init__(
        self,
        config: NodeConfig,
        port: int,
        known: Sequence[Address],
        diagnose: Callable[[float], Diagnosis | None] = lambda _now: None,
    ) -> None:
        """`known` lists the peer addresses known at start-up, and `port` is this node's port. `diagnose` returns what the
        failed attempts show."""
        self._diagnose = diagnose
        self._diagnosis: Diagnosis | None = None
        self._config = config
        self._port = port
        self._known = known
        self._missed = bool(known)
        self._has_met = False
        self._since: float | None = None
        self.problem: Problem | None = None
        """None while a peer is online or none is expected."""

    def look(self, others: Sequence[tuple[NodeState, Address]], waiting: bool, now: float) -> bool:
        """Update the warning, and return whether a new one was raised. `others` lists all known peers, and
        `waiting` is whether jobs are waiting for them."""
        self._missed = misses_others(self._missed, {state for state, _ in others})
        self._has_met |= any(state is NodeState.ALIVE for state, _ in others)
        is_alone = not any(state in (NodeState.ALIVE, NodeState.SUSPECT) for state, _ in others)
        diagnosis = self._diagnose(now) if is_alone else None
        if not (self._missed or (diagnosis is not None and diagnosis.is_running)):
            self._since, self.problem = None, None
            return False
        self._since = now if self._since is None else self._since
        if now - self._since < GRACE_SECONDS:
            return False
        if diagnosis is not None and diagnosis.is_switched_off:
            diagnosis = None
        if self.problem and diagnosis == self._diagnosis:
            return False
        before, self._diagnosis = self._diagnosis, diagnosis
        is_clearer = diagnosis is not None and (before is None or diagnosis.cause < before.cause)
        is_news = is_clearer or not self.problem
        asked = dict.fromkeys((*(address for _, address in others), *self._known))
        is_reachable = self._has_met and not _is_gone(self._config.listen.host)
        advice = _SWITCHED_OFF if is_reachable else what_was_tried(self._config, self._port, tuple(asked))
        if diagnosis is not None:
            advice = f"{diagnosis.advice} This node keeps searching."
        finding = diagnosis.finding if diagnosis else ""
        self.problem = network.alone(FARM, advice, finding=finding, jobs_wait=waiting)
        return is_news


def describe_other_mesh(own_name: str, heard: ReceivedBeacon) -> Problem:
    """Tell the only member of a mesh that it is beside another one. A beacon is untrusted, so this only informs."""
    node, mesh = heard.beacon.printable_node_name, heard.beacon.printable_mesh_name
    return network.other_mesh(FARM, own_mesh=own_name, machine=node, host=heard.address[0], mesh=mesh)


def what_was_tried(config: NodeConfig, port: int, asked: Sequence[Address]) -> str:
    """Describe the search and its likely problems. `asked` lists peer addresses, and `port` is our port."""
    named = [write_endpoint(address) for address in asked[:_NAMED]]
    if len(asked) > _NAMED:
        named.append(f"{len(asked) - _NAMED} more")
    beacons = f" and UDP {config.discovery.port}" if config.discovery.enabled else ""
    host = config.listen.host
    lost = (
        f" This node listens only on {host}, which is not currently an address of this machine."
        if _is_gone(host)
        else ""
    )
    return (
        f"Tried {', '.join(named)}, and {describe_search(config.discovery)}.{lost} This node keeps searching. If other nodes "
        f"are running, check that no firewall blocks TCP and UDP {port}{beacons}. {IF_RUNNING}."
    )


def _is_gone(host: str) -> bool:
    """Return whether `host` is a specific address that this machine does not currently have."""
    if is_name(host) or ip_address(host).is_unspecified or ip_address(host).is_loopback:
        return False
    return host not in {interface.address for interface in all_interfaces()}
