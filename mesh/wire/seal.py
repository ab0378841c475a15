"""Encrypts and authenticates (*seals*) datagrams with the mesh key, rejects replays, and supports key
rotation.

A sealed datagram is `key id (1) | epoch (6) | sequence (6) | ciphertext | tag (16)`, which adds 29 bytes.
The cipher is ChaCha20-Poly1305 (RFC 8439), with `epoch | sequence` as its nonce and the key id as
associated data.

An epoch identifies one run of one sender. It is 48 random bits, and its sequence numbers only grow. No
nonce is used twice with a key unless two runs in one mesh draw the same epoch. For 10,000 runs with one
key, that chance is 1 in 5 million.

For each epoch, a receiver remembers the highest sequence number and a window of 1024 before it, which
allows for reordering (RFC 6479). Only a holder of the key can make a receiver track a new epoch. The
number of epochs is bounded, and the least recently heard one is dropped. A replay from a dropped epoch
passes here, and is stopped by the state machines' checks of boots, incarnations and probe numbers.

To rotate without downtime, `add` the new key on every node, then `use` it on every node, and then `drop`
the old one.
"""

from __future__ import annotations

import secrets
from collections import OrderedDict
from collections.abc import Sequence
from typing import NewType, Protocol

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from mesh.lazy.dataclasses import dataclass

KeyId = NewType("KeyId", int)
"""The number of a mesh key, from 0 to 255: the count of rotations, modulo 256."""

OVERHEAD = 29
KEY_SIZE = 32
EPOCH_SIZE = 6
WINDOW = 1024
"""How far behind the highest sequence number a datagram may still be accepted, once."""

_HEAD = 13
_MAX_SEQUENCE = 2**48 - 1


class BadSeal(Exception):
    """The datagram uses a key that we lack, was altered, or does not come from a node at all."""


class Replayed(BadSeal):
    """The datagram has been received before, or is too old to tell."""


@dataclass(slots=True)
class _Window:
    """The replay window of one epoch. Bit n of `seen` is set if the sequence number `highest - n` has been
    seen."""

    highest: int
    seen: int = 1

    def admit(self, sequence: int) -> bool:
        """Marks `sequence` as seen. Returns False if it was seen before, or is too old for the window."""
        if sequence > self.highest:
            shift = sequence - self.highest
            self.seen = ((self.seen << shift) | 1) & ((1 << WINDOW) - 1) if shift < WINDOW else 1
            self.highest = sequence
            return True
        bit = self.highest - sequence
        if bit >= WINDOW or self.seen >> bit & 1:
            return False
        self.seen |= 1 << bit
        return True


class MeshKey(Protocol):
    """A key and its number, as identity keeps them."""

    @property
    def number(self) -> int: ...

    @property
    def secret(self) -> bytes: ...


class Sealer:
    """Seals and unseals the datagrams of one run of a node."""

    def __init__(
        self, keys: Sequence[MeshKey], epoch: bytes | None = None, remembered_epochs: int = 16_384
    ) -> None:
        """Seals with the first of `keys`, and accepts all of them. `epoch` is random by default, and must
        never be used for two runs."""
        if not keys:
            raise ValueError("a mesh has at least one key")
        if epoch is not None and len(epoch) != EPOCH_SIZE:
            raise ValueError(f"an epoch has {EPOCH_SIZE} bytes")
        self._ciphers: dict[KeyId, ChaCha20Poly1305] = {}
        self._epoch = secrets.token_bytes(EPOCH_SIZE) if epoch is None else epoch
        self._sequence = 0
        self._windows: OrderedDict[bytes, _Window] = OrderedDict()
        self._remembered = remembered_epochs
        for key in keys:
            self.add(key)
        self._current = KeyId(keys[0].number % 256)

    @property
    def current(self) -> KeyId:
        return self._current

    @property
    def keys(self) -> tuple[KeyId, ...]:
        """The keys that are accepted, in the order in which they were added."""
        return tuple(self._ciphers)

    @property
    def epochs(self) -> int:
        """How many epochs are remembered."""
        return len(self._windows)

    def add(self, key: MeshKey) -> None:
        """Accepts datagrams that are sealed with this key from now on."""
        if len(key.secret) != KEY_SIZE:
            raise ValueError(f"a mesh key has {KEY_SIZE} bytes")
        self._ciphers[KeyId(key.number % 256)] = ChaCha20Poly1305(key.secret)

    def use(self, key_id: KeyId) -> None:
        """Seals with this key from now on. Raises KeyError if it was not added."""
        if key_id not in self._ciphers:
            raise KeyError(key_id)
        self._current = key_id

    def drop(self, key_id: KeyId) -> None:
        """Stops accepting this key. Raises ValueError for the key in use."""
        if key_id == self._current:
            raise ValueError("the key in use cannot be dropped")
        self._ciphers.pop(key_id, None)

    def seal(self, plain: bytes, under: KeyId | None = None) -> bytes:
        """Encrypts `plain` with the key `under` if we have it, or else with the key in use. This adds
        OVERHEAD bytes."""
        if self._sequence == _MAX_SEQUENCE:
            raise OverflowError("an epoch is used up")
        self._sequence += 1
        nonce = self._epoch + self._sequence.to_bytes(6, "big")
        chosen = under if under in self._ciphers else self._current
        key_id = chosen.to_bytes(1, "big")
        return key_id + nonce + self._ciphers[chosen].encrypt(nonce, plain, key_id)

    def unseal(self, sealed: bytes) -> bytes:
        """Verifies and decrypts a datagram. Raises BadSeal, or Replayed if it has been seen before."""
        if len(sealed) < OVERHEAD:
            raise BadSeal("too short")
        cipher = self._ciphers.get(KeyId(sealed[0]))
        if cipher is None:
            raise BadSeal("sealed under a key we do not have")
        nonce = sealed[1:_HEAD]
        try:
            plain = cipher.decrypt(nonce, sealed[_HEAD:], sealed[:1])
        except InvalidTag:
            raise BadSeal("not sealed by a member, or changed on the way") from None
        if not self._admit(nonce[:EPOCH_SIZE], int.from_bytes(nonce[EPOCH_SIZE:], "big")):
            raise Replayed("opened before")
        return plain

    @staticmethod
    def key_of(sealed: bytes) -> KeyId:
        """The key that a datagram was sealed with. Call it only after `unseal` has succeeded."""
        return KeyId(sealed[0])

    def _admit(self, epoch: bytes, sequence: int) -> bool:
        """Checks a sequence number against its epoch's replay window. A new epoch may evict the least
        recently used one."""
        window = self._windows.get(epoch)
        if window is None:
            self._windows[epoch] = _Window(sequence)
            if len(self._windows) > self._remembered:
                self._windows.popitem(last=False)
            return True
        self._windows.move_to_end(epoch)
        return window.admit(sequence)
