"""Finds the OpenColorIO configuration that the submitter's Blender uses, and the variables that it depends on."""

from __future__ import annotations

import zipfile
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from mesh.engines.blender.program import BlenderFailed, Program
from mesh.engines.ocio_copy import (
    RESOLVER,
    ColorConfig,
    UnreadableConfig,
    absolute_source,
    existing_files,
    resolve_in_child,
    resolved_config,
)
from mesh.errors import MeshError
from mesh.scenes.pack import listed

_OWN_VARIABLE_SINCE = (5, 0)
"""Blender 5 prefers BLENDER_OCIO to OCIO."""
_OMITTED = "MESH_OMITTED_VARIABLES"
"""Holds the names of the submitter's variables whose values a waiting job has not kept, one on each line."""


class VariablesNotKept(MeshError):
    """The OpenColorIO configuration {config} has arrived or changed since the job was submitted, and now needs your value
    of {names}. Cancel the job and submit it again."""


def color_config(program: str, version: tuple[int, ...], environment: Mapping[str, str]) -> ColorConfig:
    """Return what the Blender `program` would use with these variables. Raises NoColorLibrary, VariablesNotKept and BlenderDied."""
    own = environment.get("BLENDER_OCIO") if version >= _OWN_VARIABLE_SINCE else None
    source = environment.get("OCIO", "") if own is None else own
    if not source:
        return ColorConfig()
    omitted = dict.fromkeys(environment.get(_OMITTED, "").splitlines(), "")
    if omitted and (needed := _mentioned([source], {**omitted, **environment}).intersection(omitted)):
        raise VariablesNotKept(config=source, names=listed(sorted(needed)))
    try:
        return resolved_config(source, environment, partial(_resolve, program))
    except (BlenderFailed, UnreadableConfig) as error:
        reason = str(error.details["reason"]).rstrip(".")
        note = (
            f"Blender cannot read the OpenColorIO configuration {source}, so it uses its own: {reason}. "
            "Correct or unset the variable OCIO"
        )
        return ColorConfig(notes=(note,), sources=existing_files(source))


def color_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that `color_config` can depend on: the library's own, and those that the configuration mentions."""
    own = {name: environment[name] for name in environment if name.startswith(("OCIO", "BLENDER_OCIO"))}
    sources = {name: absolute_source(own[name]) for name in ("OCIO", "BLENDER_OCIO") if own.get(name)}
    kept = {name: environment[name] for name in _mentioned(sources.values(), environment)} | own | sources
    return kept | {_OMITTED: "\n".join(sorted(environment.keys() - kept))} if sources else kept


def _mentioned(sources: Iterable[str], environment: Mapping[str, str]) -> set[str]:
    """Return the variables that these configurations name, also by way of another variable's value."""
    text, used = "\n".join(map(_text_of, sources)), set[str]()
    while text and (more := {name for name in environment.keys() - used if _mentions(text, name)}):
        used |= more
        text = "\n".join(environment[name] for name in more)
    return used


def _mentions(text: str, variable: str) -> bool:
    return any(form in text for form in (f"${variable}", f"${{{variable}}}", f"%{variable}%"))


def _text_of(source: str) -> str:
    with suppress(OSError, KeyError, zipfile.BadZipFile):  # `color_config` reports these
        file = zipfile.Path(source, "config.ocio") if zipfile.is_zipfile(source) else Path(source)
        return file.read_bytes().decode("utf-8", "replace")
    return ""


def _resolve(program: str, request: dict[str, Any]) -> Any:
    """Some distributions build Blender without OpenColorIO's Python module. mesh's own then stands in for that version."""
    with Program(program, "ocio", Path(request["folder"])) as blender:
        library = blender.ask("library")
        request = request | {"version": library["version"]}
        if library["has_module"]:
            return blender.ask("resolve", script=str(RESOLVER), request=request)
    return resolve_in_child(request)
