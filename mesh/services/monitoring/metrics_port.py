"""Serves `GET /metrics`, and nothing else, on the port under `[metrics]`.

This port may face the network and has no authentication. It therefore shares no code with the control API, and limits the
number, the size and the duration of its requests.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import suppress

import h11
import trio

from mesh.node.errors import ServiceDown
from mesh.services.monitoring.interface import METRICS_TYPE

MAX_CONNECTIONS = 16
REQUEST_SECONDS = 10.0
_MAX_REQUEST = 8192


async def serve_metrics(listeners: list[trio.SocketListener], metrics: Callable[[], Awaitable[str]]) -> None:
    """Serve until cancelled."""
    connections = trio.CapacityLimiter(MAX_CONNECTIONS)

    async def serve(stream: trio.SocketStream) -> None:
        if connections.available_tokens:
            connections.acquire_nowait()
            with trio.move_on_after(REQUEST_SECONDS), suppress(h11.ProtocolError, trio.BrokenResourceError):
                await _answer(stream, metrics)
            connections.release()

    await trio.serve_listeners(serve, listeners)


async def _answer(stream: trio.SocketStream, metrics: Callable[[], Awaitable[str]]) -> None:
    http = h11.Connection(h11.SERVER, max_incomplete_event_size=_MAX_REQUEST)
    while (request := http.next_event()) is h11.NEED_DATA:
        http.receive_data(await stream.receive_some(_MAX_REQUEST))
    if not isinstance(request, h11.Request):
        return
    found = request.method == b"GET" and request.target.partition(b"?")[0] == b"/metrics"
    status, text = 404, "This port serves only GET /metrics.\n"
    if found:
        try:
            status, text = 200, await metrics()
        except ServiceDown as error:
            status, text = 503, f"{error}\n"
    body = text.encode()
    headers = [("Content-Type", METRICS_TYPE), ("Content-Length", str(len(body))), ("Connection", "close")]
    head = http.send(h11.Response(status_code=status, headers=headers))
    await stream.send_all(head if request.method == b"HEAD" else head + body)
