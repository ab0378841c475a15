"""How much of a repetitive test runs: a sample in `make test`, and all of it in `make soak`.

Only seeds, repetitions, sizes and versions differ between the two. Every behaviour has a test in both. To run a file in full, set
the environment variable: `MESH_TEST_SOAK=1 .venv/bin/pytest FILE`.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import TypeVar

import pytest

T = TypeVar("T")

IS_SOAK = os.environ.get("MESH_TEST_SOAK") == "1"


def soak_repeats(test: str) -> pytest.MarkDecorator:
    """Mark a test that only repeats `test` with another version or size, or with new processes. `tests/tools/test_soak_rules.py` checks that CI runs that one."""
    return pytest.mark.skipif(not IS_SOAK, reason=f"repeats {test} in `make soak`, or with MESH_TEST_SOAK=1")


def scaled(quick: T, soak: T) -> T:
    """A size or a count for `make test`, and the full one for `make soak`."""
    return soak if IS_SOAK else quick


def few(cases: Iterable[T], count: int = 1) -> list[T]:
    """The first `count` seeds, sizes or versions in `make test`, and all of them in `make soak`."""
    return list(cases)[: scaled(count, None)]


def examples(count: int) -> int:
    """Hypothesis's `max_examples`: a quarter of `count` in `make test`, and all in `make soak`."""
    return scaled(count // 4, count)
