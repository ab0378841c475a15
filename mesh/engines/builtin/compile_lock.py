"""A lock that lets one process at a time compile the large kernels, while the others wait for the result.

Compiling takes half a minute of one core, and several nodes on a machine may need the same kernels. The
first process to render holds the lock until it has pixels, and then writes a marker file. Before that its
helper holds the lock, and compiles while the scene is being opened. The system releases the lock if a
process dies. The lock only saves time: on a file system without locks, every process compiles.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from mesh.render.cachekey import KERNEL_FOLDER, kernel_environment, prune
from mesh.system import locks, processes

MARK = "compiled"
LOCK = "compiling"

LOOK_SECONDS = 0.1


def use_kernels(base: Path) -> Path:
    """Select a kernel cache folder under `base` and return it. Call this before importing numba, which
    reads its settings on import."""
    environment = kernel_environment(base)
    folder = Path(environment[KERNEL_FOLDER])
    prune(base, folder, time.time())
    os.environ.update(environment)
    return folder


def compile_ahead(folder: Path, command: Sequence[str]) -> subprocess.Popen[bytes] | None:
    """Start the helper `command`, which compiles into `folder` and exits when its standard input closes.

    The helper holds the lock until it exits. Returns None if the kernels are compiled or being compiled, or if
    the system cannot pass a lock to the helper.
    """
    if is_compiled(folder) or not locks.INHERITED:
        return None
    try:
        with ExitStack() as ours:
            lock = _open(folder)
            ours.callback(os.close, lock)
            if not locks.try_acquire(lock):
                return None
            # The lock belongs to the open file, which the helper inherits.
            return processes.start(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, inherit=(lock,))
    except OSError:
        return None  # the kernels will be compiled on first use


def end_helper(helper: subprocess.Popen[bytes] | None) -> None:
    if helper is not None:
        processes.kill(helper)
        helper.communicate()


def is_compiled(folder: Path) -> bool:
    """Return whether a process has already rendered with the kernels in `folder`."""
    return (folder / MARK).exists()


def compile_notice(folder: Path) -> tuple[str, ...]:
    """Return the notice for users who will have to wait for compilation, if any."""
    if is_compiled(folder):
        return ()
    return ("compiling the renderer, which happens once on each machine",)


@contextmanager
def compile_in_turn(folder: Path, given_up: Callable[[], bool]) -> Iterator[Callable[[], None]]:
    """Hold the lock for the first render with the kernels in `folder`.

    Waits while another process compiles there, unless `given_up()` returns true. Yields a function to call
    once there are pixels. It releases the lock, and may be called repeatedly.
    """
    mark = folder / MARK
    if mark.exists():
        yield lambda: None
        return
    with ExitStack() as turn:
        try:
            lock = _open(folder)
            turn.callback(os.close, lock)
            _wait(lock, mark, given_up)
        except OSError as error:
            sys.stderr.write(
                f"cannot lock {folder}, so kernels are compiled without waiting for other processes: {error.strerror}\n"
            )

        def compiled() -> None:
            if not mark.exists():
                with contextlib.suppress(OSError):
                    # `touch` creates no file in the sandbox: see _UTIMENSAT in the seccomp filter.
                    mark.write_bytes(b"")
            turn.close()

        yield compiled


def _open(folder: Path) -> int:
    folder.mkdir(parents=True, exist_ok=True)
    return locks.open_lock(folder / LOCK, private=False)


def _wait(lock: int, mark: Path, given_up: Callable[[], bool]) -> None:
    """Wait until this process has the lock or no longer needs it. Raises OSError."""
    told = False
    while not (mark.exists() or given_up() or locks.try_acquire(lock)):
        if not told:
            told = True
            sys.stderr.write("waiting for another process on this machine to compile the kernels\n")
            sys.stderr.flush()
        time.sleep(LOOK_SECONDS)
