"""Encodes and decodes messages and records.

A message is the array `[type number, field, ...]`. A record is `[field, ...]`, and the reader knows its class. Equal
values have equal bytes, so a record's digest names it. Decoding trusts nothing: it checks the size, then the CBOR
(`wire/cbor.py`), then the types and ranges (`wire/coders.py`).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, TypeVar, cast

import blake3

from mesh.model.extensible import known_fields
from mesh.model.ids import Digest, JobId
from mesh.model.manifest import Manifest
from mesh.wire.base import Message
from mesh.wire.cbor import array_head, dumps, loads
from mesh.wire.coders import coder_of
from mesh.wire.scalars import Misfit

MAX_RECORD = 64 << 20
LONG = 1 << 16
"""From this size in bytes, a value's CBOR header always has the same form, with the length in four bytes."""
BUNDLE_HEAD = 3
"""The maximum number of bytes that `bundle` adds."""

Record = TypeVar("Record")


class CodecError(Exception):
    """Encoding or decoding has failed."""


class BadMessage(CodecError):
    """The received bytes are not a valid message or record. The sender is at fault."""


class UnknownMessage(BadMessage):
    """A well-formed array has a type number that this release does not know, so it comes from a newer node."""


class Unencodable(CodecError):
    """A value does not fit the declared type or bounds of its field. Our own code is at fault."""


class Codec:
    """Encodes the messages of one registry."""

    def __init__(self, messages: Mapping[int, type[Message]]) -> None:
        self._classes = dict(messages)
        self._numbers = {cls: number for number, cls in messages.items()}
        if len(self._numbers) != len(self._classes):
            raise ValueError("a message is registered under two numbers")

    def encode(self, message: Message) -> bytes:
        """The bytes of `message`. Raises Unencodable when a field breaks its type or bounds, and KeyError
        for a class that is not registered."""
        return dumps(self._pack(message))

    def decode(self, data: bytes | memoryview, limit: int) -> Message:
        """The message in `data`. Raises BadMessage, also if `data` is longer than `limit` bytes, and
        UnknownMessage for a type number of a later release."""
        return self._unpack(_loads(data, limit))

    def encode_apart(self, message: Message) -> tuple[bytes, bytes]:
        """Encodes a message in two parts, so that a large block is not copied by the CBOR encoder.

        If the last field has LONG bytes or more, it returns the message without that field, and the field
        unchanged. Otherwise it returns the whole message and empty bytes.
        """
        plain = self._pack(message)
        if type(plain[-1]) is bytes and len(plain[-1]) >= LONG:
            return dumps(plain[:-1]), plain[-1]
        return dumps(plain), b""

    def decode_apart(self, data: bytes, block: bytes, limit: int) -> Message:
        """Decodes the two parts from `encode_apart`. Raises BadMessage and UnknownMessage."""
        return self._unpack((*_loads(data, limit), block))

    def encode_all(self, messages: Iterable[Message]) -> bytes:
        """Several messages as one array, for a datagram. Costs one to three bytes beside the messages."""
        return dumps([self._pack(message) for message in messages])

    def decode_all(self, data: bytes | memoryview, limit: int) -> tuple[Message, ...]:
        """The messages of `encode_all`, leaving out unknown ones. Raises BadMessage as `decode` does."""
        messages: list[Message] = []
        for plain in _loads(data, limit):
            try:
                messages.append(self._unpack(plain))
            except UnknownMessage:
                continue
        return tuple(messages)

    def _pack(self, message: Message) -> list[Any]:
        cls = type(message)
        number = self._numbers[cls]
        try:
            return [number, *coder_of(cls).pack(message)]
        except Misfit as misfit:
            raise Unencodable(str(misfit)) from None

    def _unpack(self, plain: Any) -> Message:
        """Builds a message from the decoded array `[type number, field, ...]`. Raises BadMessage and
        UnknownMessage."""
        if type(plain) is not tuple or not plain or type(plain[0]) is not int:
            raise BadMessage("not an array that begins with a type number")
        cls = self._classes.get(plain[0])
        if cls is None:
            raise UnknownMessage(f"unknown type number {plain[0]}")
        try:
            message: Message = coder_of(cls).unpack(plain[1:])
        except Misfit as misfit:
            raise BadMessage(str(misfit)) from None
        return message


def bundle(encoded: Sequence[bytes]) -> bytes:
    """Joins at most 65,535 encoded messages into the array that `decode_all` reads."""
    return b"".join((array_head(len(encoded)), *encoded))


def encode_record(record: object) -> bytes:
    """Encodes any dataclass whose field types the codec supports. Raises Unencodable."""
    try:
        return dumps(coder_of(type(record)).pack(record))
    except Misfit as misfit:
        raise Unencodable(str(misfit)) from None


def decode_record(
    cls: type[Record], data: bytes | memoryview, limit: int = MAX_RECORD, *, strict: bool = False
) -> Record:
    """The record of class `cls` in `data`. Raises BadMessage, and with `strict` also for fields that `cls` does not have."""
    plain = _loads(data, limit)
    if strict and len(plain) > len(known_fields(cls)):
        raise BadMessage(f"{len(plain)} fields, of which this release knows {len(known_fields(cls))}")
    try:
        return cast("Record", coder_of(cls).unpack(plain))
    except Misfit as misfit:
        raise BadMessage(str(misfit)) from None


def digest_of(record: object) -> Digest:
    """BLAKE3 of the record's bytes."""
    return Digest(blake3.blake3(encode_record(record)).digest())


def job_id(manifest: Manifest) -> JobId:
    """A job's ID, which is the digest of its manifest."""
    return JobId(digest_of(manifest))


def _loads(data: bytes | memoryview, limit: int) -> tuple[Any, ...]:
    if len(data) > limit:
        raise BadMessage(f"{len(data)} bytes, where at most {limit} are taken")
    try:
        return loads(data)
    except Misfit as misfit:
        raise BadMessage(str(misfit)) from None
