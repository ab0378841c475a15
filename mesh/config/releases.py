"""Compares the version numbers of this program's releases."""

from __future__ import annotations

import re


def release_numbers(release: str) -> list[int]:
    return [*map(int, re.findall(r"\d+", release)), 0, 0][:3]


def is_at_least(release: str, oldest: str) -> bool:
    return release_numbers(release) >= release_numbers(oldest)
