"""A pytest plugin that assigns test files to workers."""

from __future__ import annotations

from typing import Any

import pytest
from xdist.scheduler import LoadFileScheduling  # type: ignore[import-untyped]

from tools.testing.limits import file_of


class ByFile(LoadFileScheduling):  # type: ignore[misc]
    """Keeps each file on one worker, because its tests may share nodes. All browser tests share a farm and a browser."""

    def _split_scope(self, nodeid: str) -> str:
        return "web" if nodeid.startswith("tests/system/web/") else file_of(nodeid)

    def remove_node(self, node: Any) -> str | None:
        """Return the test in which a worker has ended, if any. xdist would repeat it on each new worker."""
        for tests in self.assigned_work[node].values():
            for test, is_complete in tests.items():
                if not is_complete:
                    tests[test] = True
                    super().remove_node(node)
                    return str(test)
        super().remove_node(node)
        return None


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> ByFile:
    return ByFile(config, log)
