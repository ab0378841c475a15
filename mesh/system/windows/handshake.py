"""Authenticates both ends of the control channel, which is a loopback port that every local user can reach.

The node writes its port and two random secrets to a private file. A client sends the first secret, and the node answers
with the second. The answer keeps a client from talking to a program that took the port after the node had died.

The Blender add-on has its own copy of the client's side. This module runs on every platform.
"""

from __future__ import annotations

import errno
import hmac
import json
import os
import socket
from contextlib import suppress
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import trio

_SECRET_LENGTH = 64
_GREETING_SECONDS = 30.0


@dataclass(frozen=True, slots=True)
class ControlPort:
    port: int
    client: str
    server: str

    @classmethod
    def new(cls, port: int) -> ControlPort:
        return cls(port, os.urandom(_SECRET_LENGTH // 2).hex(), os.urandom(_SECRET_LENGTH // 2).hex())

    @classmethod
    def decode(cls, data: bytes) -> ControlPort:
        """Raises ConnectionRefusedError if the file is damaged or not yet complete."""
        try:
            fields = json.loads(data)
            found = cls(int(fields["port"]), str(fields["client"]), str(fields["server"]))
        except (ValueError, TypeError, KeyError):
            raise _refused() from None
        if not (0 < found.port < 1 << 16 and len(found.client) == len(found.server) == _SECRET_LENGTH):
            raise _refused()
        return found

    def encode(self) -> bytes:
        return json.dumps(asdict(self)).encode()

    def connect(self, connection: socket.socket) -> None:
        """Connect a new socket to the node. Raises OSError, and then closes the socket."""
        try:
            connection.connect(("127.0.0.1", self.port))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.sendall(self.client.encode())
            answer = b""
            while len(answer) < _SECRET_LENGTH and (more := connection.recv(_SECRET_LENGTH - len(answer))):
                answer += more
            if not hmac.compare_digest(answer, self.server.encode()):
                raise _refused()
        except BaseException:
            connection.close()
            raise

    async def admit(self, stream: trio.abc.Stream) -> bool:
        """Return whether a new client knows its secret, and answer it if so."""
        import trio

        greeting = b""
        with trio.move_on_after(_GREETING_SECONDS), suppress(trio.BrokenResourceError):
            while len(greeting) < _SECRET_LENGTH and (
                more := await stream.receive_some(_SECRET_LENGTH - len(greeting))
            ):
                greeting += more
            if hmac.compare_digest(greeting, self.client.encode()):
                await stream.send_all(self.server.encode())
                return True
        return False


def _refused() -> OSError:
    return ConnectionRefusedError(errno.ECONNREFUSED, "the node does not answer on its control port")
