"""Waiting for data on pipes. trio is imported on use, because renderer processes do not need it."""

from __future__ import annotations

import os
import selectors
from typing import TYPE_CHECKING, cast

if TYPE_CHECKING:
    import trio


def stream(pipe: int) -> trio.abc.Stream:
    import trio

    return trio.lowlevel.FdStream(pipe)


def close(stream: trio.abc.Stream) -> None:
    cast("trio.lowlevel.FdStream", stream).close()


def number_in_child(pipe: int) -> int:
    return pipe


def read_within(pipe: int, size: int, seconds: float) -> bytes | None:
    with selectors.DefaultSelector() as selector:
        selector.register(pipe, selectors.EVENT_READ)
        return os.read(pipe, size) if selector.select(seconds) else None


def discard_input() -> None:
    while os.read(0, 4096):
        pass


async def wait_for_end_of_input() -> None:
    import trio

    while True:
        await trio.lowlevel.wait_readable(0)
        if not os.read(0, 4096):
            return
