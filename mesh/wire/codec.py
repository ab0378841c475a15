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
"""A value of so many bytes or more has a head of one form: its length in four bytes."""
BUNDLE_HEAD = 3
"""Bytes that `bundle` adds, at most."""

Record = TypeVar("Record")


class CodecError(Exception):
    """Bytes and values that do not go together."""


class BadMessage(CodecError):
    """What was received is not a message, or not a record: its writer's fault."""


class UnknownMessage(BadMessage):
    """A well-formed array under a type number this version does not know: a newer node speaks."""


class Unencodable(CodecError):
    """What was to be sent does not fit its own declaration: our fault."""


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
        """The message in `data`. Raises BadMessage, also when `data` is longer than `limit` bytes, and
        UnknownMessage for a type number from the future."""
        return self._unpack(_loads(data, limit))

    def encode_apart(self, message: Message) -> tuple[bytes, bytes]:
        """The message without its last field, and that field as it is, where it is a block of LONG bytes or more: so CBOR
        copies none. Else the whole message, and nothing."""
        plain = self._pack(message)
        if type(plain[-1]) is bytes and len(plain[-1]) >= LONG:
            return dumps(plain[:-1]), plain[-1]
        return dumps(plain), b""

    def decode_apart(self, data: bytes, block: bytes, limit: int) -> Message:
        """The message that `encode_apart` took apart. Raises BadMessage and UnknownMessage."""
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
    """What `decode_all` reads, from at most 65,535 messages that are encoded already."""
    return b"".join((array_head(len(encoded)), *encoded))


def encode_record(record: object) -> bytes:
    """The bytes of any dataclass whose fields can travel. Raises Unencodable."""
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
    """The name of the job that `manifest` describes."""
    return JobId(digest_of(manifest))


def _loads(data: bytes | memoryview, limit: int) -> tuple[Any, ...]:
    if len(data) > limit:
        raise BadMessage(f"{len(data)} bytes, where at most {limit} are taken")
    try:
        return loads(data)
    except Misfit as misfit:
        raise BadMessage(str(misfit)) from None
