"""Runs the test suite (`python -m tools.tests`) or the system tests (`python -m tools.tests system`).

`python -m tools.tests end-to-end` runs the part of the system tests that needs only PyPI.

Two pytest runs work side by side. Tests with real nodes spend much of their time waiting, so that run has more workers than
there are cores. As root on Linux it also gets its own network namespace, which keeps it away from any real mesh nearby. Tests
that only compute run at a lower priority and use the remaining processor time. Their output is shown at the end.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path

from mesh.config.paths import Paths
from tools import wheelhouse
from tools.harness.system_blender import NEWEST, USUAL, set_up
from tools.releases.install import install_all

TESTS = Path(__file__).parent.parent / "tests"
SYSTEM = TESTS / "system"
_OF_BLENDER = ("addon", "blender")
END_TO_END = ("journeys", "integration", "security")
"""These run with the system tests. They start hundreds of real processes, and some need root."""
LONGEST = ("migration", "releases", "engines")
"""The run with a network starts with these folders, so that its workers finish at about the same time."""
COMPUTE = (
    "gossip",
    "sim",
    "sched",
    "roster",
    "render",
    "blocks",
    "scenes",
    "wire",
    "tools",
    "test_layers.py",
    "test_owners.py",
)
"""The folders and files in tests/ that only compute, in the order in which they run.

Long simulations come first, so that both workers finish at about the same time. `render` comes after them because the
kernels have been compiled by then.
"""


_APART = (
    *("unshare", "--net", "sh", "-c"),
    'ip link set lo up && ip link set lo multicast on && ip route add 224.0.0.0/4 dev lo && exec "$@"',
    "sh",
)
"""Before a command: runs it in a network that is its own loopback and nothing else."""


def apart() -> tuple[str, ...]:
    """Empty where this system does not let us."""
    try:
        tried = os.geteuid() == 0 and subprocess.run([*_APART, "true"], capture_output=True, check=False)
    except FileNotFoundError:
        return ()
    return _APART if tried and tried.returncode == 0 else ()


def groups() -> tuple[list[str], list[str]]:
    """pytest's arguments for the tests that use the network and for those that compute. Every file is in one group."""
    everything = {path.relative_to(TESTS).parts[0] for path in TESTS.rglob("test_*.py")}
    others = sorted(everything - {*END_TO_END, *LONGEST, *COMPUTE, SYSTEM.name})
    return [str(TESTS / name) for name in (*LONGEST, *others)], [str(TESTS / name) for name in COMPUTE]


def system_groups() -> tuple[list[str], list[str]]:
    """Those that are about Blender, and all others."""
    blender = [str(file) for kind in _OF_BLENDER for file in sorted(SYSTEM.glob(f"test_{kind}*.py"))]
    return blender, [str(SYSTEM), *(f"--ignore={file}" for file in blender)]


def compile_kernels() -> None:
    """Compiles the built-in renderer once. Otherwise every worker that renders would compile it at the same time."""
    print("compiling the built-in renderer, unless that is cached", flush=True)
    command = (sys.executable, "-m", "mesh.engines.builtin.self_check", Paths.locate({}).kernels, "frames")
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as check:
        check.wait()  # before its input is closed, which would end it


def side_by_side(
    first: Sequence[str], second: Sequence[str], prepare: Callable[[], None] = lambda: None
) -> int:
    """Runs two commands and returns the status of one that failed. The second's output is shown when both have ended.

    The first waits for `prepare`, while the second starts at once.
    """
    with tempfile.TemporaryFile() as shown:
        with subprocess.Popen(second, stdout=shown, stderr=subprocess.STDOUT) as other:
            prepare()
            one = subprocess.run(first, check=False).returncode
            two = other.wait()
        shown.seek(0)
        sys.stdout.write(shown.read().decode("utf-8", "replace"))
    return one or two


def _workers(count: int) -> tuple[str, ...]:
    """A file stays with one of them, since its tests may share nodes."""
    return ("--numprocesses", str(count), "--dist", "loadfile", "--no-loadscope-reorder")


def main(arguments: Sequence[str]) -> int:
    # Without cached bytecode, every worker would rewrite and compile every test module.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    run = (sys.executable, "-m", "pytest")
    end_to_end = [*apart(), *run, *_workers(3), *(str(TESTS / name) for name in END_TO_END)]
    if list(arguments) == ["end-to-end"]:
        return subprocess.run(end_to_end, check=False).returncode
    if list(arguments) == ["system"]:
        for version in (USUAL, NEWEST):
            set_up(version)  # which a network of their own would not allow
        install_all()
        wheelhouse.prepare()
        blender, others = system_groups()
        status = subprocess.run(end_to_end, check=False).returncode
        if not apart():
            return subprocess.run([*run, str(SYSTEM)], check=False).returncode or status
        return side_by_side([*apart(), *run, *blender], [*apart(), *run, *others]) or status
    talking, computing = groups()
    return side_by_side(
        [*apart(), *run, *_workers(3), *talking], ["nice", *run, *_workers(2), *computing], compile_kernels
    )


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
