"""One HTTP request and its response: limits the request's body, and adds the security headers."""

from __future__ import annotations

from collections.abc import Callable

import trio
from starlette.datastructures import Headers, MutableHeaders
from starlette.types import Message, Receive, Scope, Send

from mesh.services.web.errors import UploadTooLarge

CONNECTION = "mesh.connection"
"""The key, in an ASGI scope's state, of the cancel scope that closes the connection."""
STALLED_SECONDS = 60.0
LINGER_SECONDS = 2.0
"""How long the rest of a refused body is read, so that its sender gets to see the response."""

PAGE_POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; media-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
)
DATA_POLICY = "default-src 'none'; frame-ancestors 'none'; sandbox"
_ALWAYS = {
    "x-content-type-options": "nosniff",
    "referrer-policy": "same-origin",
    "cross-origin-resource-policy": "same-origin",
    "x-frame-options": "DENY",
}
_PASSIVE_TYPES = frozenset(
    {
        *("application/json", "application/zip", "text/plain", "text/csv"),
        *("image/png", "image/jpeg", "image/webp", "video/mp4", "video/webm", "video/quicktime"),
    }
)


def make_passive(headers: MutableHeaders) -> None:
    """Keep a browser from running anything in a response of the API, which may hold another member's bytes."""
    headers["content-security-policy"] = DATA_POLICY
    headers.setdefault("cache-control", "no-store")
    if headers.get("content-type", "").partition(";")[0] not in _PASSIVE_TYPES:
        headers["content-type"] = "application/octet-stream"
        if not headers.get("content-disposition", "").startswith("attachment"):
            headers["content-disposition"] = "attachment"


class HttpExchange:
    def __init__(self, scope: Scope, receive: Receive, send: Send, max_body: int) -> None:
        headers = Headers(scope=scope)
        self._receive = receive
        self._send = send
        self._connection: trio.CancelScope = scope["state"][CONNECTION]
        self._max_body = max_body
        self._announced = int(headers.get("content-length", 0))
        self._received = 0
        self._is_reading = self._announced > 0 or "transfer-encoding" in headers
        self.has_responded = False
        self.is_page = False
        self.cookie: Callable[[], str | None] = lambda: None

    async def receive(self) -> Message:
        """Raises UploadTooLarge."""
        if not self._is_reading:
            return await self._receive()
        if max(self._announced, self._received) > self._max_body:
            raise UploadTooLarge(self._max_body)
        with trio.move_on_after(STALLED_SECONDS):
            return await self._read()
        return {"type": "http.disconnect"}

    async def _read(self) -> Message:
        message = await self._receive()
        self._received += len(message.get("body", b""))
        self._is_reading = message.get("more_body", False)
        return message

    async def send(self, message: Message) -> None:
        if message["type"] == "http.response.start":
            self.has_responded = True
            self._add_headers(MutableHeaders(scope=message))
        elif self._is_reading and not message.get("more_body", False):
            # The server cannot end a response while unread parts of the request fill its queue.
            await self._send({**message, "more_body": True})
            with trio.move_on_after(LINGER_SECONDS):
                while self._is_reading:
                    await self._read()
            if self._is_reading:
                self.hang_up()
            message = {"type": "http.response.body"}
        await self._send(message)

    def hang_up(self) -> None:
        self._connection.cancel()

    def _add_headers(self, headers: MutableHeaders) -> None:
        headers.update(_ALWAYS)
        if self.is_page:
            headers["content-security-policy"] = PAGE_POLICY
        else:
            make_passive(headers)
        if (cookie := self.cookie()) is not None:
            headers["set-cookie"] = cookie
