"""A pytest plugin that records which test files have passed or failed, so that an interrupted run can continue.

The unit is a file, because its tests may depend on shared nodes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from enum import StrEnum
from pathlib import Path

import pytest

from tools.testing.limits import OUT_OF_TIME, file_of


class Outcome(StrEnum):
    PASSED = "passed"
    FAILED = "failed"


class Results:
    """A text file with lines such as `passed tests/system/test_vpn.py`. The last line about a name counts."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def clear(self) -> None:
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.path.write_text("")

    def record(self, name: str, outcome: Outcome) -> None:
        with self.path.open("a", encoding="utf-8") as file:
            file.write(f"{outcome} {name}\n")

    def names_with(self, outcome: Outcome) -> set[str]:
        latest = {}
        for line in self.path.read_text("utf-8", "replace").splitlines():
            recorded, _, name = line.partition(" ")
            latest[name] = recorded
        return {name for name, recorded in latest.items() if recorded == outcome}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--results", help="append the outcome of each test file to this file")


def pytest_configure(config: pytest.Config) -> None:
    is_worker = hasattr(config, "workerinput")
    if (path := config.getoption("results")) and not is_worker:
        config.pluginmanager.register(Recorder(Results(Path(path))))


class Recorder:
    """Records a failure at once, and a pass only when every test of the file has ended."""

    def __init__(self, results: Results) -> None:
        self._results = results
        self._collected: Counter[str] = Counter()
        self._ended: Counter[str] = Counter()
        self._cannot_pass: set[str] = set()

    def pytest_xdist_node_collection_finished(self, ids: Sequence[str]) -> None:
        self._collected = Counter(map(file_of, ids))

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            self._fail(file_of(report.nodeid))
        elif report.skipped:
            self._results.record(report.nodeid, Outcome.PASSED)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        file = file_of(report.nodeid)
        if report.failed:
            self._fail(file)
        elif report.skipped and OUT_OF_TIME in report.longreprtext:
            self._cannot_pass.add(file)
        elif report.when == "teardown":
            self._ended[file] += 1
            if self._ended[file] == self._collected[file] and file not in self._cannot_pass:
                self._results.record(file, Outcome.PASSED)

    def _fail(self, file: str) -> None:
        self._cannot_pass.add(file)
        self._results.record(file, Outcome.FAILED)
