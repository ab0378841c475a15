"""The file `orders` in the data folder: the mesh's fingerprint, a checksum, and the encoded `SavedOrders`."""

from __future__ import annotations

import logging
from hashlib import blake2b
from pathlib import Path

from mesh.blocks.record_file import DamagedRecord, RecordFile
from mesh.wire.codec import decode_record, encode_record
from mesh.wire.orders import SavedOrders

logger = logging.getLogger(__name__)


def order_file(home: Path, mesh: bytes) -> RecordFile[SavedOrders]:
    return RecordFile(
        home / "orders",
        encode_record,
        lambda data: decode_record(SavedOrders, data, len(data)),
        checksum=lambda data: blake2b(data, digest_size=16).digest(),
        header=mesh,
    )


def load_orders(home: Path, mesh: bytes) -> SavedOrders | None:
    """Return None if the file is missing, damaged or from another mesh. Other nodes have copies of the orders."""
    file = order_file(home, mesh)
    try:
        return file.read()
    except DamagedRecord as error:
        logger.warning("%s is damaged and will be fetched again from other nodes: %s.", file.path, error)
        return None
