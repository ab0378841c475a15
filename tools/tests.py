"""Runs the tests. Without a command, it runs those of `make test`. See CONTRIBUTING.md."""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence

from tools import affected, costs
from tools.newest import install_newest
from tools.testing import suites
from tools.testing.command import pytest_command, system_workers
from tools.testing.installing import Step, compile_kernels, install_programs, needed_steps
from tools.testing.recent import recently_changed_first
from tools.testing.results import Results
from tools.testing.system import run_system_tests

_WORKERS = 3
"""Tests with real nodes spend much of their time waiting, so they get more workers than CI has cores."""


def run_quick() -> int:
    """The tests that only compute start at once, beside the others. Their output is shown at the end.

    They keep the normal priority, because a busy machine would otherwise leave them almost no processor time.
    """
    networked, computing = suites.quick_files()
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output:
        with subprocess.Popen([*pytest_command(2), *computing], stdout=output, stderr=output) as background:
            exit_code = _run_pytest(networked, _WORKERS)
        output.seek(0)
        print(output.read(), end="")
    return exit_code or background.returncode


def run_system(*, resume: bool) -> int:
    os.nice(10)  # the priority of renderers, so that workers and installations do not starve them
    core = suites.core_files()
    others = recently_changed_first(file for file in suites.system_files() if file not in core)
    return run_system_tests(core, others, Results(suites.ROOT / "build" / "system-tests.txt"), resume=resume)


def run_changed(since: str) -> int:
    files = affected.choose_tests(affected.changed_files(since))
    print(f"{len(files)} test files are affected", flush=True)
    if not files:
        return 0
    if any(Step.PROGRAMS in needed_steps(file) for file in files):
        install_programs()
        return _run_pytest(files, system_workers())
    return _run_pytest(files, _WORKERS)


def run_newest() -> int:
    install_programs()  # past releases and the lowest versions do not install on the newest Python
    command = (install_newest(suites.ROOT / "build" / "newest"), "-m", "tools.tests")
    quick = subprocess.run(command, check=False)
    system = subprocess.run((*command, "system"), check=False)
    return quick.returncode or system.returncode


def _run_pytest(files: Sequence[str], workers: int) -> int:
    compile_kernels()
    return costs.run_command([*pytest_command(workers), *files])


def parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tools.tests", description=__doc__)
    commands = parser.add_subparsers(dest="command")
    system = commands.add_parser("system", help="the system tests, with their installations")
    system.add_argument(
        "--resume", action="store_true", help="continue the last run, with its failures first"
    )
    commands.add_parser("end-to-end", help="the part of the system tests that needs only PyPI")
    changed = commands.add_parser("changed", help="the tests that exercise what differs from a commit")
    changed.add_argument("commit", nargs="?", default="HEAD")
    commands.add_parser("newest", help="all tests on the newest Python, with the newest libraries")
    return parser.parse_args(arguments)


def main(arguments: Sequence[str]) -> int:
    options = parse(arguments)
    os.chdir(suites.ROOT)
    # Without cached bytecode, every worker would rewrite and compile every test module.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    subprocess.run((sys.executable, "-m", "tools.harness.dataclass_cache"), check=True)
    match options.command:
        case "system":
            return run_system(resume=options.resume)
        case "end-to-end":
            return _run_pytest(suites.files_in(suites.END_TO_END), _WORKERS)
        case "changed":
            return run_changed(options.commit)
        case "newest":
            return run_newest()
        case _:
            return run_quick()


if __name__ == "__main__":
    try:
        with costs.measured_run():
            sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
