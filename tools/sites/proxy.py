"""A minimal corporate HTTP proxy. It supports only CONNECT to port 443."""

from __future__ import annotations

import select
import socket
import socketserver
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from tools.harness.namespaces import Machine

PORT = 3128
WEB_PORT = 443


@contextmanager
def serving(machine: Machine) -> Iterator[None]:
    """Run the proxy on `machine`. A thread stays in the network namespace where it started, and so do its own threads."""
    with machine.entered():
        server = socketserver.ThreadingTCPServer(("", PORT), _Tunnel)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
    with server:
        try:
            yield
        finally:
            server.shutdown()


class _Tunnel(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        with suppress(OSError, ValueError):  # a peer hung up, or the request is not HTTP
            method, target, _ = self.rfile.readline().decode().split()
            while self.rfile.readline().strip():
                pass
            host, _, port = target.rpartition(":")
            if (method, int(port)) != ("CONNECT", WEB_PORT):
                self.wfile.write(b"HTTP/1.1 403 Forbidden\r\n\r\n")
                return
            with socket.create_connection((host, WEB_PORT)) as far:
                self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
                _join(self.connection, far)


def _join(near: socket.socket, far: socket.socket) -> None:
    """Copy data in both directions until either side closes."""
    while True:
        for source in select.select([near, far], [], [])[0]:
            data = source.recv(1 << 16)
            if not data:
                return
            (far if source is near else near).sendall(data)
