"""Compares the version numbers of this program's releases."""

from __future__ import annotations

import re


def is_at_least(release: str, oldest: str) -> bool:
    def numbers(text: str) -> list[int]:
        return [*map(int, re.findall(r"\d+", text)), 0, 0][:3]

    return numbers(release) >= numbers(oldest)
