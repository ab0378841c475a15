"""Tells `file_monitor.py` what it cannot see from outside: where Blender is installed, and what the scene's scripts do."""

from __future__ import annotations

import os
import sys
import traceback
from functools import cache
from types import TracebackType
from typing import Any

import bpy

from . import addons
from .rpc import tell
from .settle import set_samples

_OURS = os.path.dirname(os.path.abspath(__file__))
_MAX_ERRORS = 5

_errors: set[str] = set()
_listed: set[str] = set()


def begin_watching(*, scripts: bool) -> None:
    """Call this before a file is opened."""
    tell("installed", _installation())
    if scripts:
        sys.excepthook = _on_error  # Blender prints the errors of texts, handlers and drivers through it
        sys.addaudithook(_on_event)


def lower_quality() -> None:
    """Make frames cheap. They are rendered only to find out which other files they need."""
    for scene in bpy.data.scenes:
        set_samples(scene, 1)
        scene.cycles.use_denoising = False


@cache
def _installation() -> list[str]:
    """Return the folders in which Blender looks for its own files. The first call precedes any script."""
    resources = [bpy.utils.resource_path(kind) for kind in ("LOCAL", "SYSTEM")]
    libraries = [os.path.join(os.path.dirname(folder), "lib") for folder in resources]
    searched = [
        one for name in ("PATH", "LD_LIBRARY_PATH") for one in os.get_exec_path({"PATH": os.getenv(name, "")})
    ]
    folders = (
        *resources,
        *libraries,
        *searched,
        *addons.sources,
        *sys.path,
        sys.prefix,
        sys.base_prefix,
        os.path.dirname(_OURS),
    )
    return [form for one in folders if os.path.isabs(one) for form in (one, os.path.realpath(one))]


def _on_error(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    sys.__excepthook__(kind, error, trace)
    places = [(frame.f_code.co_filename, line) for frame, line in traceback.walk_tb(trace)]
    if any(file.startswith(_OURS) for file, _ in places):
        return
    if isinstance(error, ModuleNotFoundError) and error.name:
        _look_for_module(error.name)
    where = f" in {os.path.basename(places[0][0])}, line {places[0][1]}" if places else ""
    message = f"{kind.__name__}{where}: {error}"
    if message not in _errors and len(_errors) < _MAX_ERRORS:
        _errors.add(message)
        tell("raised", message)


def _look_for_module(name: str) -> None:
    """Python finds modules by listing folders. Looking for the files by name makes their absence visible from outside."""
    for folder in sys.path:
        for suffix in (".py", ""):
            os.path.exists(os.path.join(folder, *name.split(".")) + suffix)


def _on_event(event: str, arguments: tuple[Any, ...]) -> None:
    if event not in ("os.listdir", "os.scandir") or isinstance(arguments[0], int):
        return
    callers = [frame.f_code.co_filename for frame, _ in traceback.walk_stack(sys._getframe())][1:]
    is_internal = bool(callers) and ("importlib" in callers[0] or callers[0].startswith(_OURS))
    folder = os.path.abspath(os.fsdecode(arguments[0] or "."))
    if not is_internal and folder not in _listed:
        _listed.add(folder)
        tell("listed", folder)
