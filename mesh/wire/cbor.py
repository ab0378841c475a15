"""The subset of CBOR that nodes use: arrays of plain values, encoded deterministically. The only importer of cbor2.

Equal values have equal bytes (RFC 8949, section 4.2: shortest heads, shortest floats). Reading refuses tags, maps,
indefinite lengths, bignums and shared references, and never reads past the given bytes, whatever lengths they declare.
"""

from __future__ import annotations

import io
from collections.abc import Mapping, Sequence
from typing import Any, NoReturn

import cbor2

from mesh.wire.scalars import Misfit

MAX_DEPTH = 16


def dumps(plain: Sequence[Any]) -> bytes:
    return cbor2.dumps(plain, canonical=True)


def loads(data: bytes | memoryview) -> tuple[Any, ...]:
    """Decodes `data`, which must be exactly one array. Raises Misfit."""
    source = io.BytesIO(data)
    decoder = cbor2.CBORDecoder(
        source,
        max_depth=MAX_DEPTH,
        allow_indefinite=False,
        strict_hashable_types=True,
        semantic_decoders=_NO_TAGS,
        object_hook=_refuse_map,
    )
    try:
        plain = decoder.decode(immutable=True)
    except cbor2.CBORDecodeError as error:
        raise Misfit(f"not the CBOR we speak: {error}") from None
    if type(plain) is not tuple:
        raise Misfit("not an array")
    if source.tell() != len(data):
        raise Misfit("bytes left over after the array")
    return plain


def array_head(count: int) -> bytes:
    """The first bytes of an array of at most 65,535 elements."""
    if count < 24:
        return bytes([0x80 | count])
    return b"\x98" + bytes([count]) if count < 256 else b"\x99" + count.to_bytes(2, "big")


class _NoTags(dict[int, Any]):
    """Refuses the look-up of any tag's decoder, including cbor2's own."""

    def __missing__(self, tag: int) -> NoReturn:
        raise ValueError(f"tag {tag}")


_NO_TAGS = _NoTags()


def _refuse_map(_plain: Mapping[Any, Any], _immutable: bool) -> NoReturn:
    raise ValueError("map")
