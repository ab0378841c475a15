"""Machines change their networks: who moves says so and looks around, and the others follow."""

from __future__ import annotations

from dataclasses import replace

from mesh.gossip.events import AddressesFound, MemberChanged, MemberMoved, Moved, Woke
from mesh.gossip.signatures import sign_claim, verify_record
from mesh.model.status import NodeState
from mesh.wire.effects import Address, SendDatagram
from mesh.wire.gossip import Ping, Record
from tests.support.gossip_lab import ME, Lab, keys_of, lab, node, record_of
from tools.sim.host import place

ELSEWHERE: Address = ("203.0.113.2", 7401)
SILENT: Address = ("192.0.2.99", 7401)


def told_of_me(made: Lab) -> list[Address]:
    """The addresses that others were told of this node, oldest first."""
    records = [message for message in made.datagrams() if isinstance(message, Record)]
    known = [verify_record(record, keys_of(ME)) for record in records]
    return [one.claim.address for one in known if one is not None and one.node == ME.node]


def asked(made: Lab, address: Address) -> int:
    """How often it was asked who is at an address."""
    sent = [one for one in made.effects if isinstance(one, SendDatagram) and one.to == address]
    return sum(isinstance(message, Ping) for one in sent for message in one.messages)


def test_who_is_reached_elsewhere_tells_so_at_once() -> None:
    made = lab(3, start=True)
    before = made.machine.record
    made.tell(Moved(ELSEWHERE))
    made.until(1.0)
    assert ELSEWHERE in told_of_me(made)
    mine = made.machine.view(ME.node)
    assert mine is not None
    assert mine.address == ELSEWHERE
    # and goes on telling it with whatever else is new
    made.tell(Woke())
    assert made.machine.record != before
    mine = made.machine.view(ME.node)
    assert mine is not None
    assert mine.address == ELSEWHERE


def test_who_comes_into_reach_is_looked_for_at_once() -> None:
    # Given an address that has been silent for so long that it is asked rarely
    made = lab(start=True)
    made.tell(AddressesFound((SILENT,), keep=True))
    made.until(100.0)
    made.effects.clear()
    # When the network changes
    made.tell(Moved(ELSEWHERE))
    made.until(105.0)
    # Then it is asked at once, and as often as at first
    assert asked(made, SILENT) == 2


def test_those_who_seemed_dead_are_asked_at_once() -> None:
    # Given a node whose network was gone for so long that it took all others for dead
    made = lab(1, start=True)
    made.until(60.0)
    assert made.state(1) is NodeState.DEAD
    made.effects.clear()
    # When there is one again
    made.tell(Moved(ELSEWHERE))
    made.until(made.now + 0.01)
    # Then they are asked whether they agree
    assert asked(made, place(1).address) == 1


def test_others_follow_whoever_moves() -> None:
    made = lab(1, start=True)
    known = verify_record(record_of(1, 1), keys_of(place(1)))
    assert known is not None
    moved = sign_claim(replace(known.claim, address=ELSEWHERE), keys_of(place(1)))
    made.hear(moved)
    assert made.told(MemberMoved) == [MemberMoved(node(1))]
    assert made.told(MemberChanged) == [MemberChanged(node(1))]
    made.effects.clear()
    made.until(5.0)
    assert asked(made, ELSEWHERE)
    assert not asked(made, place(1).address)
