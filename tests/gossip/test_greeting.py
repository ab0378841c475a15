"""Finding members where datagrams do not get: what is not answered is dialled as well."""

from __future__ import annotations

from mesh.gossip.events import AddressesFound, DialAddress, MemberAnswered
from mesh.wire.effects import Address
from mesh.wire.gossip import Meta, Sync
from tests.support.gossip_lab import ME, lab, node, record_of
from tools.sim.gossip import gossip_mesh
from tools.sim.host import place

DOOR: Address = ("render.paris.example.com", 443)


def test_an_address_whose_datagrams_stay_unanswered_is_dialled() -> None:
    bench = lab(start=True)
    bench.tell(AddressesFound((DOOR,), keep=True))
    assert bench.told(DialAddress) == []  # an answer may be under way
    bench.until(2.5)
    assert bench.told(DialAddress) == [DialAddress(DOOR)]


def test_a_beacon_that_is_heard_again_is_dialled() -> None:
    bench = lab(start=True)
    for second in (0.0, 0.5, 5.0):
        bench.until(second)
        bench.tell(AddressesFound((DOOR,), node(1)))
    assert bench.told(DialAddress) == [DialAddress(DOOR)]


def test_a_node_that_answers_its_own_greeting_sends_nothing() -> None:
    bench = lab(start=True)
    bench.tell(MemberAnswered(ME.node, DOOR))
    assert bench.sends() == []


def test_tables_are_compared_with_whoever_answers_and_nobody_is_dialled_there_again() -> None:
    # Given a member that others know by another address than the one that leads to it
    bench = lab(start=True)
    bench.tell(AddressesFound((DOOR,), keep=True))
    bench.until(2.5)
    bench.tell(MemberAnswered(node(1), DOOR))
    assert [(send.to, type(send.message)) for send in bench.sends()] == [(node(1), Sync)]

    bench.hear(record_of(1, meta=Meta(site="paris")))
    bench.effects.clear()
    bench.until(15.0)

    assert bench.machine.view(node(1)) is not None
    assert place(1).address != DOOR
    assert bench.told(DialAddress) == []
    # but where the site is out of reach, the address is as good as any other way back
    bench.until(60.0)
    assert DialAddress(DOOR) in bench.told(DialAddress)


def test_two_sites_with_nothing_but_tcp_between_them_become_one_mesh() -> None:
    mesh = gossip_mesh(1, 8, sites=lambda index: ("paris", "berlin")[index // 4])
    mesh.simulation.network.datagrams_between_sites = False
    mesh.start_cold()
    mesh.simulation.run(20.0)
    assert mesh.agreed()
