"""A pytest plugin that records what each test file costs, for the table of `tools/costs.py`."""

from __future__ import annotations

import pytest

from tools.costs import Meter

_METER = pytest.StashKey[Meter]()


def pytest_configure(config: pytest.Config) -> None:
    config.stash[_METER] = Meter()


def pytest_collection_finish(session: pytest.Session) -> None:
    session.config.stash[_METER].record("collecting the tests", is_test=True)


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    if nextitem is None or nextitem.path != item.path:
        item.config.stash[_METER].record(item.nodeid.partition("::")[0], is_test=True)
