"""Write the API's types for the web page's type checker: `python -m tools.web_types`.

The page's JSDoc comments name them as `Api.JobStatus`. Every field is declared as present, as it is in a node's responses.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

from mesh.api.convert import Json
from mesh.server.openapi import document

OUTPUT = Path(__file__).parent.parent / "build" / "api.d.ts"


def declarations() -> Iterator[str]:
    yield "// Generated from the OpenAPI document by `python -m tools.web_types`."
    yield "declare namespace Api {"
    for name, schema in document()["components"]["schemas"].items():
        yield f"  interface {name} {{"
        yield from (f"    {field}: {_type(kind)};" for field, kind in schema["properties"].items())
        yield "  }"
    yield "}"


def _type(schema: Json) -> str:
    match schema:
        case {"$ref": reference}:
            return str(reference.rpartition("/")[2])
        case {"anyOf": choices}:
            return " | ".join(map(_type, choices))
        case {"enum": values}:
            return " | ".join(map(json.dumps, values))
        case {"items": item}:
            return f"Array<{_type(item)}>"
        case {"prefixItems": items}:
            return f"[{', '.join(map(_type, items))}]"
        case {"type": "integer"}:
            return "number"
        case {"type": "object"}:
            return "Record<string, any>"
    return str(schema.get("type", "any"))


if __name__ == "__main__":
    OUTPUT.parent.mkdir(exist_ok=True)
    OUTPUT.write_text("\n".join(declarations()) + "\n", "utf-8")
