"""The settings reference: every key of mesh.toml with its default, its allowed values and its docstring."""

from __future__ import annotations

import ast
import inspect
import json
from collections.abc import Iterator
from dataclasses import MISSING, Field, fields, is_dataclass
from itertools import pairwise
from typing import Any

from mesh.config.settings import NodeConfig
from tools.reference.markdown import prose, table

_INTRODUCTION = """\
This page lists the keys of `mesh.toml`. [Configuration](../configuration.md) has an example. The tables under
`[engines]` are described in [Rendering Blender files](../blender.md#blender-versions) and
[Command templates](../command-templates.md)."""


def page() -> Iterator[str]:
    yield "# Settings"
    yield _INTRODUCTION
    yield from _table(NodeConfig, "", "Top level")


def _table(kind: Any, prefix: str, title: str) -> Iterator[str]:
    descriptions = _docstrings(kind)
    keys = [one for one in fields(kind) if "read" in one.metadata]
    yield f"## {title}"
    yield table(
        ("Key", "Default", "Description", "Allowed values"),
        (
            (f"`{key.name}`", _default(key), prose(descriptions.get(key.name, "")), prose(_allowed(key)))
            for key in keys
        ),
    )
    for one in fields(kind):
        name = prefix + one.name
        factory: object = one.default_factory
        if "each" in one.metadata:
            yield from _table(one.metadata["each"], f"{name}.", f"`[[{name}]]`")
        elif is_dataclass(factory):
            yield from _table(factory, f"{name}.", f"`[{name}]`")


def _docstrings(kind: type) -> dict[str, str]:
    """Python does not keep the string under a field, so read it from the source."""
    (definition,) = ast.parse(inspect.getsource(kind)).body
    assert isinstance(definition, ast.ClassDef)
    found = {}
    for statements in pairwise(definition.body):
        match statements:
            case ast.AnnAssign(target=ast.Name(id=name)), ast.Expr(value=ast.Constant(value=str(text))):
                found[name] = text
    return found


def _default(key: Field[Any]) -> str:
    if key.default is MISSING:
        return "required" if key.default_factory is MISSING else ""
    if key.default in (None, "", ()):
        return ""
    return f"`{json.dumps(key.default)}`"


def _allowed(key: Field[Any]) -> str:
    """A reader rejects a value by describing what it allows, so give it one that no setting accepts."""
    is_list = key.default == ()
    try:
        key.metadata["read"]([object()] if is_list else object())
    except ValueError as error:
        return f"a list: {error}" if is_list else str(error)
    raise AssertionError(f"the reader of {key.name} accepts anything")
