"""The API reference: the routes and types of the OpenAPI document."""

from __future__ import annotations

from collections.abc import Iterator

from mesh.api.convert import Json
from mesh.server.openapi import document
from tools.reference.markdown import link_to, prose, table

_INTRODUCTION = """\
This page lists the routes and types of a node's HTTP API. [Scripting](../scripting.md#the-http-api) shows how to call
it. Each node serves the same information as an OpenAPI document at `/v1/openapi.json`. A request that fails returns an
[ErrorAnswer](#erroranswer)."""


def page() -> Iterator[str]:
    api = document()
    yield "# HTTP API"
    yield _INTRODUCTION
    yield "## Routes"
    for path, methods in api["paths"].items():
        for method, operation in methods.items():
            yield f"### `{method.upper()} {path}`"
            yield from _operation(operation)
    yield "## Types"
    for name, schema in sorted(api["components"]["schemas"].items()):
        yield f"### {name}"
        rows = [
            (f"`{field}`", _type(kind), "yes" if field in schema["required"] else "")
            for field, kind in schema["properties"].items()
        ]
        yield table(("Field", "Type", "Required"), rows) if rows else "An empty object."


def _operation(operation: Json) -> Iterator[str]:
    yield prose(operation["summary"])
    response = next(iter(operation["responses"].values()))
    request = f"Request body: {_content(operation['requestBody'])}. " if "requestBody" in operation else ""
    yield f"{request}Response: {_content(response)}."
    if query := [one for one in operation["parameters"] if one["in"] == "query"]:
        rows = ((f"`{one['name']}`", _type(one["schema"]), prose(one["description"])) for one in query)
        yield table(("Query parameter", "Type", "Description"), rows)


def _content(message: Json) -> str:
    ((media_type, content),) = message["content"].items()
    return _type(content["schema"]) if "schema" in content else f"`{media_type}`"


def _type(schema: Json) -> str:
    match schema:
        case {"$ref": reference}:
            return link_to(reference.rpartition("/")[2])
        case {"anyOf": choices}:
            return " or ".join(map(_type, choices))
        case {"enum": values}:
            return "one of " + ", ".join(f"`{value}`" for value in values)
        case {"items": item}:
            return f"list of {_type(item)}"
        case {"prefixItems": items}:
            return f"({', '.join(map(_type, items))})"
        case {"pattern": _}:
            return "hex string"
    return str(schema["type"])
