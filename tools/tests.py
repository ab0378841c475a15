"""Runs the test suite (`python -m tools.tests`) or the system tests (`python -m tools.tests system`).

`python -m tools.tests end-to-end` runs the part of the system tests that needs only PyPI.
`python -m tools.tests changed [COMMIT]` runs the tests of what differs from that commit, by default HEAD.
`python -m tools.tests newest` runs all tests on the newest Python, with the newest libraries.

Two pytest runs work side by side. Tests with real nodes spend much of their time waiting, so that run has more workers than
there are cores. As root on Linux it also gets its own network namespace, which keeps it away from any real mesh nearby. Tests
that only compute run at a lower priority and use the remaining processor time. Their output is shown at the end.
"""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from mesh.config.paths import Paths
from mesh.engines.builtin.compile_lock import is_compiled
from mesh.render.cachekey import cache_folder
from tools import affected, costs, wheelhouse
from tools.harness import container, kubernetes
from tools.harness.system_blender import BETWEEN, NEWEST, USUAL, NoPythonForBlender, set_up
from tools.newest import install_newest, newest_python
from tools.releases.install import install_all
from tools.wine.install import NoWine
from tools.wine.machine import prepare as prepare_windows

TESTS = Path(__file__).parent.parent / "tests"
SYSTEM = TESTS / "system"
SLOWEST = (
    "windows",
    "test_sites",
    "test_addon",
    "test_extension",
    "test_manual",
    "test_kubernetes",
    "test_blender_upgrade",
    "test_replay",
    "test_blender_submit",
    "test_processors",
    "web",
)
END_TO_END = ("journeys", "integration", "security")
"""These run with the system tests. They start hundreds of real processes, and some need root."""
WITH_SYSTEM = (
    "tests/releases/test_scripts.py",
    "tests/week/test_weeks.py",
    "tests/migration/test_farm.py",
    "tests/sim/test_hostile.py",
    "tests/sim/test_live.py",
    "tests/sim/test_determinism.py",
    "tests/sched/test_audits.py",
    "tests/gossip/test_sites.py",
    "tests/render/test_bsdf.py",
    "tests/render/test_adaptive.py",
    "tests/render/test_accel_queries.py",
)
"""These files also run with the system tests, because they would take `make test` past its time limit."""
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


_WATCHDOG = (
    "-o",
    "faulthandler_timeout=900",
    "-o",
    "faulthandler_exit_on_timeout=true",
    "--max-worker-restart=0",
)
"""A test that hangs prints its stack and fails. Otherwise the run would never report any of its failures."""
_APART = ("sh", str(Path(__file__).with_name("apart.sh")))


def apart() -> tuple[str, ...]:
    """A command prefix that gives a command its own network. It is empty if the system does not allow that."""
    try:
        tried = os.geteuid() == 0 and subprocess.run([*_APART, "true"], capture_output=True, check=False)
    except FileNotFoundError:
        return ()
    return _APART if tried and tried.returncode == 0 else ()


def groups() -> tuple[list[str], list[str]]:
    """pytest's arguments for the tests that use the network and for those that compute. Every file is in one group."""
    everything = {path.relative_to(TESTS).parts[0] for path in TESTS.rglob("test_*.py")}
    others = sorted(everything - {*END_TO_END, *LONGEST, *COMPUTE, SYSTEM.name})
    ignored = [f"--ignore={TESTS.parent / name}" for name in WITH_SYSTEM]
    talking, computing = ([str(TESTS / name) for name in names] for names in ((*LONGEST, *others), COMPUTE))
    return talking + ignored, computing + ignored


def system_files() -> list[str]:
    """The files of the system tests, the slowest first, so that the workers finish at about the same time."""
    files = [
        file for name in (SYSTEM.name, *END_TO_END) for file in sorted((TESTS / name).rglob("test_*.py"))
    ]
    files += [TESTS.parent / name for name in WITH_SYSTEM]
    return [
        str(file)
        for file in sorted(files, key=lambda file: {file.stem, file.parent.name}.isdisjoint(SLOWEST))
    ]


def compile_kernels() -> None:
    """Compiles the built-in renderer once. Otherwise every worker that renders would compile it at the same time."""
    kernels = Paths.locate({}).kernels
    if is_compiled(cache_folder(kernels)):
        return
    print("compiling the built-in renderer", flush=True)
    command = (sys.executable, "-m", "mesh.engines.builtin.self_check", kernels, "frames")
    with (
        costs.step("compile the kernels"),
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as check,
    ):
        check.wait()  # before its input is closed, which would end it


def prepare_system() -> None:
    """Download and install what the system tests need, which their own networks would not allow."""

    def install_blenders() -> None:
        for version in (USUAL, NEWEST, *(BETWEEN if os.environ.get("MESH_TEST_SOAK") == "1" else ())):
            with suppress(NoPythonForBlender):  # its tests are skipped, and report why
                set_up(version)

    def install_windows() -> None:
        with suppress(NoWine):  # as above
            prepare_windows()

    installations: dict[str, Callable[[], object]] = {
        "Blender": install_blenders,
        "earlier releases": install_all,
        "the manual's wheels": wheelhouse.prepare,
        "the extension's wheels": wheelhouse.prepare_extension,
        "Windows, with its kernels": install_windows,
        "the container's root": container.prepare,
        "Kubernetes": kubernetes.prepare,
    }
    with ThreadPoolExecutor(len(installations) + 1) as pool:
        steps = [pool.submit(costs.step(f"install {name}")(one)) for name, one in installations.items()]
        steps.append(pool.submit(compile_kernels))
    for step in steps:
        step.result()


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
    """Each file stays with one worker, because its tests may share nodes."""
    return ("--numprocesses", str(count), "--dist", "loadfile", "--no-loadscope-reorder")


def _separate_workers(count: int) -> tuple[str, ...]:
    """Like `_workers`, but each has its own network, because some system tests use the default ports."""
    python = shlex.join([*_APART, sys.executable])
    return ("--tx", f"{count}*popen//python={python}", "--dist", "loadfile", "--no-loadscope-reorder")


def main(arguments: Sequence[str]) -> int:
    # Without cached bytecode, every worker would rewrite and compile every test module.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    watchdog = () if os.environ.get("MESH_TEST_SOAK") == "1" else _WATCHDOG
    run = (sys.executable, "-m", "pytest", "-p", "tools.harness.file_costs", *watchdog)
    subprocess.run((sys.executable, "-m", "tools.harness.dataclass_cache"), check=True)
    end_to_end = [*apart(), *run, *_workers(3), *(str(TESTS / name) for name in END_TO_END)]
    if list(arguments) == ["end-to-end"]:
        return subprocess.run(end_to_end, check=False).returncode
    if list(arguments) == ["system"]:
        workers = _separate_workers(3) if apart() else ()
        # At the priority of renderers, so that the other workers do not starve the renderer that a test waits for.
        system = ["nice", *run, *workers, *system_files()]
        # The smoke test needs the package index, so it runs outside the tests' networks.
        smoke = [
            sys.executable,
            "-m",
            "tools.costs",
            "step",
            "smoke test",
            sys.executable,
            "-m",
            "tools.smoke",
        ]
        smoke += ("--imitate", "--python", str(newest_python() or sys.executable))
        return side_by_side(system, smoke, prepare_system)
    if list(arguments[:1]) == ["changed"]:
        files = affected.choose_tests(affected.changed_files(arguments[1] if arguments[1:] else "HEAD"))
        print(f"{len(files)} test files are affected", flush=True)
        if has_system := any(name.startswith("tests/system/") for name in files):
            prepare_system()
        workers = _separate_workers(3) if apart() else () if has_system else _workers(3)
        return subprocess.run([*run, *workers, *files], check=False).returncode if files else 0
    if list(arguments) == ["newest"]:
        prepare_system()  # past releases and the lowest versions do not install on the newest Python
        tests = (install_newest(TESTS.parent / "build" / "newest"), "-m", "tools.tests")
        statuses = [subprocess.run((*tests, *part), check=False).returncode for part in ((), ("system",))]
        return statuses[0] or statuses[1]
    talking, computing = groups()
    return side_by_side(
        [*apart(), *run, *_workers(3), *talking], ["nice", *run, *_workers(2), *computing], compile_kernels
    )


if __name__ == "__main__":
    with costs.measured_run():
        status = main(sys.argv[1:])
    sys.exit(status)
