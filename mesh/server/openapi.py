"""The OpenAPI 3.1 document of the control API, generated from the table of routes."""

from __future__ import annotations

import re
from enum import Enum

import mesh
from mesh.api.bodies.core import ErrorAnswer
from mesh.api.convert import Json, schema
from mesh.server.feed.messages import FEED_ABOUT, FEED_PATH, feed_schema
from mesh.server.route import BYTES, Query, Route, Web
from mesh.server.routes.table import (
    EVENTS_ABOUT,
    EVENTS_ANSWER,
    EVENTS_PATH,
    PATH_PATTERNS,
    ROUTES,
)

_DESCRIPTION = (
    "A running node serves this API on the Unix socket `control/socket` in its data folder. Only the node's user can open "
    "the socket, and it needs no token. The API is also served on 127.0.0.1 if `port` is set under `[control]` in mesh.toml, "
    "or if the data folder was migrated from release b57ee70. The data folder then has the address in `control.address` and "
    "the bearer token in `control.token` and `control/token`. Every request to that port must carry the token. "
    "The ports of the web page serve the API too, and take the token of a login link. `x-web-role` is the lowest role that may "
    "call an operation there."
)


def document() -> Json:
    """The whole document as JSON values. Pure: the same for every node of one version."""
    components: dict[str, Json] = {}
    paths: dict[str, dict[str, Json]] = {}
    for route in ROUTES:
        paths.setdefault(route.path, {})[route.method.lower()] = _operation(route, components)
    after = Query("after", int, 0, "The number of the last event that you have seen.")
    paths[EVENTS_PATH] = _websocket(EVENTS_ABOUT, schema(EVENTS_ANSWER, components), after)
    paths[FEED_PATH] = _websocket(FEED_ABOUT, feed_schema(components))
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "Render mesh control API",
            "version": mesh.__version__,
            "description": _DESCRIPTION,
        },
        "security": [{"token": []}],
        "paths": paths,
        "components": {
            "schemas": components,
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
    }


def _websocket(about: str, message: Json, *queries: Query) -> dict[str, Json]:
    response = {
        "description": "Switching to WebSocket.",
        "content": {"application/json": {"schema": message}},
    }
    return {
        "get": {"summary": about, "parameters": list(map(_query, queries)), "responses": {"101": response}}
    }


def _operation(route: Route, components: dict[str, Json]) -> Json:
    answer = {route.media_type: {}} if route.media_type else _content(route.answer, components)
    operation: dict[str, Json] = {
        "summary": route.about,
        "operationId": route.operation,
        "x-web-role": (route.web or Web.NEVER).value,
        "parameters": [_path(name) for name in re.findall(r"\{(\w+)\}", route.path)]
        + [_query(query) for query in route.query],
        "responses": {
            "200": {"description": "The request succeeded.", "content": answer},
            "default": {
                "description": "The request was refused.",
                "content": _content(ErrorAnswer, components),
            },
        },
    }
    if route.body is not None:
        body = route.body if route.legacy_body is None else route.body | route.legacy_body
        operation["requestBody"] = {"required": True, "content": _content(body, components)}
    if route.plain_options:
        properties = components[route.body.__name__]["properties"]
        properties["options"] = {"anyOf": [properties["options"], {"type": "object"}]}
    return operation


def _content(kind: object, components: dict[str, Json]) -> Json:
    if kind is BYTES:
        return {"application/octet-stream": {}}
    return {"application/json": {"schema": schema(kind, components)}}


def _path(name: str) -> Json:
    kind: dict[str, Json] = {"type": "string"}
    if name in PATH_PATTERNS:
        kind["pattern"] = f"^({PATH_PATTERNS[name]})$"
    return {"name": name, "in": "path", "required": True, "schema": kind}


def _query(query: Query) -> Json:
    described = {"name": query.name, "in": "query", "description": query.about}
    if issubclass(query.kind, Enum):
        kind: Json = {"type": "array", "items": schema(query.kind, {}), "default": []}
        return {**described, "style": "form", "explode": False, "schema": kind}
    kind = schema(query.kind, {}) | {"default": query.default}
    if query.kind is not str:
        kind |= {"minimum": query.low, "maximum": query.high}
    return {**described, "schema": kind}
