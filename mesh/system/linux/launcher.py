"""Starts the programs of a sandboxed renderer so that each can read its own entry in /proc, and no other.

A Landlock rule can only name a folder that exists, and rights can never be added later. So the rule for a
program's `/proc/PID` cannot be made when the renderer confines itself. The sandbox has two layers instead:

1. The outer layer applies to the whole renderer. It has all of the sandbox's rules, and also allows /proc.
2. The inner layer has the same rules, but allows only the process's own entry in /proc.

Landlock applies to single threads. Only the launcher, the thread of `file_access.py` and the process of `spawner.py` lack
the inner layer. None of them runs a scene's code, and each program gets an inner layer of its own before it is executed.
"""

from __future__ import annotations

import os
import socket
import subprocess
import threading
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any

from mesh.system.linux.landlock import READ, Rule, Ruleset, rules

if TYPE_CHECKING:
    from mesh.system.linux.spawner import SpawnedProgram, Spawner


def allow_own_process(ruleset: Ruleset, thread_rights: int) -> int:
    """Allow reading /proc/self, and `thread_rights` below /proc/self/task.

    Returns a descriptor that keeps both rules valid for as long as it is open.
    """
    process, threads = (*rules(["/proc/self"], READ), *rules(["/proc/self/task"], READ | thread_rights))
    ruleset.add(process)
    ruleset.add(threads)
    os.close(process.descriptor)  # an open folder also keeps its parent in the cache
    return threads.descriptor


class Launcher:
    def __init__(self, allowed: Sequence[Rule], thread_rights: int, ports: Sequence[int]) -> None:
        """Enforce both layers on the calling thread, which must be the only one. Raises OSError."""
        self._allowed, self._thread_rights = allowed, thread_rights
        self._spawner: Spawner | None = None
        with_proc = [*allowed, *rules(["/proc"], READ | thread_rights)]
        with closing(Ruleset(with_proc, isolate=True, ports=ports)) as outer:
            outer.enforce()
        self._thread = ThreadPoolExecutor(1, "launcher")
        self._thread.submit(int).result()  # creates the thread now, before the inner layer
        with closing(Ruleset(allowed, isolate=False)) as inner:
            allow_own_process(inner, 0)
            inner.enforce()

    def start_thread(self, thread: threading.Thread) -> None:
        """Start a thread with only the outer layer. It can inspect the programs, and must pass nothing from /proc to them."""
        self._thread.submit(thread.start).result()

    def start(
        self, popen: Callable[..., subprocess.Popen[Any]], inherit: Sequence[int]
    ) -> subprocess.Popen[Any]:
        """Call `popen` with the arguments `pass_fds` and `preexec_fn` that confine the program. Raises OSError."""
        # `Popen` closes unknown descriptors after `preexec_fn`, so reserve a number for the one that must stay open.
        with closing(self._new_layer()) as inner, open(os.devnull, "rb") as reserved:

            def confine_child() -> None:
                os.dup2(self._enter(inner), reserved.fileno())

            kept = (*inherit, reserved.fileno())
            try:
                return self._thread.submit(popen, pass_fds=kept, preexec_fn=confine_child).result()
            except subprocess.SubprocessError as error:
                raise OSError("it could not be sandboxed") from error

    def start_program(
        self, command: Sequence[str], cwd: Path, env: Mapping[str, str], watcher: socket.socket | None
    ) -> SpawnedProgram:
        """As `Processes.start_program`."""
        from mesh.system.linux.spawner import Spawner  # most processes that load the sandbox do not need it

        if self._spawner is None or self._spawner.has_ended:
            kept = [rule.descriptor for rule in self._allowed]
            self._spawner = self._thread.submit(Spawner, self._new_layer, self._enter, kept).result()
        return self._spawner.start(command, cwd, env, watcher)

    def _new_layer(self) -> Ruleset:
        return Ruleset(self._allowed, isolate=False)

    def _enter(self, inner: Ruleset) -> int:
        """Confine a new process. Returns the descriptor that it must keep open."""
        descriptor = allow_own_process(inner, self._thread_rights)
        inner.enforce()
        return descriptor
