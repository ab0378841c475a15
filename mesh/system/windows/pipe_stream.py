"""One end of an anonymous pipe as a trio stream. Each read and write blocks a worker thread."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import trio

_READ_SIZE = 1 << 16


class PipeStream(trio.abc.Stream):
    """A cancelled call continues on its thread, and the next call waits for it, so no data is lost."""

    def __init__(self, pipe: int) -> None:
        self._pipe = pipe
        self._closed = False
        self._idle = trio.Event()
        self._idle.set()
        self._received = b""
        self._error: OSError | None = None

    async def receive_some(self, max_bytes: int | None = None) -> bytes:
        await self._wait()
        if not self._received:
            await self._call(self._read)
        data, self._received = self._received[:max_bytes], self._received[max_bytes or _READ_SIZE :]
        return data

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        await self._wait()
        await self._call(partial(self._write, bytes(data)))

    async def wait_send_all_might_not_block(self) -> None:
        await self._wait()

    def close(self) -> None:
        """Closing a descriptor would block while a thread uses it, so that is left until the thread's call returns."""
        if not self._closed and self._idle.is_set():
            os.close(self._pipe)
        self._closed = True

    async def aclose(self) -> None:
        self.close()
        await trio.lowlevel.checkpoint()

    def _read(self) -> None:
        self._received = os.read(self._pipe, _READ_SIZE)

    def _write(self, data: bytes) -> None:
        with open(self._pipe, "wb", closefd=False) as pipe:
            pipe.write(data)

    async def _call(self, operation: Callable[[], None]) -> None:
        token, self._idle = trio.lowlevel.current_trio_token(), trio.Event()

        def run() -> None:
            try:
                operation()
            except OSError as error:
                self._error = error

        def deliver(_result: object) -> None:
            with suppress(trio.RunFinishedError):
                token.run_sync_soon(self._returned)

        trio.lowlevel.start_thread_soon(run, deliver)
        await self._wait()

    def _returned(self) -> None:
        self._idle.set()
        if self._closed:
            os.close(self._pipe)

    async def _wait(self) -> None:
        if not self._closed:
            await self._idle.wait()
        if self._closed:
            raise trio.ClosedResourceError
        if self._error is not None:
            raise trio.BrokenResourceError from self._error
