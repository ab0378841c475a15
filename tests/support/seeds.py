"""A pytest plugin that gives each test the same random numbers in every run. The soak uses fresh ones."""

from __future__ import annotations

import os
import random
from collections.abc import Generator

import pytest
from hypothesis.internal.conjecture import providers
from trio._core import _run as trio_scheduler

from tests.support.soak import scaled

_IS_SEEDED = scaled(quick=True, soak=False)


def pytest_configure(config: pytest.Config) -> None:
    if not _IS_SEEDED:
        return
    # Hypothesis also draws literals from our loaded modules, so its examples would depend on the earlier tests.
    pytest.MonkeyPatch().setattr(providers, "_get_local_constants", providers.Constants)
    if hasattr(config, "workerinput"):
        os.environ.pop("PYTHONHASHSEED", None)  # some tests check that separate processes agree
    elif config.getoption("dist") != "no":
        os.environ.setdefault("PYTHONHASHSEED", "0")  # for the workers, which start later


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    if _IS_SEEDED:
        random.seed(item.nodeid)
        trio_scheduler._r.seed(item.nodeid)
    return (yield)
