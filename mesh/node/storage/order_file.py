"""The file `orders` in the data folder: the mesh's fingerprint, a checksum, and the encoded `SavedOrders`."""

from __future__ import annotations

import logging
from hashlib import blake2b
from pathlib import Path

from mesh.identity.files import write_private
from mesh.wire.codec import BadMessage, decode_record, encode_record
from mesh.wire.orders import SavedOrders

logger = logging.getLogger(__name__)

_NAME = "orders"
_CHECKSUM = 16


def load_orders(home: Path, mesh: bytes) -> SavedOrders | None:
    """Return None if the file is missing, damaged or from another mesh. Other nodes have copies of the orders."""
    try:
        content = (home / _NAME).read_bytes()
        if not content.startswith(mesh):
            return None
        checksum, data = content[len(mesh) : len(mesh) + _CHECKSUM], content[len(mesh) + _CHECKSUM :]
        if checksum != _checksum(data):
            raise BadMessage("its checksum is wrong")
        return decode_record(SavedOrders, data, len(data))
    except FileNotFoundError:
        return None
    except (OSError, BadMessage) as error:
        logger.warning("%s is damaged and will be fetched again from other nodes: %s.", home / _NAME, error)
        return None


def save_orders(home: Path, mesh: bytes, saved: SavedOrders) -> None:
    """Raises OSError."""
    data = encode_record(saved)
    write_private(home / _NAME, mesh + _checksum(data) + data)


def _checksum(data: bytes) -> bytes:
    return blake2b(data, digest_size=_CHECKSUM).digest()
