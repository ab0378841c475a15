"""Keeps the machine awake with a logind inhibitor lock."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import trio

from mesh.system.linux.services import available


def can_stay_awake() -> bool:
    return available() and shutil.which("systemd-inhibit") is not None


@asynccontextmanager
async def awake(reason: str, refused: Callable[[str], None]) -> AsyncIterator[None]:
    async def hold() -> None:
        # Desktops that suspend by themselves respect only `sleep`. Any user may take `idle`, which logind respects.
        refused(await _inhibit("sleep:idle", reason))
        await _inhibit("idle", reason)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(hold)
        yield
        nursery.cancel_scope.cancel()


async def _inhibit(what: str, reason: str) -> str:
    """Hold a lock until cancelled. Returns the error message if the lock is refused or lost."""
    # `cat` ends when its input closes, so the lock is released even if this process is killed.
    command = ("systemd-inhibit", f"--what={what}", "--who=Render mesh", f"--why={reason}", "cat")
    try:
        process = await trio.lowlevel.open_process(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            start_new_session=True,  # without a terminal, polkit cannot ask for a password
        )
    except OSError as error:
        return str(error.strerror)
    assert process.stdin is not None and process.stderr is not None
    try:
        message = b"".join([chunk async for chunk in process.stderr])
        return message.decode("utf-8", "replace").strip().rstrip(".")
    finally:
        with trio.CancelScope(shield=True):
            await process.stdin.aclose()
            await process.stderr.aclose()
            process.kill()
            await process.wait()
