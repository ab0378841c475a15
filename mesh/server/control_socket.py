"""Serves the control API under trio: on the node's control socket, and on a loopback port if one is set.

Release b57ee70 had only the loopback port, so it is always on in a data folder that was migrated from that release.
"""

from __future__ import annotations

import logging
import secrets
import socket
import ssl
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from functools import cache, partial
from pathlib import Path
from typing import Any

import trio
from hypercorn.app_wrappers import ASGIWrapper
from hypercorn.config import Config
from hypercorn.trio.tcp_server import TCPServer
from hypercorn.trio.worker_context import WorkerContext
from hypercorn.typing import LifespanState
from starlette.types import ASGIApp

from mesh.api.errors import ControlPortInUse
from mesh.api.sockets import admits, listening
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.identity.files import write_private
from mesh.migration.formats import migrated_from_format1
from mesh.node.storage.data_folder import writing_in
from mesh.server.app import build_app
from mesh.server.guard import Guard
from mesh.server.service import MeshService
from mesh.system import files, sockets

STALLED_SECONDS = 15.0
"""A client that takes nothing for so long (it is suspended, say) is cut off."""


async def serve_control(
    service: MeshService,
    paths: Paths,
    config: NodeConfig,
    task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED,
) -> None:
    """Serve until cancelled; `task_status` is told once clients can come. Raises ControlPortInUse, HomeUnwritable."""
    app = build_app(service)
    with ExitStack() as resources:
        with writing_in(paths.home):
            listener = resources.enter_context(listening(paths.control))
        async with trio.open_nursery() as nursery:
            nursery.start_soon(_serve, listener, partial(_serve_local, app, paths.control))
            _withdraw(paths)  # a node that was killed leaves them behind
            if serves_loopback(config, paths):
                await nursery.start(_serve_loopback, app, paths, config.control.port)
            task_status.started()


def serves_loopback(config: NodeConfig, paths: Paths) -> bool:
    """Whether the loopback port is on. Scripts written for b57ee70 expect it, so a migrated data folder keeps it."""
    return config.control.tcp and bool(config.control.port or migrated_from_format1(paths.home))


async def _serve_loopback(app: ASGIApp, paths: Paths, port: int, task_status: trio.TaskStatus[None]) -> None:
    """Serves the API on a TCP port, or on any free one for 0. Every local user can connect to it, so it needs a token."""
    token = secrets.token_urlsafe(32)
    with _loopback(port) as listener:
        port = listener.getsockname()[1]
        try:
            with writing_in(paths.home):
                for file, text in zip(_published(paths), (token, token, f"127.0.0.1:{port}"), strict=True):
                    await trio.to_thread.run_sync(write_private, file, text.encode())
            task_status.started()
            await _serve(listener, partial(serve_connection, Guard(app, token, port, paths.control_token)))
        finally:
            _withdraw(paths)


def _published(paths: Paths) -> tuple[Path, Path, Path]:
    """The token under both of its released names, and the address, which comes last because scripts wait for it."""
    return paths.control_token, paths.home / "control.token", paths.control_address


def _withdraw(paths: Paths) -> None:
    for file in reversed(_published(paths)):
        with suppress(OSError):
            files.remove(file)


@contextmanager
def _loopback(port: int) -> Iterator[socket.socket]:
    with socket.socket() as listener:
        sockets.allow_rebind(listener)
        try:
            listener.bind(("127.0.0.1", port))
            listener.listen()
        except OSError as error:
            raise ControlPortInUse(port=port, reason=error.strerror) from error
        listener.setblocking(False)
        yield listener


async def _serve(listener: socket.socket, handler: Callable[[trio.SocketStream], Awaitable[None]]) -> None:
    await trio.serve_listeners(handler, [trio.SocketListener(trio.socket.from_stdlib_socket(listener))])


async def _serve_local(app: ASGIApp, folder: Path, stream: trio.SocketStream) -> None:
    if await admits(folder, stream):
        await serve_connection(app, stream)


async def serve_connection(
    app: ASGIApp,
    stream: trio.SocketStream,
    tls: ssl.SSLContext | None = None,
    state: Mapping[str, object] | None = None,
) -> None:
    """Answer the requests of one client. The application finds `state` in the scope of each."""
    connection: Any = _Impatient(stream)
    if tls is not None:
        connection = trio.SSLStream(connection, tls, server_side=True, https_compatible=True)
    wrapped = ASGIWrapper(app)  # type: ignore[arg-type]  # Starlette and hypercorn name the same things differently
    await TCPServer(wrapped, _settings(), WorkerContext(None), LifespanState(state or {}), connection)


@cache
def _settings() -> Config:
    settings = Config()
    settings.errorlog = logging.getLogger("mesh.server.http")
    settings.include_server_header = False
    settings.websocket_max_message_size = 64 * 1024
    settings.ssl_handshake_timeout = STALLED_SECONDS
    return settings


class _Impatient:
    """A connection to a client that may stop reading. The server shields its writes from cancellation, so without a
    limit such a client would keep the node from stopping."""

    def __init__(self, stream: trio.SocketStream) -> None:
        self.socket = stream.socket
        self.receive_some = stream.receive_some
        self.send_eof = stream.send_eof
        self.aclose = stream.aclose

    async def send_all(self, data: bytes) -> None:
        left = memoryview(data)
        try:
            while left:
                with trio.fail_after(STALLED_SECONDS):
                    left = left[await self.socket.send(left) :]
        except trio.TooSlowError:
            raise trio.BrokenResourceError(f"the client read nothing for {STALLED_SECONDS:g} s") from None
        except OSError as error:
            raise trio.BrokenResourceError(error.strerror) from error
