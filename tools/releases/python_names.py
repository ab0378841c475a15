"""Describes the members and signatures of the public Python names, which `public_names.toml` lists."""

from __future__ import annotations

import ast
import dataclasses
import inspect
import pkgutil
import re
import sys
import tomllib
from collections.abc import Iterator
from enum import Enum
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any, get_args

import mesh

PUBLIC: dict[str, list[str]] = tomllib.loads(Path(__file__).with_name("public_names.toml").read_text("utf-8"))
_MISSING = object()


def python_names() -> dict[str, Any]:
    """Describe the public names of the imported `mesh`, by module."""
    found: dict[str, dict[str, Any]] = {}
    for path, name, value in _public_values():
        found.setdefault(path, {})[name] = describe(value)
    return found


def unlisted_names() -> set[str]:
    """Return the private names that the manual or a public signature would lead a program to use."""
    values = [value for _, _, value in _public_values()]
    classes = {value for value in values if inspect.isclass(value)}
    mentioned = {cls for value in values for cls in _mentioned_classes(value)}
    unlisted = {f"{cls.__module__}.{cls.__name__}" for cls in mentioned - classes}
    for path, name in _documented_names():
        value = _look_up(f"{path}:{name}")
        if value is not _MISSING and not inspect.ismodule(value) and name not in PUBLIC.get(path, ()):
            unlisted.add(f"{path}.{name}")
    return unlisted


def _public_values() -> Iterator[tuple[str, str, Any]]:
    for path, names in PUBLIC.items():
        for name in names:
            if (value := _look_up(f"{path}:{name}")) is not _MISSING:
                yield path, name, value


def _look_up(name: str) -> Any:
    """An older release lacks some of the names."""
    try:
        return pkgutil.resolve_name(name)
    except (ModuleNotFoundError, AttributeError):
        return _MISSING


def under_any_name(*names: str) -> Any:
    """Return something private that has moved between releases."""
    return next(found for found in map(_look_up, names) if found is not _MISSING)


def _documented_names() -> Iterator[tuple[str, str]]:
    """Yield what the manual imports, or calls by its full name."""
    for page in sorted(Path(mesh.__file__).parents[1].glob("docs/*.md")):
        text = page.read_text("utf-8")
        yield from re.findall(r"`(mesh(?:\.\w+)*)\.(\w+)`", text)
        for path, names in re.findall(r"from (mesh[\w.]*) import (\([^)]*\)|.*)", text):
            yield from ((path, name) for name in re.findall(r"\w+", names))


def _mentioned_classes(value: Any) -> Iterator[type]:
    """Yield our classes in the annotations of a function, or of a class's public members."""
    yield from _classes_in(get_args(value))
    owners = [value]
    if inspect.isclass(value):
        owners = [*_own_bases(value), value.__init__, *_members(value).values()]
    for owner in (one.fget if isinstance(one, property) else one for one in owners):
        if inspect.isclass(owner) or inspect.isroutine(owner):
            for name, hint in inspect.get_annotations(owner).items():
                if isinstance(hint, str) and not name.startswith("_"):
                    module = sys.modules[owner.__module__]
                    words = re.findall(r"[A-Za-z_][\w.]*", " ".join(_types(hint)))
                    yield from _classes_in([_named_in(module, word) for word in words])


def _named_in(module: ModuleType, word: str) -> Any:
    """Also finds what the module imports only for the type checker."""
    if (found := _look_up(f"{module.__name__}:{word.rstrip('.')}")) is not _MISSING:
        return found
    return _look_up(_imports(module)[word]) if word in _imports(module) else _MISSING


@cache
def _imports(module: ModuleType) -> dict[str, str]:
    source = ast.parse(inspect.getsource(module))
    imports = (node for node in ast.walk(source) if isinstance(node, ast.ImportFrom))
    return {one.asname or one.name: f"{node.module}:{one.name}" for node in imports for one in node.names}


def _classes_in(hint: Any) -> Iterator[type]:
    if inspect.isclass(hint) and hint.__module__.startswith("mesh.") and not hint.__name__.startswith("_"):
        yield hint
    for part in hint if isinstance(hint, list | tuple) else get_args(hint):
        yield from _classes_in(part)


def _own_bases(cls: type) -> list[type]:
    return [base for base in cls.__mro__ if base.__module__.startswith("mesh.")]


def _members(cls: type) -> dict[str, Any]:
    names = [field.name for field in dataclasses.fields(cls)] if dataclasses.is_dataclass(cls) else []
    for base in _own_bases(cls):
        names += vars(base)
    return {name: getattr(cls, name, None) for name in names if not name.startswith("_")}


def describe(value: Any) -> dict[str, Any]:
    """The members of a class, or the signature of a function. Other values only need to exist."""
    if not inspect.isclass(value):
        return {"()": _signature(value)} if inspect.isfunction(inspect.unwrap(value)) else {}
    if issubclass(value, Enum):
        return {name: literal(member) for name, member in value.__members__.items()}
    found = {name: _signature(one) if inspect.isroutine(one) else {} for name, one in _members(value).items()}
    if inspect.isfunction(value.__init__):
        found["()"] = _signature(value.__init__)
    return {"required": sorted(getattr(value, "__abstractmethods__", ())), **found}


def _signature(function: Any) -> dict[str, Any]:
    """A parameter's types are a list, to which a later release may add. The result's type is fixed."""
    signature = inspect.signature(function)
    parameters = [one for one in signature.parameters.values() if one.name != "self"]
    named = [one for one in parameters if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD)]
    return {
        "positional": [one.name for one in named if one.kind is not one.KEYWORD_ONLY],
        "keywords": [one.name for one in named if one.kind is not one.POSITIONAL_ONLY],
        "required": [one.name for one in named if one.default is one.empty],
        "defaults": {one.name: literal(one.default) for one in named if one.default is not one.empty},
        "types": [f"{one.name}: {kind}" for one in parameters for kind in _types(one.annotation)],
        "returns": " | ".join(sorted(_types(signature.return_annotation))),
    }


def _types(hint: object) -> list[str]:
    """Return the alternatives of an annotation as its source spells them, without the bounds in `Annotated`."""
    if hint is None:
        return ["None"]
    match ast.parse(hint, mode="eval").body if isinstance(hint, str) else hint:
        case ast.BinOp(left=left, right=right):
            return _types(left) + _types(right)
        case ast.Subscript(value=ast.Name(id="Annotated"), slice=ast.Tuple(elts=[first, *_])):
            return _types(first)
        case ast.expr() as other:
            return [ast.unparse(other)]
    return []


def literal(value: object) -> object:
    """A default value as JSON. Anything but a scalar or a tuple is recorded as `...`."""
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, tuple):
        return [literal(item) for item in value]
    return value if value is None or isinstance(value, bool | int | float | str) else "..."
