"""That refusals have one form, and are heard. Plain ASGI."""

from __future__ import annotations

from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from mesh.api.bodies.core import Refusal
from mesh.api.convert import to_json
from mesh.errors import MeshError


def answer_error(error: MeshError, status: int) -> JSONResponse:
    """The one form of every refusal, see `bodies.ErrorAnswer`."""
    each = [_refusal(one) for one in error.each] if len(error.each) > 1 else []
    return JSONResponse({**_refusal(error), "each": each}, status)


def _refusal(error: MeshError) -> dict[str, object]:
    refusal: dict[str, object] = to_json(Refusal.of(error))
    return refusal


class HeardOut:
    """Reads what is left of a request's body before its answer starts: a client that is cut off while it
    still sends never sees why."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http":
            body = _Body(receive, send)
            await self._app(scope, body.receive, body.send)
        else:
            await self._app(scope, receive, send)


class _Body:
    def __init__(self, receive: Receive, send: Send) -> None:
        self._receive = receive
        self._send = send
        self._complete = False

    async def receive(self) -> Message:
        message = await self._receive()
        if message["type"] == "http.disconnect" or not message.get("more_body", False):
            self._complete = True
        return message

    async def send(self, message: Message) -> None:
        while message["type"] == "http.response.start" and not self._complete:
            await self.receive()
        await self._send(message)
