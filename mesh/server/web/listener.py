"""Accepts the connections of one web port."""

from __future__ import annotations

import logging
from collections import Counter
from contextlib import ExitStack, suppress
from functools import partial

import trio

from mesh.config.values import write_endpoint
from mesh.node.doctor.offline import open_listeners
from mesh.server.control_socket import serve_connection
from mesh.server.service import MeshService
from mesh.server.web.exchange import CONNECTION
from mesh.server.web.gate import WebGate
from mesh.services.web.site import LOOPBACK, WebSite, is_loopback
from mesh.system import sockets

logger = logging.getLogger(__name__)

MAX_CONNECTIONS = 512
MAX_FROM_ONE_ADDRESS = 64
"""It does not apply to a reverse proxy, which carries everybody's connections."""


async def serve_site(api: MeshService, shared: bool, task_status: trio.TaskStatus[WebSite]) -> None:
    """Serve until cancelled. Raises OSError or ValueError before it has started."""
    service = api.web
    config = service.host.config
    address = config.listen if shared else None
    listeners = await (_open(address) if address else _open_local(service.logins.port))
    with ExitStack() as opened:
        for listener in listeners:
            opened.enter_context(listener.socket)
        address = address or (LOOPBACK, listeners[0].socket.getsockname()[1])
        if not shared:
            await service.change_logins(service.logins.remember_port, address[1])
        site = await trio.to_thread.run_sync(partial(WebSite, service.host, address, shared=shared))
        if site.url.startswith("http:") and shared:
            service.host.warn(f"{site.url} does not use TLS, so others on the network can read its logins.")
        connections = _Connections(site, WebGate(api, site))
        task_status.started(site)
        await trio.serve_listeners(connections.serve, listeners)


async def _open(address: tuple[str, int]) -> list[trio.SocketListener]:
    try:
        return await open_listeners(address)
    except OSError as error:
        raise OSError(f"the node cannot listen on {write_endpoint(address)}: {error.strerror}") from error


async def _open_local(preferred_port: int) -> list[trio.SocketListener]:
    with suppress(OSError):
        return await _open((LOOPBACK, preferred_port))
    return await _open((LOOPBACK, 0))


class _Connections:
    def __init__(self, site: WebSite, gate: WebGate) -> None:
        self._site = site
        self._gate = gate
        self._open: Counter[str] = Counter()

    async def serve(self, stream: trio.SocketStream) -> None:
        try:
            await self._serve(stream, stream.socket.getpeername()[0])
        except Exception:  # whatever a stranger's bytes cause in the HTTP libraries, the node keeps running
            logger.debug("a web connection failed", exc_info=True)

    async def _serve(self, stream: trio.SocketStream, peer: str) -> None:
        tls = self._site.tls
        may_be_proxy = tls is None or is_loopback(peer)
        if self._open.total() >= MAX_CONNECTIONS or (
            self._open[peer] >= MAX_FROM_ONE_ADDRESS and not may_be_proxy
        ):
            return
        self._open[peer] += 1
        try:
            sockets.keep_alive(stream, idle=60, interval=15, probes=4)
            await self._site.own_certificate()
            with trio.CancelScope() as connection:
                await serve_connection(
                    self._gate, stream, tls.context() if tls else None, {CONNECTION: connection}
                )
        finally:
            self._open -= Counter([peer])
