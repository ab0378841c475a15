"""All tests, in two runs side by side: `python -m tools.tests`, or those of the system with `python -m tools.tests system`.

Tests with real nodes mostly wait, so more of them run at once than there are cores. Where this is root on Linux, they have a
network of their own, so that a mesh in the same office is none of theirs. Those that only compute are in the other run, which
takes the time that is left over, and are shown when both are over.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from tools import wheelhouse
from tools.releases.install import install_all
from tools.system_blender import NEWEST, USUAL, set_up

TESTS = Path(__file__).parent.parent / "tests"
SYSTEM = TESTS / "system"
_OF_BLENDER = ("addon", "blender")
COMPUTE = (
    "blocks",
    "gossip",
    "layers",
    "owners",
    "render",
    "roster",
    "scenes",
    "sched",
    "sim",
    "tools",
    "wire",
)
"""`test_NAME...`: what tests of them need is a processor."""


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
    """Those that use the network, and those that compute: every file is in one of them."""
    alone = sorted(str(file) for kind in COMPUTE for file in TESTS.glob(f"test_{kind}*.py"))
    return [str(TESTS), *(f"--ignore={file}" for file in alone)], alone


def system_groups() -> tuple[list[str], list[str]]:
    """Those that are about Blender, and all others."""
    blender = [str(file) for kind in _OF_BLENDER for file in sorted(SYSTEM.glob(f"test_{kind}*.py"))]
    return blender, [str(SYSTEM), *(f"--ignore={file}" for file in blender)]


def side_by_side(first: Sequence[str], second: Sequence[str]) -> int:
    """The status of whichever failed. What the second says is shown when both are over."""
    with tempfile.TemporaryFile() as shown:
        with subprocess.Popen(second, stdout=shown, stderr=subprocess.STDOUT) as other:
            one = subprocess.run(first, check=False).returncode
            two = other.wait()
        shown.seek(0)
        sys.stdout.write(shown.read().decode("utf-8", "replace"))
    return one or two


def _workers(count: int) -> tuple[str, ...]:
    """A file stays with one of them, since its tests may share nodes."""
    return ("--numprocesses", str(count), "--dist", "loadfile", "--no-loadscope-reorder")


def main(arguments: Sequence[str]) -> int:
    run = (sys.executable, "-m", "pytest")
    if list(arguments) == ["system"]:
        for version in (USUAL, NEWEST):
            set_up(version)  # which a network of their own would not allow
        install_all()
        wheelhouse.prepare()
        blender, others = system_groups()
        if not apart():
            return subprocess.run([*run, str(SYSTEM)], check=False).returncode
        return side_by_side([*apart(), *run, *blender], [*apart(), *run, *others])
    talking, computing = groups()
    return side_by_side([*apart(), *run, *_workers(3), *talking], ["nice", *run, *_workers(2), *computing])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
