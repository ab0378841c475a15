"""A fork server. Each request on its Unix socket is one byte with four descriptors: a folder and three pipes."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import traceback
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from select import select
from typing import TYPE_CHECKING, NoReturn

if TYPE_CHECKING:
    import trio

_DESCRIPTORS = 4


async def start_server(
    command: Sequence[str], control: socket.socket, env: Mapping[str, str], cwd: Path, niceness: int
) -> trio.Process:
    import trio  # the server imports this module too, and does not need trio

    process = await trio.lowlevel.open_process(
        command,
        stdin=control.fileno(),
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,  # children report errors on their own standard error
        env=env,
        cwd=cwd,
        process_group=0,
    )
    niceness = max(niceness, os.nice(0))  # only root may raise a priority
    with suppress(ProcessLookupError):
        os.setpriority(os.PRIO_PGRP, process.pid, niceness)  # takes effect before it has loaded anything
    return process


def request_child(control: socket.socket, folder: Path, streams: Sequence[int]) -> None:
    opened = os.open(folder, os.O_DIRECTORY)
    try:
        socket.send_fds(control, [b"\0"], [opened, *streams])
    finally:
        os.close(opened)


def serve(
    run: Callable[[], None], started: Callable[[int], bytes], ended: Callable[[int, int], bytes]
) -> None:
    control = socket.socket(fileno=os.dup(0))
    woken, wake = os.pipe()
    os.set_blocking(wake, False)
    signal.set_wakeup_fd(wake)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    while True:
        ready, _, _ = select([control.fileno(), woken], [], [])
        if woken in ready:
            os.read(woken, 4096)
            with suppress(ChildProcessError):
                while (reaped := os.waitpid(-1, os.WNOHANG))[0]:
                    control.sendall(ended(reaped[0], os.waitstatus_to_exitcode(reaped[1])))
        if control.fileno() in ready:
            request, descriptors, _, _ = socket.recv_fds(control, 1, _DESCRIPTORS)
            if not request:
                return
            child = os.fork()
            if not child:
                for each in (control.detach(), woken, wake):
                    os.close(each)
                _become_child(descriptors, run)
            with suppress(OSError):  # the child does this too, and may already have exited
                os.setpgid(child, child)
            for each in descriptors:
                os.close(each)
            control.sendall(started(child))


def has_threads() -> bool:
    return len(os.listdir("/proc/self/task")) > 1


def _become_child(descriptors: Sequence[int], run: Callable[[], None]) -> NoReturn:
    try:
        signal.set_wakeup_fd(-1)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        os.setpgid(0, 0)  # the programs that it starts are killed with it
        folder, *pipes = descriptors
        # Enter the folder by name, because the client opened it outside any mounts that bubblewrap made.
        os.chdir(os.readlink(f"/proc/self/fd/{folder}"))
        for number, pipe in enumerate(pipes):
            os.dup2(pipe, number)
        for each in descriptors:
            os.close(each)
        run()
    except BaseException:  # noqa: BLE001 - a child must never return into the server's loop
        traceback.print_exc()
    sys.stderr.flush()
    os._exit(1)
