"""The operating system of a node, as a number in its gossip."""

from __future__ import annotations

_NAMES = ("Linux", "Windows", "macOS")
"""Append only. Linux is 0, because the releases that announce no system run only there."""


def system_number(key: str) -> int:
    """`key` is as in `[[paths]]`."""
    return [name.lower() for name in _NAMES].index(key)


def system_name(number: int) -> str:
    return _NAMES[number] if number < len(_NAMES) else "unknown"
