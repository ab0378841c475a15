"""The setting `sandbox = false`, which the table of any engine in mesh.toml may have."""

from __future__ import annotations

from collections.abc import Mapping

from mesh.config import values
from mesh.engines.contract import Build
from mesh.errors import BadConfig

KEY = "sandbox"


def is_sandboxed(engine: str, table: Mapping[str, object]) -> bool:
    """Return whether the owner has left the engine's sandbox on. Raises BadConfig."""
    value = table.get(KEY, True)
    if isinstance(value, dict):  # a command template of that name
        return True
    try:
        return values.flag(value)
    except ValueError as error:
        raise BadConfig(
            field=f"engines.{engine}.{KEY}",
            where="mesh.toml",
            reason=f"it is {value!r}",
            hint=f"Write {error}.",
        ) from None


def unsandboxed(settings: Mapping[str, Mapping[str, object]]) -> tuple[str, ...]:
    """Return the engines whose sandbox is turned off. `settings` has a table for each engine. Raises BadConfig."""
    return tuple(name for name, table in settings.items() if not is_sandboxed(name, table))


def how_to_turn_off(engine: str) -> str:
    return (
        f"If you trust everyone who submits jobs, add `{KEY} = false` under [engines.{engine}] in mesh.toml."
    )


def offers_of(engine: str, build: Build, table: Mapping[str, object]) -> tuple[str, ...]:
    """Return a build's offers as they are announced, so that every member can see if it has no sandbox."""
    if is_sandboxed(engine, table):
        return build.offers
    return (*build.offers, "unsandboxed")
