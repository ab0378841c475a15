"""The engines of this installation, found through entry points: whoever installs a package with one has it.

[project.entry-points."mesh.engines"]
builtin = "mesh.engines.builtin:Builtin"
"""

from __future__ import annotations

import os
import sys
from functools import cache
from importlib.metadata import EntryPoint, entry_points
from pathlib import Path
from typing import Any

from mesh.engines.contract import Engine
from mesh.errors import ExitCode, MeshError

GROUP = "mesh.engines"
TEST_GROUP = "mesh.test_engines"
TEST_ENGINES = "MESH_TEST_ENGINES"
"""The environment variable that, set to anything, adds the engines that are for tests and benchmarks alone."""


class NoEngine(MeshError):
    """There is no engine {name!r} here, but {known}. Choose one of them with --engine, or install the package that has it."""

    kind = "NoEngine"
    exit_code = ExitCode.USAGE


class NoEngineFor(MeshError):
    """{file} is not a scene file that an engine here knows: those end in {endings}. Name one with --engine: {known}."""

    kind = "NoEngineFor"
    exit_code = ExitCode.USAGE


@cache
def _points() -> dict[str, EntryPoint]:
    groups = (GROUP, TEST_GROUP) if os.environ.get(TEST_ENGINES) else (GROUP,)
    return {point.name: point for group in groups for point in entry_points(group=group)}


@cache
def engine(name: str) -> Engine[Any]:
    """Raises NoEngine."""
    point = _points().get(name)
    if point is None:
        raise NoEngine(name=name, known=", ".join(_points()) or "none: install this program again")
    found = point.load()()
    assert isinstance(found, Engine)
    return found


@cache
def engines() -> tuple[Engine[Any], ...]:
    """All that can be loaded, first what comes along; of others the reason is in the log."""
    found = []
    for name in _points():
        try:
            found.append(engine(name))
        except Exception as error:  # noqa: BLE001 - a package that somebody installed; the others are to work all the same
            sys.stderr.write(f"the engine {name} cannot be loaded: {type(error).__name__}: {error}\n")
    return tuple(sorted(found, key=lambda one: not one.comes_along))


def engine_for(scene: Path) -> Engine[Any]:
    """The one whose scenes end like this. Raises NoEngineFor."""
    ending = scene.suffix.lower()
    for one in engines():
        if ending in one.endings:
            return one
    endings = ", ".join(sorted({ending for one in engines() for ending in one.endings}))
    known = ", ".join(one.name for one in engines())
    raise NoEngineFor(file=scene.name, endings=endings or "nothing", known=known or "there is none")
