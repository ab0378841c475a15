"""The control API as an ASGI application: checks requests against their routes, turns answers into HTTP.

Knows routes and a `MeshService`, never how the node does anything, nor how it is served.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing
from enum import Enum
from functools import cache, cached_property
from typing import Any, cast

import trio
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import JSONResponse, Response
from starlette.routing import BaseRoute, Match, WebSocketRoute
from starlette.routing import Route as StarletteRoute
from starlette.types import ASGIApp, Receive, Scope, Send
from starlette.websockets import WebSocket, WebSocketDisconnect

from mesh.api.convert import BadValue, from_json, to_json
from mesh.api.errors import BadRequest, TooLarge
from mesh.api.plain_options import with_packed_options
from mesh.errors import ExitCode, MeshError, storage_error
from mesh.server.answers import HeardOut, answer_error
from mesh.server.checks import check_call, check_route
from mesh.server.feed.messages import FEED_PATH
from mesh.server.handlers import Call
from mesh.server.openapi import document
from mesh.server.route import BYTES, Content, Query, Route
from mesh.server.routes.table import DOCUMENT_PATH, EVENTS_PATH, PATH_PATTERNS, ROUTES
from mesh.server.service import MeshService
from mesh.services.web.errors import WebRefusal
from mesh.services.web.visitor import VISITOR
from mesh.system.storage_errors import is_storage_failure

MAX_JSON = 16 * 1024**2
"""Bytes of a JSON body; a million frame numbers fit."""
MAX_BLOB = 1024**4
"""Bytes of one streamed body."""

_NO_SNIFFING = {"X-Content-Type-Options": "nosniff"}
_STATUS = {ExitCode.USAGE: 400, ExitCode.NO_MESH: 503, ExitCode.REFUSED: 409, ExitCode.FRAMES_FAILED: 409}


def build_app(service: MeshService) -> ASGIApp:
    """The application that answers whoever reaches it: see `server.py` and `guard.py` for who does."""
    return HeardOut(build_api(service))


def build_api(service: MeshService) -> ASGIApp:
    """Like `build_app`, but it leaves the body of a refused request unread."""
    routes: list[BaseRoute] = [_LazyRoute(route, service) for route in ROUTES]
    document_body = cache(lambda: json.dumps(document()).encode())

    async def openapi(_request: Request) -> Response:
        return Response(await trio.to_thread.run_sync(document_body), media_type="application/json")

    async def events(websocket: WebSocket) -> None:
        await _send_events(websocket, service)

    async def feed(websocket: WebSocket) -> None:
        await _send_feed(websocket, service)

    routes.append(WebSocketRoute(FEED_PATH, feed))
    routes.append(StarletteRoute(DOCUMENT_PATH, openapi))
    routes.append(WebSocketRoute(EVENTS_PATH, events))
    handlers = {
        MeshError: _on_error,
        OSError: _on_system_error,
        HTTPException: _on_http,
        ClientDisconnect: _on_gone,
    }
    return Starlette(routes=routes, exception_handlers=handlers)


async def _on_error(_request: Request, error: Exception) -> Response:
    if isinstance(error, WebRefusal):
        return answer_error(error, error.status)
    refusal = cast(MeshError, error)
    unknown = refusal.kind.startswith("Unknown")
    return answer_error(refusal, 404 if unknown else _STATUS[refusal.exit_code])


async def _on_system_error(request: Request, error: Exception) -> Response:
    assert isinstance(error, OSError)
    if not is_storage_failure(error):
        raise error
    return await _on_error(request, storage_error(error))


async def _on_http(request: Request, error: Exception) -> Response:
    reason = f"{request.method} {request.url.path} is not an endpoint"
    return answer_error(BadRequest(reason=reason), cast(HTTPException, error).status_code)


async def _on_gone(_request: Request, _error: Exception) -> Response:
    return Response(status_code=400)  # nobody reads it: the client went while it was sending


class _LazyRoute(BaseRoute):
    """Compiles a route's pattern only once a request's path begins like it."""

    def __init__(self, route: Route, service: MeshService) -> None:
        self._route, self._service = route, service
        self._prefix = route.path.partition("{")[0]

    @cached_property
    def _bound(self) -> StarletteRoute:
        return _bind(self._route, self._service)

    def matches(self, scope: Scope) -> tuple[Match, Scope]:
        return self._bound.matches(scope) if scope["path"].startswith(self._prefix) else (Match.NONE, {})

    async def handle(self, scope: Scope, receive: Receive, send: Send) -> None:
        await self._bound.handle(scope, receive, send)


def _bind(route: Route, service: MeshService) -> StarletteRoute:
    known = [one.name for one in route.query]

    async def endpoint(request: Request) -> Response:
        visitor = request.scope.get(VISITOR)
        if visitor is not None:
            check_route(route, visitor)
        for name in request.query_params:
            if name not in known:  # to leave a filter out would answer another question than was asked
                raise BadRequest(reason=f"{name} is not a parameter of {route.path}")
        query = {one.name: _query_value(one, request.query_params.get(one.name)) for one in route.query}
        body = await _body_of(request, route)
        call = Call(service, _path_of(request), query, body, visitor, request.headers, route.method == "GET")
        call = await call.with_shots(route.path)
        if visitor is not None:
            check_call(route, call, visitor)
        answer = await route.handler(call)
        if route.method != "GET":
            await service.saved()
        if route.answer is BYTES:
            if isinstance(answer, bytes):
                return Response(answer, headers=_NO_SNIFFING, media_type="application/octet-stream")
            if not isinstance(answer, Content):
                answer = Content(cast(AsyncGenerator[bytes, None], answer))
            if answer.is_small:
                data = b"".join([chunk async for chunk in answer.chunks])
                return Response(data, answer.status, {**_NO_SNIFFING, **answer.headers}, answer.media_type)
            return _Bytes(await anext(answer.chunks, b""), answer)  # an error of the first is still a refusal
        if route.media_type:
            return Response(answer, media_type=route.media_type)
        return JSONResponse(to_json(answer))

    return StarletteRoute(route.path, endpoint, methods=[route.method])


def _path_of(request: Request) -> dict[str, str]:
    for name, value in request.path_params.items():
        if name in PATH_PATTERNS and re.fullmatch(PATH_PATTERNS[name], value) is None:
            raise BadRequest(reason=f"{value!r} in the path does not match {PATH_PATTERNS[name]}")
    return dict(request.path_params)


def _query_value(query: Query, text: str | None) -> Any:
    if text is None or query.kind is str:
        return query.default if text is None else text
    kind: Any = query.kind
    if issubclass(kind, Enum):
        return _query_values(query.name, kind, text)
    try:
        value = kind(text)
    except ValueError:
        value = math.nan
    if not query.low <= value <= query.high:
        allowed = f"a number from {query.low:g} to {query.high:g}"
        raise BadRequest(reason=f"{query.name}={text!r} is not {allowed}")
    return value


def _query_values(name: str, kind: type[Enum], text: str) -> tuple[Enum, ...]:
    known = {str(one.value): one for one in kind}
    try:
        return tuple(known[part] for part in text.split(","))
    except KeyError as error:
        raise BadRequest(
            reason=f"{name}={text!r} must be a comma-separated list of {', '.join(known)}"
        ) from error


async def _body_of(request: Request, route: Route) -> Any:
    if route.body is None:
        return None
    if route.body is BYTES:
        return _Chunks(request, MAX_BLOB)
    data = b"".join([chunk async for chunk in _Chunks(request, route.max_body or MAX_JSON)])
    try:
        body = json.loads(data)
        if route.read_body is not None:
            return route.read_body(body)
        if route.legacy_body and isinstance(body, dict) and "settings" in body and "options" not in body:
            return from_json(route.legacy_body, body).current()
        return from_json(route.body, with_packed_options(body) if route.plain_options else body)
    except BadValue as error:
        raise BadRequest(reason=str(error)) from error
    except (ValueError, RecursionError) as error:
        raise BadRequest(reason="its body is not valid JSON") from error


class _Chunks:
    """The chunks of a request's body. Raises TooLarge once they are more than `limit` bytes.

    No generator: whoever reads it may stop anywhere, and nothing needs to be closed then.
    """

    def __init__(self, request: Request, limit: int) -> None:
        self._receive = request.receive
        self._limit = limit
        self._size = 0
        self._more = True

    def __aiter__(self) -> AsyncIterator[bytes]:
        return self

    async def __anext__(self) -> bytes:
        while self._more:
            message = await self._receive()
            if message["type"] == "http.disconnect":
                raise ClientDisconnect
            self._more = message.get("more_body", False)
            chunk = bytes(message.get("body", b""))
            self._size += len(chunk)
            if self._size > self._limit:
                raise TooLarge(limit=self._limit)
            if chunk:
                return chunk
        raise StopAsyncIteration


class _Bytes(Response):
    """An answer of bytes as they come. Where the client goes or the bytes fail midway, the connection ends
    without the mark that says it was all."""

    def __init__(self, first: bytes, content: Content) -> None:
        super().__init__(status_code=content.status, media_type=content.media_type)
        del self.headers["content-length"]
        self.headers.update({**_NO_SNIFFING, **content.headers})
        self._first = first
        self._rest = content.chunks

    async def __call__(self, _scope: Scope, receive: Receive, send: Send) -> None:
        async with aclosing(self._rest):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(_until_disconnect, receive, nursery.cancel_scope)
                await send(
                    {"type": "http.response.start", "status": self.status_code, "headers": self.raw_headers}
                )
                await send({"type": "http.response.body", "body": self._first, "more_body": True})
                async for chunk in self._rest:
                    await send({"type": "http.response.body", "body": chunk, "more_body": True})
                nursery.cancel_scope.cancel()
            # Outside: as it ends a response the server reports a disconnect, and must not be cancelled then.
            await send({"type": "http.response.body", "body": b"", "more_body": False})


async def _until_disconnect(receive: Receive, scope: trio.CancelScope) -> None:
    while (await receive())["type"] != "http.disconnect":
        pass
    scope.cancel()


async def _send_events(websocket: WebSocket, service: MeshService) -> None:
    """Every event after the query's `after`, until the client goes. What the client says is ignored."""
    try:
        after = int(websocket.query_params.get("after", "0"))
    except ValueError:
        await websocket.close(1008, "after must be a whole number")
        return
    await websocket.accept()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(_until_gone, websocket, nursery.cancel_scope)
        while True:
            for event in await service.wait_events(after):
                await websocket.send_json(to_json(event))
                after = event.number


async def _send_feed(websocket: WebSocket, service: MeshService) -> None:
    await websocket.accept()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(_until_gone, websocket, nursery.cancel_scope)
        await service.feed.serve(websocket.send_text)
        await websocket.close(1013, "the client reads too slowly")
        nursery.cancel_scope.cancel()


async def _until_gone(websocket: WebSocket, scope: trio.CancelScope) -> None:
    try:
        while True:
            await websocket.receive_text()
    except (WebSocketDisconnect, KeyError):
        scope.cancel()
