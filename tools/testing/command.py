"""The pytest command, with its workers and their networks."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
from functools import cache

from tools.testing.suites import ROOT

_HANG_SECONDS = 900
_PLUGINS = (
    "tools.harness.file_costs",
    "tools.testing.limits",
    "tools.testing.results",
    "tools.testing.workers",
)
_APART = ("sh", str(ROOT / "tools" / "apart.sh"))


def is_soak() -> bool:
    return os.environ.get("MESH_TEST_SOAK") == "1"


@cache
def apart() -> tuple[str, ...]:
    """A command prefix that gives a command its own network. It is empty if the system does not allow that."""
    try:
        tried = os.geteuid() == 0 and subprocess.run([*_APART, "true"], capture_output=True, check=False)
    except FileNotFoundError:
        return ()
    return _APART if tried and tried.returncode == 0 else ()


def pytest_command(workers: int) -> list[str]:
    """If the system allows it, each worker has its own network, which keeps it away from the others and from a real mesh."""
    python = shlex.join([*apart(), sys.executable])
    command = [sys.executable, "-m", "pytest", "--tx", f"{workers}*popen//python={python}"]
    command += ["--dist=loadfile", "--no-loadscope-reorder", "--max-worker-restart=10"]
    for plugin in _PLUGINS:
        command += ["-p", plugin]
    if not is_soak():
        command.append(f"--hang-seconds={_HANG_SECONDS}")
    return command


def system_workers() -> int:
    """Some system tests use the default ports, so workers cannot share a network."""
    return 3 if apart() else 1
