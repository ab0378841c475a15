"""Waiting for data on anonymous pipes, which Windows can only read by blocking, or inspect without waiting."""

from __future__ import annotations

import msvcrt
import os
import time
from contextlib import suppress
from ctypes import byref
from ctypes.wintypes import DWORD, HANDLE, LPVOID
from typing import TYPE_CHECKING, cast

from mesh.system.windows.api import function

if TYPE_CHECKING:
    import trio

    from mesh.system.windows.pipe_stream import PipeStream

_MAX_PAUSE = 0.05

_peek = function("kernel32.PeekNamedPipe", HANDLE, LPVOID, DWORD, LPVOID, LPVOID, LPVOID)


def stream(pipe: int) -> trio.abc.Stream:
    from mesh.system.windows.pipe_stream import PipeStream  # loads trio, which renderers do not need

    return PipeStream(pipe)


def close(stream: trio.abc.Stream) -> None:
    cast("PipeStream", stream).close()


def number_in_child(pipe: int) -> int:
    return msvcrt.get_osfhandle(pipe)


def read_within(pipe: int, size: int, seconds: float) -> bytes | None:
    handle, waiting, began = msvcrt.get_osfhandle(pipe), DWORD(), time.perf_counter()
    while True:
        try:
            _peek(handle, None, 0, None, byref(waiting), None)
        except BrokenPipeError:
            return b""
        if waiting.value:
            return os.read(pipe, min(size, waiting.value))
        waited = time.perf_counter() - began
        if waited >= seconds:
            return None
        time.sleep(min(0.0005 + waited / 20, _MAX_PAUSE))


def discard_input() -> None:
    # While a read of a pipe is pending, every other use of it waits. That includes the start of any library or child
    # process that inspects standard input, so only a console or a file is read by blocking.
    with suppress(OSError):
        while read_within(0, 4096, 3600) != b"":
            pass
        return
    with open(os.dup(0), "rb", buffering=0) as other:
        while other.read(4096):
            pass


async def wait_for_end_of_input() -> None:
    import trio

    await trio.to_thread.run_sync(discard_input, abandon_on_cancel=True)
