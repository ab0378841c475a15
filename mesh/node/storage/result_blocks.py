"""Cuts a result into blocks of a fixed size. Nobody edits a result, so searching its content for boundaries gains nothing."""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import BinaryIO

from mesh.blocks.recipe import BLOCK_MAX
from mesh.engines.payloads.finished import BadFiles, read_table


def cut_result(payload: BinaryIO) -> Iterator[bytes]:
    """Each finished file starts a new block, so equal files share their blocks wherever they lie in a result."""
    try:
        starts = [file.start for file in read_table(payload)]
    except BadFiles:  # it holds pixels
        starts = []
    payload.seek(0)
    for stop in (*starts, os.fstat(payload.fileno()).st_size):
        while block := payload.read(min(BLOCK_MAX, stop - payload.tell())):
            yield block
