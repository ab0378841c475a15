"""The client with which a node's deliveries call that node."""

from __future__ import annotations

from collections.abc import Iterator

from mesh.api.bodies.core import LONG_WAIT
from mesh.api.client import ApiClient
from mesh.api.errors import DownloadBroken
from mesh.blocks.errors import BadRecipe, BadTree, BlockAbsent, BlockCorrupt, DiskFault
from mesh.blocks.store import BlockStore
from mesh.config.paths import Paths
from mesh.model.ids import Digest


class OwnNodeClient(ApiClient):
    """Reads complete results straight from the store, because sending them through HTTP costs more than receiving them did."""

    def __init__(self, paths: Paths, store: BlockStore) -> None:
        super().__init__(paths)
        self._store = store

    def get_blob(self, blob: Digest, job: str, seconds: float = LONG_WAIT) -> Iterator[bytes]:
        try:
            is_here = not self._store.missing(blob)
        except (BadRecipe, BadTree, BlockAbsent, BlockCorrupt, DiskFault):
            is_here = False  # the route reports the cause
        try:
            yield from self._store.read_blob(blob) if is_here else super().get_blob(blob, job, seconds)
        except (BadRecipe, BlockAbsent, BlockCorrupt, DiskFault) as error:
            raise DownloadBroken(blob=blob.hex()[:8], reason=error) from error
