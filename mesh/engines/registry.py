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

import mesh
from mesh.engines.contract import CONTRACT_VERSION, Engine
from mesh.errors import ExitCode, MeshError

GROUP = "mesh.engines"
TEST_GROUP = "mesh.test_engines"
TEST_ENGINES = "MESH_TEST_ENGINES"
"""If this environment variable is set, the engines for tests and benchmarks are available too."""


class NoEngine(MeshError):
    """The engine {name!r} is not installed on this machine. Choose another with --engine ({known}), or install the package that provides it."""

    kind = "NoEngine"
    exit_code = ExitCode.USAGE


class NoEngineFor(MeshError):
    """{file} is not a supported scene file. The installed engines recognise the file extensions {endings}. Choose an engine with --engine: {known}."""

    kind = "NoEngineFor"
    exit_code = ExitCode.USAGE


class EngineTooNew(MeshError):
    """The engine {name} needs version {needed} of the engine contract, but mesh {release} has version {version}. Upgrade mesh on this machine, or install an older version of the engine."""

    kind = "EngineTooNew"


@cache
def _points() -> dict[str, EntryPoint]:
    groups = (GROUP, TEST_GROUP) if os.environ.get(TEST_ENGINES) else (GROUP,)
    return {point.name: point for group in groups for point in entry_points(group=group)}


@cache
def engine(name: str) -> Engine[Any]:
    """Raises NoEngine, EngineTooNew."""
    point = _points().get(name)
    if point is None:
        raise NoEngine(
            name=name, known=", ".join(one.name for one in renderers()) or "there are none; reinstall mesh"
        )
    make = point.load()
    # Checked first: an engine that relies on a newer contract may not even be possible to construct.
    if (needed := getattr(make, "needs_contract", 1)) > CONTRACT_VERSION:
        raise EngineTooNew(name=name, needed=needed, release=mesh.__version__, version=CONTRACT_VERSION)
    found = make()
    assert isinstance(found, Engine)
    return found


@cache
def engines() -> tuple[Engine[Any], ...]:
    """Every engine that can be loaded, with the bundled one first. The others are reported on standard error."""
    found = []
    for name in _points():
        try:
            found.append(engine(name))
        except EngineTooNew as error:
            sys.stderr.write(f"{error}\n")
        except Exception as error:  # noqa: BLE001 - a package that somebody installed; the others are to work all the same
            sys.stderr.write(f"the engine {name} cannot be loaded: {type(error).__name__}: {error}\n")
    return tuple(sorted(found, key=lambda one: not one.comes_along))


def renderers() -> tuple[Engine[Any], ...]:
    """Return the engines that `mesh submit` offers."""
    return tuple(one for one in engines() if not one.internal)


def engine_for(scene: Path) -> Engine[Any]:
    """The engine for the scene's file extension. Shipped templates come last. Raises NoEngineFor."""
    ending = scene.suffix.lower()
    for one in sorted(engines(), key=lambda found: found.name == "command"):
        if ending in one.endings:
            return one
    endings = ", ".join(sorted({ending for one in engines() for ending in one.endings}))
    known = ", ".join(one.name for one in renderers())
    raise NoEngineFor(file=scene.name, endings=endings or "none", known=known or "none is installed")
