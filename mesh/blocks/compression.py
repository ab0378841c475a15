"""Compresses blocks with zstd for storage and transfer, if that saves space. Digests cover the plain
bytes."""

from __future__ import annotations

import zstandard

from mesh.blocks.errors import WrongBytes
from mesh.blocks.recipe import BLOCK_MAX
from mesh.wire.blocks import BlockData, BlockForm

_SAMPLE_BYTES = 8192
_MAX_RATIO = 0.9
_LEVEL = 1


def may_compress(data: bytes) -> bool:
    """Try a sample from the middle, so that images and other incompressible data cost almost nothing."""
    middle = max(0, len(data) - _SAMPLE_BYTES) // 2
    return (
        _compress_if_worthwhile(
            data[middle : middle + _SAMPLE_BYTES] if len(data) > 4 * _SAMPLE_BYTES else data
        )
        is not None
    )


def to_form(data: bytes) -> tuple[BlockForm, bytes]:
    """Return the form and the bytes to store."""
    if (len(data) <= 4 * _SAMPLE_BYTES or may_compress(data)) and (packed := _compress_if_worthwhile(data)):
        return BlockForm.ZSTD, packed
    return BlockForm.PLAIN, data


def _compress_if_worthwhile(data: bytes) -> bytes | None:
    """Return the compressed data, or None if the data is tiny or compression saves too little."""
    if len(data) < 256:
        return None
    packed = zstandard.compress(data, _LEVEL)
    return packed if len(packed) <= len(data) * _MAX_RATIO else None


def compressed(block: BlockData) -> BlockData:
    """Return a block in its shorter form."""
    return BlockData(block.digest, *to_form(block.data)) if block.form == BlockForm.PLAIN else block


def from_form(form: BlockForm, data: bytes) -> bytes:
    """Return the plain bytes, which may not exceed `BLOCK_MAX`. Raises WrongBytes."""
    if form == BlockForm.ZSTD:
        try:
            if not 0 <= zstandard.frame_content_size(data) <= BLOCK_MAX:
                raise WrongBytes("a compressed block that does not say its length, or is too long")
            data = zstandard.ZstdDecompressor().decompress(data, allow_extra_data=False)
        except zstandard.ZstdError as error:
            raise WrongBytes("a compressed block that cannot be read") from error
    if len(data) > BLOCK_MAX:
        raise WrongBytes("a block that is too long")
    return data
