"""Starts the renderers of one engine: `python -m mesh.engines.starter ENGINE`.

It has loaded the engine, which takes up to a second, and each renderer is a fork of it: that takes some milliseconds, and what is
loaded is in memory once. It hears of no job and reads no scene, so there is nothing of one that another could inherit.

On its standard input, a socket, each request is a byte with four files: the renderer's folder, and its three pipes.
"""

from __future__ import annotations

import contextlib
import gc
import os
import signal
import socket
import sys
import traceback
from collections.abc import Sequence
from pathlib import Path
from select import select
from typing import NoReturn

from mesh.engines.child import render
from mesh.engines.confine import has_threads
from mesh.engines.launch import CACHE, at_home
from mesh.engines.protocol import Begun, Ended, frame
from mesh.engines.registry import engine
from mesh.errors import MeshError

_THREADS_OF_NUMPY = "OPENBLAS_NUM_THREADS"
_FILES = 4


def main() -> None:
    control = socket.socket(fileno=os.dup(0))
    trouble = _load(sys.argv[1])
    gc.collect()
    gc.freeze()  # else each renderer would copy most of it, by looking whether it is still needed
    woken, wake = os.pipe()
    os.set_blocking(wake, False)
    signal.set_wakeup_fd(wake)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    while True:
        ready, _, _ = select([control.fileno(), woken], [], [])
        if woken in ready:
            os.read(woken, 4096)
            _tell_ends(control)
        if control.fileno() in ready:
            asked, files, _, _ = socket.recv_fds(control, 1, _FILES)
            if not asked:
                return  # the node has ended, or has no need of renderers
            renderer = os.fork()
            if not renderer:
                for each in (control.detach(), woken, wake):
                    os.close(each)
                _become_renderer(files, trouble)
            with contextlib.suppress(OSError):  # it has done so itself, and maybe ended
                os.setpgid(renderer, renderer)
            for each in files:
                os.close(each)
            control.sendall(frame(Begun(renderer)))


def _load(name: str) -> str:
    """What is wrong with it. An engine that is not there is told of when there is a scene."""
    os.environ[_THREADS_OF_NUMPY] = "1"  # else it has some from the moment that it is loaded
    try:
        engine(name).load(Path(os.environ[CACHE]))
    except MeshError:
        return ""
    except Exception:  # noqa: BLE001 - whatever it is, renderers tell it as their last words
        return traceback.format_exc()
    finally:
        del os.environ[_THREADS_OF_NUMPY]
    return f"the engine {name} started threads while it was being loaded\n" if has_threads() else ""


def _tell_ends(control: socket.socket) -> None:
    with contextlib.suppress(ChildProcessError):
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            control.sendall(frame(Ended(ended[0], os.waitstatus_to_exitcode(ended[1]))))


def _become_renderer(files: Sequence[int], trouble: str) -> NoReturn:
    """In the fork."""
    try:
        signal.set_wakeup_fd(-1)
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        os.setpgid(0, 0)  # with the programs that it starts, which end with it
        folder, *pipes = files
        # By its name: the node has opened it outside of the mounts that bubblewrap may have made for this process.
        os.chdir(os.readlink(f"/proc/self/fd/{folder}"))
        for number, pipe in enumerate(pipes):
            os.dup2(pipe, number)
        for each in files:
            os.close(each)
        os.environ.update(at_home(Path.cwd()))
        if not trouble:
            render()
        sys.stderr.write(trouble)
    except BaseException:  # noqa: BLE001 - it must not go on as its starter
        traceback.print_exc()
    sys.stderr.flush()
    os._exit(1)


if __name__ == "__main__":
    main()
