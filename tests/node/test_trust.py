"""What certificates and warrants are worth, whatever became of who signed them."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

import pytest

from mesh.identity.certificates import der, parse_der, utc_now
from mesh.identity.folder import found_mesh
from mesh.identity.identity import Identity
from mesh.identity.roles import Role
from mesh.model.ids import NodeId
from mesh.node.membership.statements import admission, grant, removal, revocation
from tests.support.members import member
from tools.harness.office import Office


@dataclass
class Studio:
    office: Office
    """Of ada, who founded it."""
    bob: Identity
    """An admin too, once."""
    guest: Identity
    """Whom bob let in."""

    def end_bob(self, *, removed: bool) -> None:
        ada, roster = self.office.identity, self.office.roster
        if removed:
            said = removal(ada, self.bob.node_id, "bob", roster.statements)
        else:
            said = revocation(ada, self.bob.public_key, "bob", roster.statements)
        self.office.say(*said)

    def knows(self, one: Identity) -> bool:
        """By its certificate, and by its warrant."""
        trust = self.office.trust
        shown = trust.belongs(der(one.certificate))
        assert shown == (trust.role(one.public_key, one.warrant, utc_now().timestamp()) is not None)
        return shown


@pytest.fixture
def studio(tmp_path: Path) -> Studio:
    ada = found_mesh(tmp_path / "ada" / "identity", "studio", "ada")
    office = Office(ada)
    bob = member(tmp_path / "bob", ada, "bob")
    office.say(admission(ada, bob.public_key, "bob", Role.ARTIST, invite=b"i" * 32))
    office.say(given := grant(ada, bob.public_key, "bob"))
    bob = bob.with_issuer(parse_der(given.certificate))
    guest = member(tmp_path / "guest", bob, "guest", Role.WORKER)
    office.say(admission(bob, guest.public_key, "guest", Role.WORKER, invite=b"i" * 32))
    return Studio(office, bob, guest)


@pytest.mark.parametrize("removed", [False, True])
def test_whom_an_admin_let_in_stays_when_that_is_none_any_more(studio: Studio, removed: bool) -> None:
    assert studio.knows(studio.guest)
    studio.end_bob(removed=removed)
    assert studio.knows(studio.guest)
    assert studio.knows(studio.bob) is not removed


def test_nothing_that_an_admin_did_is_forgotten_for_being_much(
    studio: Studio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("mesh.node.membership.statements.MAX_STANDING", 2)
    monkeypatch.setattr("mesh.roster.roster._MAX_VOID", 1)
    out = {NodeId(bytes([number]) * 32) for number in range(5)}
    for node in out:
        studio.office.say(*removal(studio.bob, node, "somebody", ()))
    studio.end_bob(removed=False)
    assert set(studio.office.roster.standing.removed) == out
    assert studio.knows(studio.guest)


def test_whom_a_stolen_key_certifies_is_nobody(studio: Studio, tmp_path: Path) -> None:
    studio.end_bob(removed=True)
    eve = member(tmp_path / "eve", studio.bob, "eve")
    studio.office.say(admission(studio.bob, eve.public_key, "eve", Role.ARTIST, invite=b"i" * 32))
    assert not studio.knows(eve)
    # nor does it give anybody another role
    more = studio.bob.issue(studio.guest.public_key, "guest", Role.ARTIST)
    assert studio.bob.own_issuer is not None
    assert not studio.knows(studio.guest.with_certificate(more, studio.bob.own_issuer))


def test_who_is_out_is_out_whoever_certifies_it_anew(studio: Studio) -> None:
    office, ada = studio.office, studio.office.identity
    office.say(*removal(ada, studio.guest.node_id, "guest", office.roster.statements))
    assert not studio.knows(studio.guest)
    anew = ada.issue(studio.guest.public_key, "guest", Role.WORKER)
    assert ada.own_issuer is not None
    assert not studio.knows(studio.guest.with_certificate(anew, ada.own_issuer))
