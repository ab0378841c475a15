"""Gets running and whole logs from the node that has them, and answers such requests. See docs/design/logs.md."""

from __future__ import annotations

import trio

from mesh.model.features import Feature
from mesh.model.ids import JobId, NodeId
from mesh.node.previews.errors import PreviewFailed
from mesh.node.previews.peers import PreviewPeers
from mesh.node.runtime import Node
from mesh.wire.logs import LogRequest, RunningLogRequest, WholeLogRequest
from mesh.wire.previews import LiveLogRequest

_RUNNING_SECONDS = 2.0
_WHOLE_SECONDS = 45.0
_DISK_SECONDS = 15.0
_BYTES_PER_SECOND = 1 << 20
_BURST_SECONDS = 32.0
_MIN_COST = 64 << 10
"""A short or missing log still costs a visit to the disk."""


class LogBudget:
    """Limits the bytes of whole logs that each node gets: a burst, and then a steady rate."""

    def __init__(self) -> None:
        self._paid_at: dict[NodeId, float] = {}
        """When what a node has received would have been sent at the steady rate."""

    def allows(self, node: NodeId, now: float) -> bool:
        return self._paid_at.get(node, now) - now < _BURST_SECONDS

    def charge(self, node: NodeId, size: int, now: float) -> None:
        self._paid_at = {other: at for other, at in self._paid_at.items() if at > now}
        self._paid_at[node] = self._paid_at.get(node, now) + max(size, _MIN_COST) / _BYTES_PER_SECOND


class LogSource:
    """The methods raise MeshError with the reason why a log is not available."""

    def __init__(self, node: Node, peers: PreviewPeers) -> None:
        self._node, self._peers, self._name = node, peers, node.directory.node_name
        self._budget = LogBudget()
        self._one_at_a_time = trio.Lock()
        """Otherwise many requests could pass the budget before the first is charged."""

    async def running(self, renderer: NodeId, job: JobId, frame: int) -> bytes:
        """Return the end of the output so far."""
        if renderer == self._node.me:
            return self._tail(job, frame)
        self._check_reachable(renderer, Feature.PREVIEWS, "live logs")
        if self._has(renderer, Feature.PROBLEMS):
            return await self._peers.ask(renderer, RunningLogRequest(0, job, frame), _RUNNING_SECONDS)
        return await self._peers.ask(renderer, LiveLogRequest(0, job), _RUNNING_SECONDS)

    async def whole(self, renderer: NodeId, job: JobId, attempt: bytes) -> bytes:
        request = WholeLogRequest(0, job, attempt)
        if renderer == self._node.me:
            log = await self._read(renderer, request)
        else:
            self._check_reachable(renderer, Feature.PROBLEMS, "whole logs")
            log = await self._peers.ask(renderer, request, _WHOLE_SECONDS)
        if not log:
            raise PreviewFailed(reason=f"{self._name(renderer)} has evicted it, or has not kept it")
        return log

    async def serve(self, asker: NodeId, request: LogRequest | LiveLogRequest) -> bytes:
        self._check_hours(asker)  # the asker's settings may not know this link
        if isinstance(request, WholeLogRequest):
            return await self._read(asker, request)
        return self._tail(request.job, request.frame if isinstance(request, RunningLogRequest) else None)

    def _tail(self, job: JobId, frame: int | None) -> bytes:
        return self._node.rendering.running_log(job, frame).encode()

    async def _read(self, asker: NodeId, request: WholeLogRequest) -> bytes:
        with trio.move_on_after(_DISK_SECONDS):
            async with self._one_at_a_time:
                if not self._budget.allows(asker, trio.current_time()):
                    raise PreviewFailed(reason="too many logs were requested, so try again in a few seconds")
                log = await self._node.whole_logs.read(request.job, request.attempt)
                self._budget.charge(asker, len(log), trio.current_time())
                return log
        raise PreviewFailed(reason="the disk does not answer")

    def _has(self, node: NodeId, feature: Feature) -> bool:
        member = self._node.members.view(node)
        return member is not None and bool(member.meta.features & feature)

    def _check_reachable(self, node: NodeId, feature: Feature, what: str) -> None:
        member = self._node.members.view(node)
        if member is None or not member.is_online:
            raise PreviewFailed(reason=f"{self._name(node)} is offline")
        if not self._has(node, feature):
            raise PreviewFailed(reason=f"{self._name(node)} runs an older release, which has no {what}")
        self._check_hours(node)

    def _check_hours(self, node: NodeId) -> None:
        if self._node.routing.is_closed(node):
            raise PreviewFailed(reason=f"the link to {self._name(node)} is outside its transfer hours")
