"""Accepts the connections of one web port."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Sequence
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

SHARED_PORTS = range(7443, 7463)
"""Turning sharing on takes the first of these that is free."""
MAX_CONNECTIONS = 512
MAX_FROM_ONE_ADDRESS = 64
"""It does not apply to a reverse proxy, which carries everybody's connections."""


async def serve_site(api: MeshService, shared: bool, task_status: trio.TaskStatus[WebSite]) -> None:
    """Serve until cancelled. Raises OSError or ValueError before it has started."""
    service = api.web
    config = service.host.config
    configured = config.listen if shared else None
    if configured:
        host, listeners = configured[0], await _open(configured)
    elif not shared:
        host, listeners = LOOPBACK, await _open_first(LOOPBACK, (service.logins.port, 0))
    elif config.tls:
        # Links name the port, so it never changes while sharing is on.
        host, saved = service.host.listen_host, service.choice.port
        listeners = await _open_first(host, (saved,) if saved else SHARED_PORTS)
    else:
        raise ValueError("`tls = false` needs `listen`, the address that the reverse proxy connects to")
    with ExitStack() as opened:
        for listener in listeners:
            opened.enter_context(listener.socket)
        port = listeners[0].socket.getsockname()[1]
        site = await trio.to_thread.run_sync(partial(WebSite, service.host, (host, port), shared=shared))
        if not shared:
            await service.change_logins(service.logins.remember_port, port)
        elif not configured:
            await trio.to_thread.run_sync(service.choice.save, port)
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


async def _open_first(host: str, ports: Sequence[int]) -> list[trio.SocketListener]:
    for port in ports[:-1]:
        with suppress(OSError):
            return await _open((host, port))
    return await _open((host, ports[-1]))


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
