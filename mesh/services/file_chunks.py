"""Reads a file in pieces, without blocking the event loop."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from pathlib import Path

import trio

_CHUNK = 1 << 18


async def file_chunks(file: Path) -> AsyncGenerator[bytes, None]:
    async with await trio.open_file(file, "rb") as source:
        while chunk := await source.read(_CHUNK):
            yield chunk
