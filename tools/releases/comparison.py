"""Finds what a release's records promise and today's code does not offer.

A record is a tree of dictionaries. Today's tree may have more keys and longer lists, and must otherwise be equal. The keys
`required`, `positional`, `choices`, `minimum` and `maximum` have rules of their own.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any


class AnyOf(tuple[Any, ...]):
    """Several forms that are all accepted, such as those of a request's body."""

    __slots__ = ()


def broken_promises(old: Any, new: Any, path: str = "") -> Iterator[str]:
    """Yields the path of everything in `old` that is missing from `new` or has changed."""
    if isinstance(old, AnyOf):
        for form in old:
            yield from broken_promises(form, new, path)
    elif isinstance(new, AnyOf):
        yield from min((list(broken_promises(old, form, path)) for form in new), key=len)
    elif isinstance(old, dict) and isinstance(new, dict):
        for key, promised in old.items():
            yield from _broken_under(key, promised, new, f"{path} > {key}".removeprefix(" > "))
    elif isinstance(old, list) and isinstance(new, list) and not path.endswith("default"):
        yield from (f"{path} > {item}" for item in old if item not in new)
    elif old != new:
        yield path


def _broken_under(key: str, old: Any, parent: dict[str, Any], path: str) -> Iterator[str]:
    new = parent.get(key)
    if key in ("choices", "minimum", "maximum") and new is None:
        return  # the limit is gone
    if key not in parent:
        yield path
    elif key == "required" and isinstance(old, list):
        yield from (f"{path} > {name}" for name in parent[key] if name not in old)
    elif key == "positional":
        yield from [path] if parent[key][: len(old)] != old else []
    elif key in ("minimum", "maximum"):
        yield from [path] if old is None or (new > old if key == "minimum" else new < old) else []
    else:
        yield from broken_promises(old, new, path)


def api_record(document: dict[str, Any]) -> dict[str, Any]:
    """An OpenAPI document as a record: its operations, without descriptions and with references resolved."""
    components = document["components"]["schemas"]

    def schema(node: dict[str, Any], *, sent: bool) -> Any:
        """Only what a client sends has required fields and alternatives. An answer keeps its exact type."""
        if "$ref" in node:
            return schema(components[node["$ref"].rpartition("/")[2]], sent=sent)
        if "anyOf" in node:
            forms = [schema(form, sent=sent) for form in node["anyOf"]]
            return AnyOf(forms) if sent else {**forms[0], "type": " or ".join(form["type"] for form in forms)}
        found: dict[str, Any] = {key: node[key] for key in ("default", "minimum", "maximum") if key in node}
        found["type"] = node["type"]
        if "enum" in node:
            found["choices"] = node["enum"]
        if "items" in node:
            found["[]"] = schema(node["items"], sent=sent)
        if "properties" in node:
            found["fields"] = {name: schema(one, sent=sent) for name, one in node["properties"].items()}
            found |= {"required": node["required"]} if sent else {}
        return found

    def content(message: dict[str, Any], *, sent: bool) -> Any:
        ((media_type, body),) = message["content"].items()
        return schema(body["schema"], sent=sent) if body else media_type

    record: dict[str, Any] = {}
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            found = {one["name"]: schema(one["schema"], sent=True) for one in operation["parameters"]}
            found |= {status: content(one, sent=False) for status, one in operation["responses"].items()}
            if "operationId" in operation:
                found["operationId"] = operation["operationId"]
            if "requestBody" in operation:
                found["body"] = content(operation["requestBody"], sent=True)
            record[f"{method.upper()} {path}"] = found
    return record
