"""Finds machines that run as the same node, because a disk was cloned or a data folder was copied.

Gossip keeps only the newer of the two processes, so this remembers where another one was heard. A check asks that address
again, and the finding therefore ends when the copy does.
"""

from __future__ import annotations

import trio

from mesh.config.values import write_endpoint
from mesh.gossip.events import IdentityClash, Member
from mesh.identity.roles import Role, from_byte
from mesh.model.ids import NodeId
from mesh.model.problems.kinds.machines import cloned, machine_subject
from mesh.model.problems.problem import Problem
from mesh.node.doctor.probes import PortProber
from mesh.node.runtime import Node
from mesh.wire.effects import Address, DatagramReceived
from mesh.wire.gossip import Ping

_MAX_ADDRESSES = 16
"""For each member."""


class CloneWatch:
    def __init__(self, node: Node, prober: PortProber) -> None:
        self._node, self._prober = node, prober
        self._heard: dict[NodeId, list[Address]] = {}
        self._suspected: set[NodeId] = set()
        self.problems: dict[NodeId, Problem] = {}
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
        self._suspected.add(node)

    async def check_suspected(self) -> None:
        """Check the members of which a copy has been heard since the last call, or was found then."""
        suspected, self._suspected = self._suspected | self.problems.keys(), set()
        for node in suspected:
            member = self._node.core.membership.view(node)
            if member is not None and member.is_online:
                await self.check(member)
            else:
                self.problems.pop(node, None)

    async def check(self, member: Member) -> None:
        """Record a problem if another process answers with the key of `member`."""
        copies: list[str] = []

        async def ask(address: Address) -> None:
            if await self._prober.ping(member, address) not in (None, member.boot):
                copies.append(write_endpoint(address))

        async with trio.open_nursery() as nursery:
            for address in self._heard.get(member.node, ()):
                nursery.start_soon(ask, address)
        if copies:
            addresses = tuple(sorted({write_endpoint(member.address), *copies}))
            role = from_byte(member.warrant[:1]) or Role.WORKER
            self.problems[member.node] = cloned(
                machine_subject(member.node, member.name), addresses=addresses, role=role.value
            )
        else:
            self.problems.pop(member.node, None)
