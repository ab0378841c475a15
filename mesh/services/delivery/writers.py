"""The writer processes that a node's deliveries share. They start on demand and end when they are no longer used."""

from __future__ import annotations

from queue import Empty, LifoQueue

from mesh.engines.output.writer_client import WriterClient
from mesh.engines.protocol import WriteFrame, Written


class Writers:
    """Its methods block, and may be called from several threads."""

    def __init__(self) -> None:
        self._idle: LifoQueue[WriterClient] = LifoQueue()

    def write(self, request: WriteFrame) -> Written:
        """Raises what `WriterClient.write` raises."""
        writer = self._take() or WriterClient()
        try:
            return writer.write(request)
        finally:
            self._idle.put(writer)

    def close_idle(self) -> None:
        while writer := self._take():
            writer.close()

    def _take(self) -> WriterClient | None:
        try:
            return self._idle.get_nowait()
        except Empty:
            return None
