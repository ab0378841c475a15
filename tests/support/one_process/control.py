"""Lets a fiber use a node's control socket without blocking the loop on which that node runs.

Successful GET requests skip the socket and call their route's handler, because HTTP and JSON would be half of a week's cost.
"""

from __future__ import annotations

import io
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from unittest.mock import patch
from urllib.parse import unquote

import trio
from starlette.routing import compile_path

from mesh.api.client.base import BaseClient
from mesh.api.sockets import connected
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.errors import MeshError
from mesh.server.app import _query_value
from mesh.server.control_socket import serve_control
from mesh.server.handlers import Call
from mesh.server.route import Route
from mesh.server.routes.table import ROUTES
from mesh.server.service import MeshService
from tests.support.one_process import fibers
from tests.support.one_process.commands import ProcessState

_REQUEST_SECONDS = 0.001
"""Without this, two requests in a row would have the same time."""
_open: set[_Socket | _Reader] = set()
"""A node that is stopped in the middle of a request leaves its client to the end of its process."""


class _Reader(io.RawIOBase):
    def __init__(self, connection: _Socket) -> None:
        self._connection, self._socket = connection, connection.socket.dup()
        _open.add(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer) -> int:
        return self._connection.call(self._socket.recv_into, buffer)

    def close(self) -> None:
        _open.discard(self)
        self._socket.close()
        super().close()


class _Socket:
    """The part of a socket that http.client uses."""

    def __init__(self, folder: Path, timeout: float) -> None:
        self.socket = trio.socket.from_stdlib_socket(connected(folder, timeout))
        self._timeout = timeout
        _open.add(self)

    def settimeout(self, timeout: float) -> None:
        self._timeout = timeout

    def call(self, function, *arguments):
        async def limited():
            with trio.move_on_after(self._timeout):
                return await function(*arguments)
            raise TimeoutError

        return fibers.wait(limited)

    def sendall(self, data: bytes) -> None:
        while data:
            data = data[self.call(self.socket.send, data) :]

    def makefile(self, _mode: str) -> io.BufferedReader:
        trio.lowlevel.current_clock().jump(_REQUEST_SECONDS)
        return io.BufferedReader(_Reader(self))

    def close(self) -> None:
        _open.discard(self)
        self.socket.close()


@dataclass
class _Server:
    service: MeshService
    state: ProcessState
    requests: set[trio.CancelScope] = field(default_factory=set)

    async def answer(self, route: Route, call: Call) -> object:
        """Returns None if the request is refused, or the node stops meanwhile."""
        await trio.lowlevel.checkpoint()
        with self.state.entered(), trio.CancelScope() as request, suppress(MeshError):
            self.requests.add(request)
            try:
                return await route.handler(await call.with_shots(route.path))
            finally:
                self.requests.remove(request)


_servers: dict[Path, _Server] = {}


async def _serve(service: MeshService, paths: Paths, config: NodeConfig, task_status) -> None:
    server = _servers[paths.control] = _Server(service, ProcessState.current())
    try:
        await serve_control(service, paths, config, task_status)
    finally:
        del _servers[paths.control]
        for request in server.requests:
            request.cancel()


_GETS = [(compile_path(route.path)[0], route) for route in ROUTES if route.method == "GET"]
_get_over_socket = BaseClient._get


def _get(client: BaseClient, kind: type, path: str, **query: object) -> object:
    answer = None
    if server := _servers.get(client.paths.control):
        found, route = next(
            (found, route) for pattern, route in _GETS if (found := pattern.match(unquote(path)))
        )
        texts = {name: str(value) for name, value in query.items()}
        values = {known.name: _query_value(known, texts.get(known.name)) for known in route.query}
        trio.lowlevel.current_clock().jump(_REQUEST_SECONDS)
        answer = fibers.wait(
            server.answer, route, Call(server.service, found.groupdict(), values, None, reading=True)
        )
    return answer if isinstance(answer, kind) else _get_over_socket(client, kind, path, **query)


@contextmanager
def replaced() -> Iterator[None]:
    with (
        patch("mesh.api.client.base.connected", _Socket),
        patch("mesh.api.client.base.BaseClient._get", _get),
        patch("mesh.daemon.service_list.serve_control", _serve),
    ):
        try:
            yield
        finally:
            for connection in list(_open):
                connection.close()
