"""The roster machine: how soon everybody knows what admins did, and that all come to the same whatever the order."""

from __future__ import annotations

import heapq
import random
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from itertools import count, permutations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.ids import NodeId
from mesh.roster.inviting import open_invites
from mesh.roster.roster import PeerOnline, PublishStatement, Roster, RosterChanged, RosterConfig, Start, Today
from mesh.roster.standing import name_of
from mesh.wire.effects import Effect, MessageReceived, Notify, Send, SetTimer, TimerFired
from mesh.wire.roster import Deed, RosterNews, Statement
from tests.support.signed_statements import ADA, BOB, CARL, ROOT, believed, node, public, signed
from tests.support.soak import few


@dataclass
class Mesh:
    """Nodes with a roster each, in virtual time: a message takes 20 ms and is lost where an end is away."""

    size: int
    seed: int = 0
    now: float = 0.0
    away: set[NodeId] = field(default_factory=set)
    rosters: dict[NodeId, Roster] = field(default_factory=dict)
    knew: dict[NodeId, float] = field(default_factory=dict)
    """When each first knew that somebody is out."""

    def __post_init__(self) -> None:
        rng = random.Random(self.seed)
        everyone = tuple(
            NodeId(bytes([index >> 8, index & 255]).ljust(32, b"n")) for index in range(self.size)
        )
        self._queue: list[tuple[float, int, NodeId, object]] = []
        self._order = count()
        for each in everyone:
            others = tuple(other for other in everyone if other != each)
            self.rosters[each] = Roster(
                RosterConfig(),
                ROOT,
                (ADA, BOB),
                lambda others=others: others,
                believed,
                random.Random(rng.random()),
            )
            self.tell(each, Start())

    def tell(self, to: NodeId, event: object) -> None:
        self._carry_out(to, self.rosters[to].handle(event, self.now))

    def run(self, seconds: float) -> None:
        until = self.now + seconds
        while self._queue and self._queue[0][0] <= until:
            self.now, _, to, event = heapq.heappop(self._queue)
            if to not in self.away:
                self.tell(to, event)
        self.now = until

    def _carry_out(self, of: NodeId, effects: Sequence[Effect]) -> None:
        for effect in effects:
            match effect:
                case Send(to=to, message=message) if of not in self.away:
                    self._later(self.now + 0.02, to, MessageReceived(of, message))
                case SetTimer(token=token, at=at):
                    self._later(at, of, TimerFired(token))
                case Notify(event=RosterChanged(standing=standing)) if standing.removed:
                    self.knew.setdefault(of, self.now)

    def _later(self, at: float, to: NodeId, event: object) -> None:
        heapq.heappush(self._queue, (at, next(self._order), to, event))


EVE_OUT = signed("ada's issuer", Deed.REMOVED, node("eve"))


@pytest.mark.parametrize("seed", few(range(3)))
def test_a_thousand_nodes_know_of_a_removal_within_three_seconds(seed: int) -> None:
    mesh = Mesh(1000, seed)
    mesh.run(40)
    mesh.tell(next(iter(mesh.rosters)), PublishStatement(EVE_OUT))
    began = mesh.now
    mesh.run(3)
    assert sum(at - began <= 3 for at in mesh.knew.values()) >= 990


def test_who_was_away_for_a_week_hears_of_it_when_it_meets_somebody() -> None:
    mesh = Mesh(5)
    first, *_, last = mesh.rosters
    mesh.away = {last}
    mesh.tell(first, PublishStatement(EVE_OUT))
    mesh.run(7 * 24 * 3600)
    assert last not in mesh.knew
    mesh.away = set()
    mesh.tell(last, PeerOnline(first))
    mesh.run(1)
    assert last in mesh.knew


def test_what_a_new_admin_signs_counts_even_where_word_of_the_grant_comes_later() -> None:
    mesh = Mesh(2)
    first, second = mesh.rosters
    carl = signed("root", Deed.GRANTED, node("carl"), key=public("carl's issuer"))
    mesh.away = {second}
    mesh.tell(first, PublishStatement(carl))
    mesh.run(2)
    mesh.away = set()
    mesh.tell(first, PublishStatement(signed("carl's issuer", Deed.REMOVED, node("eve"))))
    mesh.run(1)
    assert second in mesh.knew


def test_what_an_admin_is_only_said_to_have_signed_is_nothing() -> None:
    mesh = Mesh(1)
    (only,) = mesh.rosters
    forged = replace(EVE_OUT, subject=node("dan"))
    mesh.tell(only, MessageReceived(node("eve"), RosterNews((forged, EVE_OUT))))
    assert mesh.rosters[only].standing.removed.keys() == {node("eve")}


def test_a_full_roster_still_takes_in_who_is_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("mesh.roster.roster.MAX_STATEMENTS", 10)
    monkeypatch.setattr("mesh.roster.roster._RESERVED_STATEMENTS", 4)
    mesh = Mesh(1)
    (only,) = mesh.rosters
    for number in range(20):
        mesh.tell(only, PublishStatement(signed("ada's issuer", Deed.INVITED, bytes([number]) * 32)))
    assert len(mesh.rosters[only].standing.invites) == 4
    mesh.tell(only, PublishStatement(EVE_OUT))
    assert mesh.rosters[only].standing.removed.keys() == {node("eve")}


INVITE = signed("bob's issuer", Deed.INVITED, public("code"), uses=1)
FALSE = signed("ada's issuer", Deed.REMOVED, node("bob"))
REVOKED = signed("root", Deed.REVOKED, public("ada's issuer"))
JUNK = signed("ada's issuer", Deed.REMOVED, node("dan"), at_ms=7)
AGAIN = signed(
    "root",
    Deed.GRANTED,
    node("ada"),
    9,
    key=public("ada's issuer"),
    standing=(name_of(REVOKED), name_of(JUNK)),
)


@pytest.mark.parametrize(
    ("said", "removed", "invites"),
    [
        pytest.param((INVITE, FALSE), {"bob"}, 0, id="a thief removes an admin"),
        pytest.param((INVITE, FALSE, REVOKED), set(), 1, id="who is in again when the thief is ended"),
        pytest.param(
            (INVITE, FALSE, signed("bob's issuer", Deed.REMOVED, node("ada"))),
            {"bob"},
            0,
            id="but not when he alone ends her, who was there first",
        ),
        pytest.param(
            (
                INVITE,
                FALSE,
                signed("bob's issuer", Deed.REMOVED, node("ada")),
                signed("carl's issuer", Deed.REMOVED, node("ada")),
                signed("ada's issuer", Deed.REMOVED, node("carl")),
            ),
            {"ada"},
            1,
            id="unless a third one sees it too",
        ),
        pytest.param((REVOKED, JUNK, AGAIN, EVE_OUT), {"eve"}, 0, id="an admin is made one again"),
        pytest.param(
            (INVITE, signed("carl's issuer", Deed.WITHDRAWN, public("code")), FALSE, REVOKED),
            set(),
            0,
            id="an invite is taken back",
        ),
    ],
)
def test_in_every_order_the_same_comes_of_it(
    said: tuple[Statement, ...], removed: set[str], invites: int
) -> None:
    """Told one by one to a node that forgets what it does not keep."""
    for order in permutations(said):
        roster = Roster(RosterConfig(), ROOT, (ADA, BOB, CARL), tuple, believed, random.Random(0))
        for one in order:
            roster.handle(PublishStatement(one), 0.0)
            roster.check()
        assert roster.standing.removed.keys() == set(map(node, removed)), order
        assert len(roster.standing.invites) == invites, order


def test_a_thief_who_fills_the_roster_cannot_keep_out_that_it_is_removed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("mesh.roster.roster.MAX_STATEMENTS", 30)
    monkeypatch.setattr("mesh.roster.roster._RESERVED_STATEMENTS", 20)
    monkeypatch.setattr("mesh.roster.roster._MAX_VOID", 5)
    mesh = Mesh(1)
    (only,) = mesh.rosters
    for number in range(40):
        mesh.tell(only, PublishStatement(signed("ada's issuer", Deed.REMOVED, bytes([number]) * 32)))
    assert len(mesh.rosters[only].statements) == 30
    mesh.tell(only, PublishStatement(signed("bob's issuer", Deed.REMOVED, node("ada"))))
    assert mesh.rosters[only].standing.removed.keys() == {node("ada")}


DAY = 24 * 3_600_000


def test_invites_are_forgotten_when_nobody_could_use_them_whoever_still_tells_of_them() -> None:
    invite = signed("ada's issuer", Deed.INVITED, public("code"), uses=1, until_ms=DAY)
    withdrawn = signed("bob's issuer", Deed.WITHDRAWN, public("code"), until_ms=DAY)
    for order in permutations((invite, withdrawn, Today(9 * DAY))):
        roster = Roster(RosterConfig(), ROOT, (ADA, BOB), tuple, believed, random.Random(0))
        for event in order:
            roster.handle(event if isinstance(event, Today) else PublishStatement(event), 0.0)
            assert not open_invites(roster.standing, 9 * DAY)
        assert set(roster.statements) == {ADA, BOB}
    # a node whose clock is a day ahead keeps what may still be used
    roster = Roster(RosterConfig(), ROOT, (ADA, BOB, invite), tuple, believed, random.Random(0))
    roster.handle(Today(2 * DAY), 0.0)
    assert invite in roster.statements


_PEOPLE = ("ada", "bob", "eve")
_STATEMENTS = (
    ADA,
    BOB,
    *(signed(f"{who}'s issuer", Deed.REMOVED, node(whom)) for who in ("ada", "bob") for whom in _PEOPLE),
    signed("bob's issuer", Deed.REMOVED, node("ada"), at_ms=1, standing=(name_of(EVE_OUT),)),
    signed("ada's issuer", Deed.REVOKED, public("bob's issuer")),
    signed("ada's issuer", Deed.INVITED, public("code"), uses=1),
    signed("bob's issuer", Deed.WITHDRAWN, public("code")),
    signed("root", Deed.REMOVED, node("bob")),
    signed("ada's issuer", Deed.REVOKED, public("ada's issuer")),
    REVOKED,
    JUNK,
    AGAIN,
)


@given(st.lists(st.sampled_from(_STATEMENTS), min_size=1, max_size=20), st.randoms(use_true_random=False))
def test_whatever_the_order_all_nodes_end_with_the_same_standing(
    said: list[Statement], chance: random.Random
) -> None:
    mesh = Mesh(3, seed=chance.randrange(1000))
    for one in said:
        mesh.tell(chance.choice(list(mesh.rosters)), PublishStatement(one))
        mesh.run(chance.random())
    mesh.run(600)
    for roster in mesh.rosters.values():
        roster.check()
    standings = [roster.standing for roster in mesh.rosters.values()]
    assert standings[0] == standings[1] == standings[2]
