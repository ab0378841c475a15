"""Finds machines that run as the same node, because a disk was cloned or a data folder was copied.

Gossip keeps only the newer of the two processes, so this remembers where another one was heard. A check asks that address
again, and the finding therefore ends when the copy does.
"""

from __future__ import annotations

import trio

from mesh.config.values import write_endpoint
from mesh.gossip.events import IdentityClash, Member
from mesh.model.doctor import CheckResult, failed
from mesh.model.ids import NodeId
from mesh.model.words import listed
from mesh.node.doctor.local import JOIN_AGAIN
from mesh.node.doctor.probes import PortProber
from mesh.node.runtime import Node
from mesh.wire.effects import Address, DatagramReceived
from mesh.wire.gossip import Ping

CHECK = "identity"
_MAX_ADDRESSES = 16
"""For each member."""


class CloneWatch:
    def __init__(self, node: Node, prober: PortProber) -> None:
        self._node, self._prober = node, prober
        self._heard: dict[NodeId, list[Address]] = {}
        node.listeners.append(self._listen)

    def _listen(self, event: object) -> None:
        if isinstance(event, IdentityClash):
            self._remember(self._node.me, event.address)
        elif isinstance(event, DatagramReceived):
            membership = self._node.core.membership
            for ping in event.messages:
                if isinstance(ping, Ping) and ping.life and (node := membership.node_of(ping.sender)):
                    member = membership.view(node)
                    if member is not None and ping.life < member.boot:
                        self._remember(node, event.source)

    def _remember(self, node: NodeId, address: Address) -> None:
        others = [one for one in self._heard.get(node, ()) if one != address]
        self._heard[node] = [*others, address][-_MAX_ADDRESSES:]

    async def check(self, member: Member) -> list[CheckResult]:
        """Return a problem if another process answers with the key of `member`."""
        copies: list[str] = []

        async def ask(address: Address) -> None:
            if await self._prober.ping(member, address) not in (None, member.boot):
                copies.append(write_endpoint(address))

        async with trio.open_nursery() as nursery:
            for address in self._heard.get(member.node, ()):
                nursery.start_soon(ask, address)
        if not copies:
            return []
        machines = listed(sorted({write_endpoint(member.address), *copies}))
        message = (
            f"The machines at {machines} run as the same node, and only one of them gets work. Their disk was "
            "cloned, or the data folder was copied."
        )
        fix = (
            "Stop these nodes. On all but the original, delete `identity` and `identity.key` from the data folder. "
            f"Start the original again. For each copy: {JOIN_AGAIN}"
        )
        return [failed(CHECK, message, fix)]
