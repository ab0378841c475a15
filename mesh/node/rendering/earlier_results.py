"""Fetches the earlier result that a renderer may copy instead of rendering a frame."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import trio

from mesh.engines.payloads.inputs import MAX_INPUT_BYTES
from mesh.engines.reuse import Earlier, FindEarlier
from mesh.errors import MeshError
from mesh.model.ids import JobId, NodeId
from mesh.model.reuse import MAX_PARTS_BYTES
from mesh.node.storage.blob_waiters import BlobWaiters
from mesh.node.storage.disk import NodeDisk
from mesh.sched.reuse import Advice, HeldBlob

_MIN_SECONDS, _MAX_SECONDS = 10.0, 120.0
"""Within these limits, fetching a result may take as long as rendering it did."""


class EarlierResults:
    def __init__(
        self, me: NodeId, disk: NodeDisk, blobs: BlobWaiters, advise: Callable[[JobId, int, bytes], Advice]
    ) -> None:
        self._me, self._disk, self._blobs, self._advise = me, disk, blobs, advise

    async def answer(self, job: JobId, frame: int, asked: FindEarlier, file: Path) -> Earlier:
        """If the answer names a file, it is `file`. The caller removes that in any case."""
        advice = self._advise(job, frame, asked.key)
        seconds = max((one.reuse.full_seconds for one in advice.candidates), default=0.0)
        with trio.move_on_after(min(max(seconds, _MIN_SECONDS), _MAX_SECONDS)):
            for one in advice.candidates:
                if await self._fetch(one.pixels, file, MAX_INPUT_BYTES):
                    return Earlier(asked.attempt, file.name, one.reuse, advice.must_check, one.label)
            if advice.earlier_parts and await self._fetch(advice.earlier_parts, file, MAX_PARTS_BYTES):
                return Earlier(asked.attempt, file.name, label=advice.compared_with)
        return Earlier(asked.attempt, label=advice.reason)

    async def _fetch(self, blob: HeldBlob, file: Path, max_bytes: int) -> bool:
        if await self._blobs.fetch(blob.root, [one for one in blob.holders if one != self._me]) is not None:
            return False
        try:
            await self._disk.get_file(blob.root, file, max_bytes)
        except (MeshError, OSError):
            return False
        return True
