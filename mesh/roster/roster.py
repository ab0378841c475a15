"""The roster state machine: replicates every signed statement to every node.

A node that learns a statement sends it to a few peers at once, and to a few more a moment later. That
reaches nearly all nodes within seconds. The rest catch up by anti-entropy: each node periodically compares
a digest with a random peer. The machine does no I/O. It emits `RosterChanged` before it forwards a
statement, so the node stores it first.

An admin's statement can become void, and valid again if the admin who revoked its author is revoked in
turn. Void statements are therefore kept too, or the result would depend on the order of arrival. Invites
and their withdrawals are deleted some time after they expire, by date alone. By then they have no effect,
even if a peer still sends them.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from enum import Enum
from hashlib import blake2b
from itertools import islice

from mesh.lazy.dataclasses import dataclass
from mesh.model.extensible import features_of
from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import NodeId
from mesh.roster.standing import RosterState, evaluate, name_of, signed_bytes
from mesh.wire.effects import Effect, MessageReceived, Notify, Send, SetTimer, TimerFired
from mesh.wire.roster import (
    MAX_STATEMENTS,
    MAX_STATEMENTS_PER_MESSAGE,
    Deed,
    RosterKnown,
    RosterNews,
    RosterWanted,
    Statement,
)

_RESERVED_STATEMENTS = 1024
"""How many of the `MAX_STATEMENTS` are reserved for grants, removals and revocations, however many
invites there are."""
_MAX_VOID = 256
"""How many void statements of one author are kept. The earliest are chosen, so that all nodes keep the
same ones."""
_KEEP_EXPIRED_MS = 7 * 24 * 3_600_000
"""How long an invite is remembered after it has expired, because clocks differ."""
_NEWEST_REMOVALS = 4
_PRIORITY_DEEDS = (Deed.GRANTED, Deed.REVOKED, Deed.REMOVED)
"""The kinds of statement that may use the reserved space."""


@dataclass(frozen=True, slots=True)
class RosterConfig:
    fanout: int = 5
    """How many peers get a new statement: at once, and again after `repeat_after` seconds."""
    repeat_after: float = 1.0
    compare_every: float = 30.0
    """Seconds between two comparisons with a random node."""


# --- events in ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Start:
    """Starts the periodic anti-entropy."""


@dataclass(frozen=True, slots=True)
class Today:
    """The current wall-clock time, by which long-expired invites are deleted."""

    unix_ms: int


@dataclass(frozen=True, slots=True)
class PublishStatement:
    """This node, as an admin, has signed a statement that is to be published."""

    statement: Statement
    rest: tuple[Statement, ...] = ()
    """Further parts of the same action. All are added and sent together, because the first alone would
    void the statements that the others keep valid."""


@dataclass(frozen=True, slots=True)
class PeerOnline:
    """`node` has come online, for the first time or again."""

    node: NodeId


# --- notifications out --------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class RosterChanged:
    """The roster has changed: store `statements`, and apply `standing` from now on."""

    standing: RosterState
    statements: tuple[Statement, ...]
    news: tuple[Statement, ...]
    """The new statements that are valid."""
    newly_removed: tuple[NodeId, ...]
    """The nodes that have just been removed."""
    has_reinstated: bool
    """Whether a node is a member again, because its removal has turned out to be void."""


class RosterTimer(Enum):
    COMPARE = "compare"
    REPEAT = "repeat"


class Roster:
    def __init__(
        self,
        config: RosterConfig,
        root: bytes,
        kept: Iterable[Statement],
        alive: Callable[[], tuple[NodeId, ...]],
        is_signed: Callable[[bytes, bytes, bytes], bool],
        rng: random.Random,
        features: Callable[[NodeId], int] = lambda _node: SUPPORTED,
    ) -> None:
        """`root` is the public root key, and `kept` has the statements that the last run stored.

        `alive` returns the reachable peers. `is_signed(key, data, signature)` verifies a signature.
        `features` returns the features that a node has announced.
        """
        self._features = features
        self._config = config
        self._root = root
        self._alive = alive
        self._is_signed = is_signed
        self._rng = rng
        self._now_ms = 0
        self._peers_met = 0
        self._repeat: dict[bytes, None] = {}
        """The names of the statements that are to be sent a second time."""
        self._known: dict[bytes, Statement] = {}
        self._readable_by_all: dict[bytes, Statement] = {}
        """The known statements that 0.1.0 can read."""
        self.standing = evaluate(root, {})
        self._replace_statements({name_of(statement): statement for statement in kept})

    def handle(self, event: object, now: float) -> list[Effect]:
        """Handles one event, and returns its effects (see `mesh/wire/effects.py`)."""
        match event:
            case Start():
                return [self._compare_later(now)]
            case Today(unix_ms=unix_ms):
                self._now_ms = unix_ms
                return self._update_and_notify(self._known)
            case PublishStatement(statement, rest):
                return self._learn([statement, *rest], None, now)
            case MessageReceived(sender=sender, message=RosterNews(statements=statements)):
                return self._learn(statements, sender, now)
            case MessageReceived(sender=sender, message=RosterKnown() as theirs):
                return self._answer_comparison(sender, theirs)
            case MessageReceived(sender=sender, message=RosterWanted(names=names)):
                return self._send(sender, names)
            case PeerOnline(node=node):
                return self._on_peer_met(node)
            case TimerFired(RosterTimer.REPEAT):
                repeated, self._repeat = self._repeat, {}
                return self._forward(repeated, None)
            case TimerFired(RosterTimer.COMPARE):
                others = self._alive()
                requests = [self._start_comparison(self._rng.choice(others))] if others else []
                return [*requests, self._compare_later(now)]
            case _:
                return []

    def restart_after_error(self, now: float) -> list[Effect]:
        """Recovers after `handle` has raised: evaluates the known statements again, and restarts
        anti-entropy."""
        self._replace_statements(self._known)
        return [self._compare_later(now)]

    @property
    def statements(self) -> tuple[Statement, ...]:
        """All valid statements."""
        return tuple(statement for name, statement in self._known.items() if name in self.standing.valid)

    def void_statements_of(self, author: bytes) -> tuple[bytes, ...]:
        """The names of the void statements that the issuing key `author` has signed."""
        counting = self.standing.valid
        return tuple(
            name
            for name, statement in self._known.items()
            if statement.author == author and name not in counting
        )

    def newest_removals(self) -> Iterator[RosterNews]:
        """Messages with the removals of the few nodes that this node most recently learned to be removed.

        They are sent before a mesh key. A peer that got the key first might pass it on to exactly those
        nodes.
        """
        removals = {
            name: statement.subject
            for name, statement in self._known.items()
            if statement.deed is Deed.REMOVED
        }
        newest = list(removals.values())[-_NEWEST_REMOVALS:]
        return _messages(self._readable_by_all, (name for name, node in removals.items() if node in newest))

    def check(self) -> None:
        """Raises AssertionError if an invariant is broken."""
        assert self._known.keys() >= self.standing.valid, "a valid statement is not stored"
        assert self.standing == evaluate(self._root, self._known), (
            "the roster's state differs from its statements"
        )
        assert len(self._known) <= MAX_STATEMENTS, "there are more statements than one message can name"

    def _on_peer_met(self, node: NodeId) -> list[Effect]:
        """Decides whether to compare rosters with a node that has just come online.

        A node compares with the first few peers that it meets. After that it does so at random, so that
        about `fanout` nodes of the mesh compare with each newcomer.
        """
        self._peers_met += 1
        fanout = self._config.fanout
        if self._peers_met > fanout and self._rng.random() * len(self._alive()) > fanout:
            return []
        return [self._start_comparison(node)]

    def _learn(self, statements: Iterable[Statement], sender: NodeId | None, now: float) -> list[Effect]:
        """Adds the statements that are new and correctly signed, and forwards those that were kept: now, and
        again shortly.

        `sender` is None for this node's own statements.
        """
        unknown = {
            name: statement for statement in statements if (name := name_of(statement)) not in self._known
        }
        genuine = {name: statement for name, statement in unknown.items() if self._is_genuine(statement)}
        known = self._known
        effects = self._update_and_notify(known | genuine) if genuine else []
        added = [name for name in genuine if name in self._known]
        if added:
            self._repeat |= dict.fromkeys(added)
            repeat_timer = SetTimer(RosterTimer.REPEAT, now + self._config.repeat_after)
            effects += [*self._forward(added, sender), repeat_timer]
        # A new admin's statement may arrive before its grant. A comparison with the sender fetches both.
        authors = {self._root, *self.standing.issuers, *self.standing.ended}
        if sender is not None and any(statement.author not in authors for statement in genuine.values()):
            effects.append(self._start_comparison(sender))
        return effects

    def _update_and_notify(self, statements: Mapping[bytes, Statement]) -> list[Effect]:
        """Replaces the roster with what is kept of `statements`, and emits `RosterChanged` if the set has
        changed."""
        old_known, old_standing = self._known, self.standing
        self._replace_statements(statements)
        if self._known.keys() == old_known.keys():
            return []
        newly_removed = self.standing.removed.keys() - old_standing.removed.keys()
        newly_valid = self.standing.valid - old_known.keys()
        changed = RosterChanged(
            self.standing,
            tuple(self._known.values()),
            tuple(statement for name, statement in self._known.items() if name in newly_valid),
            tuple(sorted(newly_removed)),
            has_reinstated=not old_standing.removed.keys() <= self.standing.removed.keys(),
        )
        return [Notify(changed)]

    def _replace_statements(self, statements: Mapping[bytes, Statement]) -> None:
        """Evaluates `statements`, and makes those that are worth keeping the new roster.

        It keeps the valid ones, and a limited number of void ones from each current or former admin.
        Long-expired invites are dropped. If the roster is nearly full, some new statements may not fit.
        """
        recent = {
            name: statement for name, statement in statements.items() if not self._is_long_expired(statement)
        }
        standing = evaluate(self._root, recent)
        kept = {name: statement for name, statement in recent.items() if name in standing.valid}
        void: dict[bytes, list[bytes]] = {}
        for name in sorted(recent.keys() - kept.keys(), key=lambda name: (recent[name].at_ms, name)):
            if recent[name].author in standing.issuers.keys() | standing.ended:
                void.setdefault(recent[name].author, []).append(name)
        kept |= {name: recent[name] for names in void.values() for name in names[:_MAX_VOID]}
        if len(kept) > MAX_STATEMENTS - _RESERVED_STATEMENTS:
            kept = self._trim_to_limit(kept)
            standing = evaluate(self._root, kept)
        self._known, self.standing = kept, standing
        self._readable_by_all = {
            name: statement
            for name, statement in kept.items()
            if name in self._readable_by_all or not features_of(statement)
        }

    def _is_long_expired(self, statement: Statement) -> bool:
        """Whether the statement creates or withdraws an invite that expired long ago."""
        return (
            statement.deed in (Deed.INVITED, Deed.WITHDRAWN)
            and 0 < statement.until_ms < self._now_ms - _KEEP_EXPIRED_MS
        )

    def _is_genuine(self, statement: Statement) -> bool:
        return self._is_signed(statement.author, signed_bytes(statement), statement.signature)

    def _trim_to_limit(self, kept: dict[bytes, Statement]) -> dict[bytes, Statement]:
        """Trims `kept` to the size limit. Statements that were known before always stay.

        New grants, revocations and removals come first and may use the reserved space. An admin who floods
        the roster with invites can therefore still be removed.
        """
        fitting = {name: statement for name, statement in kept.items() if name in self._known}
        new_names = [name for name in kept if name not in fitting]
        for is_priority, limit in ((True, MAX_STATEMENTS), (False, MAX_STATEMENTS - _RESERVED_STATEMENTS)):
            candidates = [name for name in new_names if (kept[name].deed in _PRIORITY_DEEDS) is is_priority]
            fitting |= {name: kept[name] for name in candidates[: max(0, limit - len(fitting))]}
        return fitting

    def _forward(self, names: Collection[bytes], sender: NodeId | None) -> list[Effect]:
        """Sends the named statements, if they are still kept, to `fanout` random peers other than `sender`."""
        others = [node for node in self._alive() if node != sender]
        chosen = self._rng.sample(others, min(self._config.fanout, len(others)))
        return [effect for node in chosen for effect in self._send(node, names)]

    def _readable(self, node: NodeId) -> Mapping[bytes, Statement]:
        """The statements that `node` may be sent. Digests cover only these, or two releases would never agree."""
        return self._known if self._features(node) & Feature.EXTENSIBLE_RECORDS else self._readable_by_all

    def _send(self, node: NodeId, names: Iterable[bytes]) -> list[Effect]:
        return [Send(node, message) for message in _messages(self._readable(node), names)]

    def _start_comparison(self, node: NodeId) -> Send:
        """Starts a comparison by sending `node` our digest."""
        return Send(node, RosterKnown(_digest(self._readable(node))))

    def _answer_comparison(self, sender: NodeId, theirs: RosterKnown) -> list[Effect]:
        """Answers a peer's digest. Nothing happens if it equals ours.

        A bare digest is answered with the names of all our statements. If the peer has sent its names, we
        send the statements that it lacks, and ask for those that we lack.
        """
        mine = self._readable(sender)
        if theirs.digest == _digest(mine):
            return []
        if theirs.names is None:
            return [Send(sender, RosterKnown(_digest(mine), tuple(mine)))]
        names = frozenset(theirs.names)
        effects = self._send(sender, mine.keys() - names)
        lacking = tuple(sorted(names - self._known.keys()))
        return [*effects, Send(sender, RosterWanted(lacking))] if lacking else effects

    def _compare_later(self, now: float) -> SetTimer:
        return SetTimer(RosterTimer.COMPARE, now + self._config.compare_every * self._rng.uniform(0.5, 1.5))


def _messages(statements: Mapping[bytes, Statement], names: Iterable[bytes]) -> Iterator[RosterNews]:
    """Packs the named statements into messages, grants first, because a statement counts only once its
    author's grant is known."""
    found = [statement for name in names if (statement := statements.get(name)) is not None]
    found.sort(key=lambda statement: statement.deed is not Deed.GRANTED)
    rest = iter(found)
    while batch := tuple(islice(rest, MAX_STATEMENTS_PER_MESSAGE)):
        yield RosterNews(batch)


def _digest(names: Iterable[bytes]) -> bytes:
    return blake2b(b"".join(sorted(names)), digest_size=16).digest()
