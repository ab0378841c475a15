"""One file out of a frame's payload, whatever chunks that comes in."""

from __future__ import annotations

from collections.abc import AsyncGenerator

import pytest
import trio

from mesh.engines.contract import File
from mesh.engines.payloads.finished import BadFiles, pack
from mesh.errors import MeshError
from mesh.services.frame_files import UnknownFile, file_in

PAYLOAD = b"".join(
    pack([File("*.png", b"picture" * 100), File("*.empty", b""), File("masks/one.exr", b"mask")])
)


def read(name: str, chunk: int = 1 << 20, payload: bytes = PAYLOAD) -> bytes:
    async def chunks() -> AsyncGenerator[bytes, None]:
        for start in range(0, len(payload), chunk):
            yield payload[start : start + chunk]

    async def whole() -> bytes:
        return b"".join([part async for part in file_in(chunks(), len(PAYLOAD), name)])

    return trio.run(whole)


@pytest.mark.parametrize("chunk", [1, 7, 64, 1 << 20])
def test_a_file_is_had_by_its_name_and_the_first_without_one(chunk: int) -> None:
    assert read("", chunk) == read("*.png", chunk) == b"picture" * 100
    assert read("*.empty", chunk) == b""
    assert read("masks/one.exr", chunk) == b"mask"


@pytest.mark.parametrize(
    ("name", "payload", "error"),
    [("*.jpg", PAYLOAD, UnknownFile), ("", PAYLOAD[:60], BadFiles), ("", b"MPX3" + PAYLOAD, BadFiles)],
)
def test_what_is_not_there_is_refused(name: str, payload: bytes, error: type[MeshError]) -> None:
    with pytest.raises(error):
        read(name, payload=payload)
