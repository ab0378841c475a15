"""Describes the public Python modules: their names, members and signatures."""

from __future__ import annotations

import ast
import dataclasses
import importlib
import inspect
import pkgutil
from collections.abc import Iterator
from enum import Enum
from importlib.util import find_spec
from types import ModuleType
from typing import Any

import mesh.model

PUBLIC = (
    "mesh.errors",
    "mesh.engines.contract",
    "mesh.engines.options",
    "mesh.control.client",
    "mesh.control.bodies",
    "mesh.control.submission",
    *(f"mesh.model.{module.name}" for module in pkgutil.iter_modules(mesh.model.__path__)),
)
IN_SIGNATURES = {
    "mesh.config.paths": ("Paths",),
    "mesh.control.choosing": ("JobChoice",),
    "mesh.control.terms": ("JobChange", "JobTerms"),
    "mesh.engines.protocol": ("Story",),
    "mesh.engines.registry": ("engine", "engine_for", "engines"),
    "mesh.identity.roles": ("Role",),
    "mesh.render.pixels": ("Payload",),
}
"""Names from other modules that a program needs in order to call the public ones, or to write an engine."""


def python_names() -> dict[str, Any]:
    """What each public module of the imported `mesh` defines."""
    found = {}
    for path in (*PUBLIC, *IN_SIGNATURES):
        if find_spec(path):
            module = importlib.import_module(path)
            names = IN_SIGNATURES.get(path) or _defined_names(module)
            found[path] = {name: describe(getattr(module, name)) for name in names if hasattr(module, name)}
    return found


def _defined_names(module: ModuleType) -> Iterator[str]:
    for statement in ast.parse(inspect.getsource(module)).body:
        match statement:
            case (
                ast.ClassDef(name=name)
                | ast.FunctionDef(name=name)
                | ast.Assign(targets=[ast.Name(id=name)])
                | ast.AnnAssign(target=ast.Name(id=name))
            ) if not name.startswith("_"):
                yield name


def describe(value: Any) -> dict[str, Any]:
    """The members of a class, or the signature of a function. Other values only need to exist."""
    if not inspect.isclass(value):
        return {"()": _signature(value)} if inspect.isfunction(inspect.unwrap(value)) else {}
    if issubclass(value, Enum):
        return {name: literal(member) for name, member in value.__members__.items()}
    names = [field.name for field in dataclasses.fields(value)] if dataclasses.is_dataclass(value) else []
    for base in value.__mro__:
        if base.__module__.startswith("mesh."):
            names += vars(base)
    members = {name: getattr(value, name, None) for name in names if not name.startswith("_")}
    found = {
        name: _signature(member) if inspect.isroutine(member) else {} for name, member in members.items()
    }
    if inspect.isfunction(value.__init__):
        found["()"] = _signature(value.__init__)
    return {"required": sorted(getattr(value, "__abstractmethods__", ())), **found}


def _signature(function: Any) -> dict[str, Any]:
    parameters = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
    named = [one for one in parameters if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD)]
    return {
        "positional": [one.name for one in named if one.kind is not one.KEYWORD_ONLY],
        "keywords": [one.name for one in named if one.kind is not one.POSITIONAL_ONLY],
        "required": [one.name for one in named if one.default is one.empty],
        "defaults": {one.name: literal(one.default) for one in named if one.default is not one.empty},
    }


def literal(value: object) -> object:
    """A default value as JSON. Anything but a scalar or a tuple is recorded as `...`."""
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, tuple):
        return [literal(item) for item in value]
    return value if value is None or isinstance(value, bool | int | float | str) else "..."
