"""The templates that come with mesh, and the record of those that this machine's owner has enabled."""

from __future__ import annotations

import os
import shutil
import tomllib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from mesh.config.paths import Paths
from mesh.engines.command.options import SHIPPED_VERSION
from mesh.engines.command.templates import Template, read_templates
from mesh.system import locations

_OWN_KEYS = ("programs", "settings", "linux", "macos", "hints", "ascii_paths", "test")


@cache
def shipped() -> dict[str, dict[str, Any]]:
    return tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))


def record_of(name: str) -> Path:
    """Return the file that enables a template, and holds the path of its program. Cluster workers share their user's."""
    return Paths.locate().homes[0] / "engines" / "templates" / name


def find_program(name: str) -> str | None:
    table = shipped()[name]
    programs: list[str] = [table["run"][0], *table["programs"]]
    found = next(filter(None, (shutil.which(program) for program in programs)), None)
    return found and os.path.abspath(found)


def known_templates(
    settings: Mapping[str, Any], programs: Mapping[str, str] | None = None
) -> dict[str, Template]:
    """Return the owner's templates and the shipped ones, with other `programs` by name. Raises BadConfig.

    The owner's table of the same name replaces a shipped template if it has `run`, and adds to it otherwise.
    """
    tables = dict(settings)
    for name, table in shipped().items():
        if not is_replaced(name, settings):
            base = {key: value for key, value in table.items() if key not in _OWN_KEYS}
            base |= {"version": SHIPPED_VERSION, **table.get(locations.SYSTEM, {})}
            base["run"] = [(programs or {}).get(name, base["run"][0]), *base["run"][1:]]
            base["read"] = list(filter(os.path.exists, table.get("settings", ())))
            tables[name] = _merged(base, settings.get(name, {}))
    return read_templates(tables)


def enabled_templates(settings: Mapping[str, Any]) -> dict[str, Template]:
    """Return the templates that jobs may run on this machine. Raises BadConfig."""
    programs = dict(_programs())
    return {
        name: template
        for name, template in known_templates(settings, programs).items()
        if name in programs or is_replaced(name, settings)
    }


def is_replaced(name: str, settings: Mapping[str, object]) -> bool:
    """Return whether the owner has written a template of this name."""
    table = settings.get(name, {})
    return name not in shipped() or not isinstance(table, dict) or "run" in table


def _programs() -> Iterator[tuple[str, str]]:
    for name in shipped():
        with suppress(OSError):
            if program := os.fsdecode(record_of(name).read_bytes()).strip("\0\r\n"):
                yield name, program


def _merged(base: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, Any]:
    both = {key: base[key] | own[key] for key in own if type(base.get(key)) is type(own[key]) is dict}
    if isinstance(own.get("version"), str):
        both["version"] = f"{SHIPPED_VERSION}+{own['version']}"
    read = own.get("read", [])
    return {**base, **own, **both, "read": base["read"] + (read if isinstance(read, list) else [read])}
