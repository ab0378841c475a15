"""Collects the logs of a frame's attempts: running ones from their nodes, and finished ones from their blobs."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial

import trio

from mesh.api.bodies.previews import FrameLog, LoggedAttempt
from mesh.errors import MeshError
from mesh.model.ids import NodeId
from mesh.node.previews.errors import PreviewFailed
from mesh.node.previews.service import PreviewService
from mesh.node.runtime import Node
from mesh.node.storage.disk import at_most
from mesh.sched.view_types import AttemptView, JobView
from mesh.services.payloads import Payloads
from mesh.wire.previews import LiveLogRequest

MAX_ATTEMPTS = 8
MAX_LOG_BYTES = 64 << 10
_WAIT_SECONDS = 2.0


async def frame_log(node: Node, previews: PreviewService, view: JobView, frame: int) -> FrameLog:
    name = node.directory.node_name

    async def live(renderer: NodeId) -> bytes:
        if renderer == node.me:
            return previews.live_log(view.job)
        if not previews.peers.answers(renderer):
            raise PreviewFailed(reason=f"{name(renderer)} is offline, or its release has no live logs")
        return await previews.peers.ask(renderer, LiveLogRequest(0, view.job), _WAIT_SECONDS)

    async def stored(attempt: AttemptView) -> bytes:
        if attempt.log is None:
            return b""
        return await at_most(MAX_LOG_BYTES, Payloads(node).read(attempt.log, view, _WAIT_SECONDS))

    async def fill(index: int, read: Callable[[], Awaitable[bytes]]) -> None:
        try:
            text = (await read()).decode(errors="replace")
        except MeshError as error:
            text = f"The log is not available: {error}"
        attempts[index] = replace(attempts[index], text=text)

    running = [*dict.fromkeys(one.node for one in view.activities if one.unit.frame == frame)][:MAX_ATTEMPTS]
    ended = _merged(node.jobs.attempts(view.job, frame))[::-1][: MAX_ATTEMPTS - len(running)]
    attempts = [LoggedAttempt(name(one), True, 0.0, None, "") for one in running]
    attempts += [LoggedAttempt(name(one.node), False, one.seconds, one.failure, "") for one in ended]
    readers = [*(partial(live, one) for one in running), *(partial(stored, one) for one in ended)]
    async with trio.open_nursery() as nursery:
        for index, read in enumerate(readers):
            nursery.start_soon(fill, index, read)
    return FrameLog(tuple(attempts))


def _merged(attempts: tuple[AttemptView, ...]) -> list[AttemptView]:
    """Add up each node's pieces that have no log, because a split frame can have hundreds. They come first."""
    silent: dict[NodeId, AttemptView] = {}
    others = []
    for one in attempts:
        if one.failure is not None or one.log is not None:
            others.append(one)
        else:
            before = silent[one.node].seconds if one.node in silent else 0.0
            silent[one.node] = replace(one, seconds=before + one.seconds)
    return [*silent.values(), *others]
