"""Compares the capabilities that a job needs with those that a machine offers."""

from __future__ import annotations

from collections.abc import Collection, Iterable

_OR = "|"


def any_of(offers: Iterable[str]) -> str:
    """Return a need that each of these offers meets. Only nodes with `Feature.ADDONS` understand it."""
    return _OR.join(sorted(offers))


def unmet(needs: Iterable[str], offers: Collection[str]) -> list[str]:
    """Return the needs that a machine with these offers does not meet."""
    return [need for need in needs if not any(one in offers for one in (need, *need.split(_OR)))]
