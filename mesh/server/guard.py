"""Authenticates requests on the loopback port, which every local user and every web page can reach. Plain ASGI."""

from __future__ import annotations

import hmac
from pathlib import Path

from starlette.types import ASGIApp, Receive, Scope, Send

from mesh.api.errors import NotAuthorised
from mesh.server.answers import HeardOut, answer_error


class Guard:
    """Lets only requests through that name this server as their host and carry the token.

    The host is checked because a web page elsewhere can make a browser call loopback under another name.
    """

    def __init__(self, app: ASGIApp, token: str, port: int, token_file: Path) -> None:
        self._app = app
        self._secret = f"Bearer {token}".encode()
        self._hosts = {f"127.0.0.1:{port}".encode(), f"localhost:{port}".encode()}
        self._token_file = token_file

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        headers = dict(scope["headers"])
        if headers.get(b"host", b"") not in self._hosts:
            await self._refuse("its Host header names another server", scope, receive, send)
        elif not hmac.compare_digest(headers.get(b"authorization", b""), self._secret):
            await self._refuse("it has no valid token", scope, receive, send)
        else:
            await self._app(scope, receive, send)

    async def _refuse(self, reason: str, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "websocket":
            await send({"type": "websocket.close", "code": 1008, "reason": reason})
            return
        error = NotAuthorised(reason=reason, token=self._token_file)
        await HeardOut(answer_error(error, 403))(scope, receive, send)
