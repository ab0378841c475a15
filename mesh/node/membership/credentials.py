"""Holds the node's current identity and mesh keys, and seals and unseals datagrams with them.

A peer that missed a key rotation is answered with its old key. Otherwise it could not read the message
that its key is out of date.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace
from functools import partial

import trio
from cryptography import x509

from mesh.gossip.keyring import KeyForgotten, KeyInUse, KeyLearned
from mesh.identity.identity import MAX_GOSSIP_KEYS, Identity, MeshKey
from mesh.node.writes import BackgroundWrites
from mesh.roster.standing import RosterState
from mesh.wire.effects import Address
from mesh.wire.gossip import MeshKeyNews
from mesh.wire.seal import BadSeal, KeyId, Sealer

_MAX_BEHIND = 1024


def news_of(key: MeshKey) -> MeshKeyNews:
    return MeshKeyNews(key.number, key.secret, key.signature)


def key_in(news: MeshKeyNews) -> MeshKey:
    return MeshKey(news.number, news.secret, news.signature)


class Credentials:
    def __init__(self, identity: Identity, writes: BackgroundWrites) -> None:
        self._writes = writes
        self.identity = identity
        """The current identity. It is replaced and saved whenever a key or certificate changes."""
        self._sealer = Sealer(identity.gossip_keys)
        self._behind: OrderedDict[Address, KeyId] = OrderedDict()

    async def renew(self, certificate: x509.Certificate, issuer: x509.Certificate) -> None:
        """Save and use a renewed certificate. If saving fails, raises OSError and changes nothing."""
        await trio.to_thread.run_sync(self.identity.with_certificate, certificate, issuer)
        self.identity = replace(self.identity, certificate=certificate, issuer=issuer)

    def appoint(self, own_issuer: x509.Certificate | None) -> None:
        """Use and save this node's issuer certificate, or remove it if None."""
        self.identity = identity = replace(self.identity, own_issuer=own_issuer)
        self._writes.submit(
            f"This node's role in {identity.folder}", partial(identity.with_issuer, own_issuer)
        )

    def trust_pools(self, standing: RosterState) -> bool:
        """Return whether the pools have changed. Ended pools pass TLS too, so that their workers can learn of the end."""
        before, pools = self.identity.trusted_pools, tuple(one.certificate for one in standing.pools.values())
        self.identity = replace(self.identity, trusted_pools=pools)
        return pools != before

    def seal(self, to: Address, plain: bytes) -> bytes:
        return self._sealer.seal(plain, self._behind.get(to))

    def unseal(self, source: Address, sealed: bytes) -> bytes | None:
        """Return the plaintext, or None if the datagram is a replay or was not sealed by a member."""
        try:
            plain = self._sealer.unseal(sealed)
        except BadSeal:
            return None
        key = self._sealer.key_of(sealed)
        if key in self._older():
            self._behind[source] = key
            if len(self._behind) > _MAX_BEHIND:
                self._behind.popitem(last=False)
        else:
            self._behind.pop(source, None)
        return plain

    def is_behind(self, source: Address) -> bool:
        """Return whether the last datagram from `source` used an old key."""
        return source in self._behind

    def notice(self, news: object) -> None:
        """Apply a decision of the keyring state machine."""
        match news:
            case KeyLearned(news=learned):
                self._sealer.add(key_in(learned))
                others = [key for key in self.identity.gossip_keys if key.number != learned.number]
                self._keep((key_in(learned), *others))
            case KeyInUse(number=number):
                self._sealer.use(KeyId(number % 256))
            case KeyForgotten(number=number):
                self._sealer.drop(KeyId(number % 256))
                self._keep(tuple(key for key in self.identity.gossip_keys if key.number != number))

    def _keep(self, keys: tuple[MeshKey, ...]) -> None:
        # Always keep the key in use, however many new keys arrive at once.
        current = self._sealer.current
        others = [key for key in keys if key.number % 256 != current]
        for old in others[MAX_GOSSIP_KEYS - 1 :]:
            self._sealer.drop(KeyId(old.number % 256))
        kept = tuple(key for key in keys if key not in others[MAX_GOSSIP_KEYS - 1 :])
        self.identity = identity = replace(self.identity, gossip_keys=kept)
        # If this fails, peers send the keys again over TLS after a restart.
        self._writes.submit(f"The mesh keys in {identity.folder}", partial(identity.with_gossip_keys, kept))

    def _older(self) -> set[KeyId]:
        """Return the keys that are older than the key in use."""
        current = self._sealer.current
        numbers = [key.number for key in self.identity.gossip_keys]
        used = next(number for number in numbers if number % 256 == current)
        return {KeyId(number % 256) for number in numbers if number < used}
