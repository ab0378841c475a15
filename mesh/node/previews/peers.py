"""Sends preview requests to other nodes, and passes theirs to a handler."""

from __future__ import annotations

import secrets
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import field, replace

import trio

from mesh.errors import MeshError
from mesh.gossip.events import MemberDown
from mesh.lazy.dataclasses import dataclass
from mesh.model.features import Feature
from mesh.model.ids import Digest, NodeId
from mesh.node.monitoring.service_tasks import ServiceTasks
from mesh.node.previews.errors import PreviewFailed
from mesh.node.runtime import Node
from mesh.node.storage.disk import at_most
from mesh.wire.effects import MessageReceived, SendFailed
from mesh.wire.journal import clipped
from mesh.wire.logs import LogRequest
from mesh.wire.previews import MAX_ANSWER, MAX_INLINE, PreviewAnswer, PreviewRequest

PeerRequest = PreviewRequest | LogRequest

_MAX_SERVED = 128
_MAX_SERVED_FOR_ONE = 32
"""The requests that are in progress at once, from all nodes and from each."""


@dataclass(slots=True)
class _Waiting:
    done: trio.Event = field(default_factory=trio.Event)
    answer: PreviewAnswer | None = None


class PreviewPeers:
    def __init__(self, node: Node, handle: Callable[[NodeId, PeerRequest], Awaitable[bytes]]) -> None:
        """`handle(asker, request)` answers a request, or raises MeshError."""
        self._node, self._handle = node, handle
        self._waiting: dict[tuple[NodeId, int], _Waiting] = {}
        self._served: Counter[NodeId] = Counter()

    def network(self, node: NodeId) -> str | None:
        """Return a name that nodes share if the link between them is fast, or None for a node that is offline."""
        member = self._node.core.membership.view(node)
        if member is None or not member.is_online:
            return None
        is_apart = (
            not member.meta.site and node != self._node.me and self._node.core.reach.seems_outside(node)
        )
        return node.hex() if is_apart else member.meta.site

    def answers(self, node: NodeId) -> bool:
        member = self._node.core.membership.view(node)
        return member is not None and member.is_online and bool(member.meta.features & Feature.PREVIEWS)

    async def ask(self, node: NodeId, request: PeerRequest, seconds: float) -> bytes:
        """Send the request under a new number, and return the answer. Raises MeshError."""
        name, number = self._node.directory.node_name(node), secrets.randbits(60)
        waiting = self._waiting[node, number] = _Waiting()
        try:
            with trio.move_on_after(seconds):
                self._node.transport.send(node, replace(request, number=number))
                await waiting.done.wait()
                if answer := waiting.answer:
                    if answer.error:
                        raise PreviewFailed(reason=f"{answer.error} (on {name})")
                    return answer.data if answer.blob is None else await self._fetch(answer.blob, node)
        finally:
            del self._waiting[node, number]
        raise PreviewFailed(reason=f"{name} does not answer")

    async def _fetch(self, blob: Digest, node: NodeId) -> bytes:
        if self._node.routing.is_closed(node):
            name = self._node.directory.node_name(node)
            raise PreviewFailed(reason=f"the link to {name} is outside its transfer hours")
        if reason := await self._node.blob_waiters.fetch(blob, (node,)):
            raise PreviewFailed(reason=reason)
        return await at_most(MAX_ANSWER, self._node.disk.read_blob(blob))

    def hear(self, event: object, tasks: ServiceTasks) -> None:
        match event:
            case MessageReceived(sender=sender, message=PreviewAnswer() as answer):
                if waiting := self._waiting.get((sender, answer.number)):
                    waiting.answer = answer
                    waiting.done.set()
            case MessageReceived(sender=sender, message=request) if isinstance(request, PeerRequest):
                if not tasks.is_running:
                    refusal = PreviewAnswer(request.number, error="the service for previews is not running")
                    self._node.transport.send(sender, refusal)
                elif self._served.total() < _MAX_SERVED and self._served[sender] < _MAX_SERVED_FOR_ONE:
                    self._served[sender] += 1
                    tasks.start_soon(self._serve, sender, request)
                else:
                    self._node.transport.send(
                        sender, PreviewAnswer(request.number, error="too many requests")
                    )
            case SendFailed(to=to, message=request) if isinstance(request, PeerRequest):
                if waiting := self._waiting.get((to, request.number)):
                    waiting.done.set()
            case MemberDown(node=gone):
                for (node, _), waiting in self._waiting.items():
                    if node == gone:
                        waiting.done.set()

    async def _serve(self, asker: NodeId, request: PeerRequest) -> None:
        try:
            with self._node.survived(request):
                self._node.transport.send(asker, await self._answer(asker, request))
        finally:
            self._served -= Counter((asker,))

    async def _answer(self, asker: NodeId, request: PeerRequest) -> PreviewAnswer:
        try:
            data = await self._handle(asker, request)
            if len(data) <= MAX_INLINE:
                return PreviewAnswer(request.number, data)
            return PreviewAnswer(request.number, blob=(await self._node.disk.put_bytes(data))[0])
        except MeshError as error:
            return PreviewAnswer(request.number, error=clipped(str(error).rstrip("."), 1024))
