"""Child processes, process groups and signals."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from types import FrameType
from typing import TYPE_CHECKING, Any, NoReturn

if TYPE_CHECKING:
    from mesh.system.interface import Redirect
    from mesh.system.linux.launcher import Launcher

STOP_SIGNALS: tuple[signal.Signals, ...] = (signal.SIGINT, signal.SIGTERM)

_launchers: list[Launcher] = []
"""The launcher of this process, once it is sandboxed with one."""


def start_through(launcher: Launcher) -> None:
    _launchers.append(launcher)


def start_with_access_to_children(thread: threading.Thread) -> None:
    """Start a thread that the sandbox allows to inspect the programs that `start` has started."""
    if _launchers:
        _launchers[-1].start_thread(thread)
    else:
        thread.start()


def start(
    command: Sequence[str],
    *,
    stdin: Redirect = None,
    stdout: Redirect = None,
    stderr: Redirect = None,
    env: Mapping[str, str] | None = None,
    cwd: Path | None = None,
    detached: bool = False,
    inherit: Sequence[int] = (),
) -> subprocess.Popen[bytes]:
    popen: partial[subprocess.Popen[Any]] = partial(
        subprocess.Popen,
        command,
        stdin=stdin,
        stdout=stdout,
        stderr=stderr,
        env=env,
        cwd=cwd,
        start_new_session=detached,
    )
    return _launchers[-1].start(popen, inherit) if _launchers else popen(pass_fds=inherit)


def kill(process: subprocess.Popen[bytes]) -> None:
    from mesh.system.linux.seccomp import end  # loads ctypes, which commands do not need

    end(process)


def kill_group(leader: int) -> None:
    os.killpg(leader, signal.SIGKILL)


def kill_own_group() -> None:
    os.killpg(0, signal.SIGKILL)


def has_children() -> bool:
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


def run_again(arguments: Sequence[str]) -> NoReturn:
    program = sys.orig_argv[1 : len(sys.orig_argv) - len(sys.argv) + 1]
    sys.stdout.flush()
    sys.stderr.flush()
    os.execv(sys.executable, [sys.executable, *program, *arguments])


def was_killed(status: int) -> bool:
    return status == -signal.SIGKILL


def cpu_seconds(pid: int) -> float:
    # A sandboxed process cannot read its child's entry in /proc, so read the child's CPU-time clock.
    # The clock id is computed as in clock_getcpuclockid(3).
    return time.clock_gettime(~pid << 3 | 2)


@contextmanager
def interrupt_on_terminate() -> Iterator[None]:
    def interrupt(_signal: int, _frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    before = signal.signal(signal.SIGTERM, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, before)
