"""The standard streams and the arguments, which a Unix shell has already prepared."""

from __future__ import annotations

from collections.abc import Sequence


def prepare() -> None:
    """There is nothing to do."""


def expand_home(arguments: Sequence[str]) -> list[str]:
    return list(arguments)


def quoting_warning(arguments: Sequence[str]) -> str:  # noqa: ARG001 - the interface
    return ""


def expand_wildcards(path: str) -> list[str]:
    return [path]
