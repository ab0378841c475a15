"""Starts `mesh` commands for tests by forking a process that has already imported them.

Imports are most of the processor time of a short-lived node. A forked command has its own process id, session, environment and
streams, but the command line in the process list is the server's. Terminals, benchmarks and tests of starting do not fork.
"""

from __future__ import annotations

import atexit
import multiprocessing
import os
import subprocess
import sys
import tempfile
import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from multiprocessing.connection import Connection, wait
from pathlib import Path

_READ_AT_START = ("PYTHON", "LD_", "LANG", "LC_", "TZ")
"""Prefixes of the variables that are read when a process starts, so a forked one would ignore changes to them."""
_lock = threading.Lock()
"""multiprocessing loses an exit status if two threads ask for it at once."""
_start_variables: list[dict[str, str]] = []
"""The server's values of those variables. The list is empty until `enable` is called."""
stand_in: type[ForkedCommand] | None = None
"""While this is set, it runs the commands instead (`tests/support/one_process`)."""


def enable() -> None:
    """Let this process fork its commands. The server starts with the first one."""
    if sys.platform == "linux":
        multiprocessing.set_forkserver_preload(["tools.harness.preloaded"])
        _start_variables[:] = [_read_at_start(os.environ)]


def can_fork(environment: Mapping[str, str]) -> bool:
    return bool(stand_in) or _start_variables == [_read_at_start(environment)] == [_read_at_start(os.environ)]


def fork(
    arguments: Sequence[str], environment: Mapping[str, str], stdout: Path, stderr: Path
) -> ForkedCommand:
    return (stand_in or ForkedCommand)(arguments, environment, stdout, stderr)


def _read_at_start(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name.startswith(_READ_AT_START)}


class ForkedCommand:
    """The part of `subprocess.Popen` that tests use. Output is appended to the given files."""

    def __init__(
        self, arguments: Sequence[str], environment: Mapping[str, str], stdout: Path, stderr: Path
    ) -> None:
        self.args = ["mesh", *arguments]
        theirs, ours = os.pipe()
        self.stdin = os.fdopen(ours, "wb")
        with Connection(theirs) as stdin, _lock:
            self._process = multiprocessing.get_context("forkserver").Process(
                target=_run, args=(list(arguments), dict(environment), stdin, stdout, stderr), daemon=True
            )
            self._process.start()
        assert self._process.pid is not None
        self.pid = self._process.pid

    def poll(self) -> int | None:
        with _lock:
            return self._process.exitcode

    def wait(self, timeout: float | None = None) -> int:
        wait([self._process.sentinel], timeout)
        if (status := self.poll()) is None:
            raise subprocess.TimeoutExpired(self.args, timeout or 0)
        return status

    def kill(self) -> None:
        if self.poll() is None:
            self._process.kill()


def run_mesh(
    environment: Mapping[str, str], *words: object, typed: str = "", timeout: float | None = None
) -> subprocess.CompletedProcess[str]:
    """Run a `mesh` command to its end, with `typed` as its input, and capture its output."""
    arguments = list(map(str, words))
    if not can_fork(environment):
        command = (sys.executable, "-m", "mesh.cli", *arguments)
        return subprocess.run(
            command,
            env=environment,
            input=typed,
            capture_output=True,
            text=True,
            timeout=timeout,
            check=False,
        )
    with tempfile.NamedTemporaryFile("w+") as stdout, tempfile.NamedTemporaryFile("w+") as stderr:
        process = fork(arguments, environment, Path(stdout.name), Path(stderr.name))
        try:
            with suppress(BrokenPipeError), process.stdin:
                process.stdin.write(typed.encode())
            return subprocess.CompletedProcess(
                process.args, process.wait(timeout), stdout.read(), stderr.read()
            )
        finally:
            process.kill()


def _run(arguments: list[str], environment: dict[str, str], stdin: Connection, *outputs: Path) -> None:
    """Become what `python -m mesh.cli` would be."""
    from mesh.cli import main

    os.setsid()
    sys.stdin.close()
    with stdin:
        os.dup2(stdin.fileno(), 0)
    sys.stdin = os.fdopen(0, closefd=False)
    for descriptor, path in enumerate(outputs, 1):
        with path.open("ab") as file:
            os.dup2(file.fileno(), descriptor)
    os.environ.clear()
    os.environ.update(environment)
    tempfile.tempdir = None
    sys.argv, sys.orig_argv = ["mesh", *arguments], [sys.executable, "-m", "mesh.cli", *arguments]
    try:
        main()
    finally:
        atexit._run_exitfuncs()  # multiprocessing skips them, and they remove temporary files
