"""The key rotation machine: spreads a new mesh key before any node uses it, and then retires the old key.

A new key is signed by an issuer, and travels from node to node over TLS. A node that learns it accepts
datagrams under it at once. It sends with it after `use_after` seconds, when nearly all nodes have it.
After another `forget_after` seconds it forgets the previous key, which a removed member still has.

A node that is seen using an old key is sent the new one. A node that slept through the whole rotation gets
it with its next push-pull. If two keys are made at once with the same number, all nodes keep the same one.
This module does no encryption and no I/O.
"""

from __future__ import annotations

import hashlib
import random
from collections.abc import Callable
from enum import Enum

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.wire.effects import Effect, MessageReceived, Notify, Send, SetTimer, TimerFired
from mesh.wire.gossip import MeshKeyNews


@dataclass(frozen=True, slots=True)
class KeyringConfig:
    use_after: float = 30.0
    """Seconds from learning a key until sending with it."""
    forget_after: float = 60.0
    """Seconds for which the previous key is still accepted once the new one is in use."""
    fanout: int = 4
    """How many nodes a new key is forwarded to: at once, and again after `repeat_after` seconds."""
    repeat_after: float = 10.0
    remind_after: float = 10.0
    """Minimum seconds between two reminders of the newest key to the same node."""


# --- events in ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class RotateKey:
    """This node's issuer made a new key."""

    news: MeshKeyNews


@dataclass(frozen=True, slots=True)
class OlderKeys:
    """The previous run stored the keys with these numbers beside the newest. They are still to be retired."""

    numbers: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class OldKeySeen:
    """A datagram from `node` was encrypted with an old key."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class PushPullStarted:
    """`node` is doing a push-pull with this node."""

    node: NodeId


# --- notifications out --------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class KeyLearned:
    """Store this key, and accept datagrams that are encrypted with it."""

    news: MeshKeyNews


@dataclass(frozen=True, slots=True)
class KeyInUse:
    """Encrypt datagrams with this key from now on."""

    number: int


@dataclass(frozen=True, slots=True)
class KeyForgotten:
    """Stop accepting datagrams that are encrypted with this key."""

    number: int


class KeyStep(Enum):
    USE = "use"
    REPEAT = "repeat"
    FORGET = "forget"


@dataclass(frozen=True, slots=True)
class KeyTimer:
    step: KeyStep
    number: int


def precedence(news: MeshKeyNews) -> tuple[int, bytes]:
    """The sort key of mesh keys. The higher number wins, and the greater hash breaks a tie."""
    return news.number, hashlib.sha256(news.secret).digest()


class Keyring:
    def __init__(
        self,
        config: KeyringConfig,
        newest: MeshKeyNews,
        me: NodeId,
        alive: Callable[[], tuple[NodeId, ...]],
        is_genuine: Callable[[MeshKeyNews], bool],
        rng: random.Random,
    ) -> None:
        """`newest` is the key in use. `is_genuine` checks whether an issuer of this mesh signed a key."""
        self._config = config
        self._newest = newest
        self._in_use = newest.number
        self._me = me
        self._alive = alive
        self._is_genuine = is_genuine
        self._rng = rng
        self._reminded: dict[NodeId, float] = {}

    @property
    def newest(self) -> MeshKeyNews:
        return self._newest

    @property
    def in_use(self) -> int:
        """The number of the key that outgoing datagrams are encrypted with."""
        return self._in_use

    def handle(self, event: object, now: float) -> list[Effect]:
        """Handles one event of key rotation, and returns its effects (see `mesh/wire/effects.py`).

        A genuine newer key is adopted. A node that sends or uses an older key is sent the newest.
        """
        match event:
            case RotateKey(news=news):
                return self._learn(news, now)
            case MessageReceived(sender=sender, message=MeshKeyNews() as news):
                if precedence(news) < precedence(self._newest):
                    return self._remind(sender, now)
                return self._learn(news, now) if news != self._newest and self._is_genuine(news) else []
            case PushPullStarted(node=node):
                return [Send(node, self._newest)]
            case TimerFired(KeyTimer(step, number)):
                return self._on_timer(step, number, now)
            case OlderKeys(numbers=numbers):
                at = now + self._config.forget_after
                return [SetTimer(KeyTimer(KeyStep.FORGET, number), at) for number in numbers]
            case OldKeySeen(node=node):
                return self._remind(node, now)
            case _:
                return []

    def restart_after_error(self, now: float) -> list[Effect]:
        """Recovers after `handle` has raised, by scheduling the switch to the newest key again."""
        self._reminded.clear()
        return [SetTimer(KeyTimer(KeyStep.USE, self._newest.number), now + self._config.use_after)]

    def check(self) -> None:
        """Raises AssertionError if an invariant is broken."""
        assert self._in_use <= self._newest.number, "the key in use is newer than the newest known key"
        assert len(self._reminded) <= len(self._alive()) + 1, (
            "more reminders are stored than there are members"
        )

    def _learn(self, news: MeshKeyNews, now: float) -> list[Effect]:
        """Adopts `news` if it outranks the newest key, and forwards it to a few nodes.

        Timers are set to forward it once more and to start using it. If it supersedes a key that this node never got
        to use, a timer retires that key too. The key in use is retired by `_on_timer` instead, because each further
        key postpones the switch.
        """
        if precedence(news) <= precedence(self._newest):
            return []
        previous, self._newest = self._newest.number, news
        config = self._config
        effects: list[Effect] = [Notify(KeyLearned(news)), *self._forward()]
        timers = [
            (KeyStep.USE, news.number, config.use_after),
            (KeyStep.REPEAT, news.number, config.repeat_after),
        ]
        if previous not in (news.number, self._in_use):
            timers.append((KeyStep.FORGET, previous, config.use_after + config.forget_after))
        return effects + [SetTimer(KeyTimer(step, number), now + wait) for step, number, wait in timers]

    def _on_timer(self, step: KeyStep, number: int, now: float) -> list[Effect]:
        """Carries out a scheduled step for the key `number`.

        The key in use is never forgotten. A key that has been superseded is neither forwarded nor put to
        use.
        """
        if step is KeyStep.FORGET:
            return [Notify(KeyForgotten(number))] if number != self._in_use else []
        if number != self._newest.number:
            return []
        if step is KeyStep.REPEAT:
            return self._forward()
        if self._in_use == number:
            return []
        retired, self._in_use = self._in_use, number
        forget = SetTimer(KeyTimer(KeyStep.FORGET, retired), now + self._config.forget_after)
        return [Notify(KeyInUse(number)), forget]

    def _forward(self) -> list[Effect]:
        """Sends the newest key to `fanout` random live members."""
        others = [node for node in self._alive() if node != self._me]
        chosen = self._rng.sample(others, min(self._config.fanout, len(others)))
        return [Send(node, self._newest) for node in chosen]

    def _remind(self, node: NodeId, now: float) -> list[Effect]:
        """Sends the newest key to a node that has an older one, at most once in `remind_after` seconds."""
        since = now - self._config.remind_after
        if self._reminded.get(node, since) > since:
            return []
        present = set(self._alive())
        self._reminded = {peer: at for peer, at in self._reminded.items() if at > since and peer in present}
        self._reminded[node] = now
        return [Send(node, self._newest)]
