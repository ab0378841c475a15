"""What follows from what admins have signed: who is out, who may sign, who is invited."""

from __future__ import annotations

import random
from itertools import permutations, product

import pytest

from mesh.model.ids import NodeId
from mesh.roster.roster import PublishStatement, Roster, RosterConfig
from mesh.roster.standing import evaluate, name_of
from mesh.wire.roster import Deed, Statement
from tests.support.signed_statements import ADA, BOB, CARL, ROOT, believed, node, public, signed


def by_name(*statements: Statement) -> dict[bytes, Statement]:
    return {name_of(one): one for one in statements}


def out(*statements: Statement) -> set[NodeId]:
    return set(evaluate(ROOT, by_name(*statements)).removed)


def test_an_admin_removes_a_member_and_nothing_brings_it_back() -> None:
    removed = signed("ada's issuer", Deed.REMOVED, node("eve"))
    again = signed("bob's issuer", Deed.ADMITTED, node("eve"), at_ms=99)
    assert out(ADA, BOB, removed, again) == {node("eve")}


def test_who_was_never_granted_anything_removes_nobody() -> None:
    assert out(ADA, signed("eve", Deed.REMOVED, node("ada"))) == set()
    assert out(ADA, signed("eve", Deed.REMOVED, node("dan"))) == set()


def test_only_the_root_key_grants() -> None:
    by_an_admin = signed("ada's issuer", Deed.GRANTED, node("eve"), key=public("eve's issuer"))
    standing = evaluate(ROOT, by_name(ADA, by_an_admin))
    assert standing.issuers == {public("ada's issuer"): node("ada")}


def test_a_stolen_issuing_key_does_nothing_more_and_what_its_owner_did_stays() -> None:
    before = signed("ada's issuer", Deed.REMOVED, node("eve"))
    stolen = signed("ada's issuer", Deed.REMOVED, node("carl"), at_ms=0)
    end = signed("bob's issuer", Deed.REMOVED, node("ada"), standing=(name_of(before),))
    assert out(ADA, BOB, before, stolen, end) == {node("eve"), node("ada")}


def admins(*statements: Statement) -> set[str]:
    """Who is one, of the three that were made admins."""
    standing = evaluate(ROOT, by_name(ADA, BOB, CARL, *statements))
    return {who for who in ("ada", "bob", "carl") if node(who) in standing.issuers.values()}


def test_an_ended_admin_takes_nobody_with_it_unless_only_a_junior_ended_it() -> None:
    by_bob = signed("bob's issuer", Deed.REVOKED, public("ada's issuer"))
    revenge = [
        signed("ada's issuer", Deed.REMOVED, node("bob")),
        signed("ada's issuer", Deed.REVOKED, public("carl's issuer"), at_ms=0),
    ]
    assert admins(*revenge) == {"ada"}
    assert admins(by_bob, *revenge) == {"ada"}, "it was an admin before him"
    # but nobody where somebody else ends it as well
    by_carl = signed("carl's issuer", Deed.REMOVED, node("ada"))
    assert admins(by_bob, by_carl, *revenge) == {"bob", "carl"}
    # or where the root key did
    by_root = signed("root", Deed.REVOKED, public("ada's issuer"))
    assert admins(by_root, *revenge) == {"bob", "carl"}


def test_what_an_admin_had_ended_before_stays_ended() -> None:
    ended = signed("ada's issuer", Deed.REMOVED, node("carl"))
    end = signed("root", Deed.REVOKED, public("ada's issuer"), standing=(name_of(ended),))
    assert admins(ended, end) == {"bob"}


@pytest.mark.parametrize(
    ("ended", "left"),
    [
        pytest.param("ada-bob bob-ada", {"ada", "carl"}, id="two"),
        pytest.param("bob-carl carl-bob", {"ada", "bob"}, id="two younger ones"),
        pytest.param("ada-bob bob-carl carl-ada", {"ada", "carl"}, id="a circle"),
        pytest.param("bob-ada ada-bob ada-carl", {"ada"}, id="an answer in vain brings nobody back"),
        pytest.param("bob-ada ada-bob carl-ada ada-carl", {"bob", "carl"}, id="two against one"),
        pytest.param("ada-ada ada-bob", {"bob", "carl"}, id="who resigns ends nobody any more"),
    ],
)
def test_of_admins_who_end_each_other_the_one_stays_whom_the_root_key_made_first(
    ended: str, left: set[str]
) -> None:
    """Whatever dates they write, whether they revoke or remove, and in whatever order others hear of it."""
    pairs = [pair.split("-") for pair in ended.split()]
    for deeds in product((Deed.REVOKED, Deed.REMOVED), repeat=len(pairs)):
        said = [
            signed(
                f"{who}'s issuer",
                deed,
                public(f"{whom}'s issuer") if deed is Deed.REVOKED else node(whom),
                at_ms,
            )
            for at_ms, (deed, (who, whom)) in enumerate(zip(deeds, pairs, strict=True))
        ]
        for order in permutations(said):
            roster = Roster(RosterConfig(), ROOT, (ADA, BOB, CARL), tuple, believed, random.Random(0))
            for one in order:
                roster.handle(PublishStatement(one), 0.0)
            issuers = roster.standing.issuers.values()
            assert {who for who in ("ada", "bob", "carl") if node(who) in issuers} == left, order


def test_an_admin_whose_right_is_revoked_stays_a_member() -> None:
    standing = evaluate(ROOT, by_name(ADA, BOB, signed("bob's issuer", Deed.REVOKED, public("ada's issuer"))))
    assert not standing.removed
    assert set(standing.issuers.values()) == {node("bob")}


def test_the_root_key_gives_a_revoked_admin_its_right_back_and_a_removed_one_not() -> None:
    revoked = signed("ada's issuer", Deed.REVOKED, public("bob's issuer"))
    again = signed(
        "root", Deed.GRANTED, node("bob"), 1, key=public("bob's issuer"), standing=(name_of(revoked),)
    )
    assert node("bob") in evaluate(ROOT, by_name(ADA, BOB, revoked, again)).issuers.values()

    removed = signed("ada's issuer", Deed.REMOVED, node("bob"))
    again = signed(
        "root", Deed.GRANTED, node("bob"), 1, key=public("bob's issuer"), standing=(name_of(removed),)
    )
    standing = evaluate(ROOT, by_name(ADA, BOB, removed, again))
    assert set(standing.issuers.values()) == {node("ada")}
    assert standing.ended == {public("bob's issuer")}


def test_an_invite_that_was_withdrawn_lets_nobody_in() -> None:
    invite = signed("ada's issuer", Deed.INVITED, public("code"), uses=3)
    other = signed("ada's issuer", Deed.INVITED, public("other code"), uses=3)
    withdrawn = signed("bob's issuer", Deed.WITHDRAWN, public("code"))
    used = signed("bob's issuer", Deed.ADMITTED, node("dan"), invite=public("other code"))
    standing = evaluate(ROOT, by_name(ADA, BOB, invite, other, withdrawn, used))
    assert list(standing.invites) == [public("other code")]
    assert standing.uses(public("other code")) == 1


def test_what_stands_of_an_ended_admin_may_be_named_in_several_statements() -> None:
    before = [signed("ada's issuer", Deed.REMOVED, node(who)) for who in ("carl", "eve")]
    ends = [signed("root", Deed.REMOVED, node("ada"), standing=(name_of(one),)) for one in before]
    assert out(ADA, BOB, CARL, *before, *ends) == {node("ada"), node("carl"), node("eve")}
