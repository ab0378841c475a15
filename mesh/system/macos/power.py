"""Keeps the machine awake with caffeinate(8). Closing a laptop's lid still puts it to sleep."""

from __future__ import annotations

import os
import shutil
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import trio


def can_stay_awake() -> bool:
    return shutil.which("caffeinate") is not None


@asynccontextmanager
async def awake(reason: str, refused: Callable[[str], None]) -> AsyncIterator[None]:  # noqa: ARG001 - it takes none
    async def hold() -> None:
        command = ("caffeinate", "-i", "-w", str(os.getpid()))  # it also ends if this process is killed
        try:
            ended = await trio.run_process(command, capture_stderr=True, check=False)
        except OSError as error:
            refused(str(error.strerror))
        else:
            refused(ended.stderr.decode("utf-8", "replace").strip().rstrip("."))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(hold)
        yield
        nursery.cancel_scope.cancel()
