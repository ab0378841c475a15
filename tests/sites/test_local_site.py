"""A node without a configured site joins that of the members on its own subnet."""

from __future__ import annotations

import random

import pytest

from mesh.net.discovery.interfaces import subnet_of
from mesh.sites.events import (
    NOWHERE,
    DialNeighbour,
    Moved,
    PeerDialled,
    PeerGone,
    ReachabilityResult,
    ReachChanged,
    ReachedAt,
    Start,
)
from mesh.sites.reachability import Reachability, ReachConfig
from mesh.sites.tracker import AddressTracker
from mesh.wire.effects import Notify, SetTimer, TimerFired
from tests.sites.test_reachability import ANN, BOB, CAT, CLOUD, HOME, ME, ROUTER, peer

NEAR, ALSO_NEAR = ("192.168.1.21", 7401), ("192.168.1.22", 7401)


class Desk:
    def __init__(self, site=""):
        self.addresses = AddressTracker(ME)
        self.machine = Reachability(ME, ReachConfig(), random.Random(1), self.addresses.book)
        self.told, self.dialled, self.timer = ReachChanged(site, NOWHERE, ()), [], None
        self.feed(Start(HOME, site, "192.168.1.20/24"))

    def feed(self, *events):
        for event in events:
            self.addresses.handle(event, 0.0)
            for effect in self.machine.handle(event, 0.0):
                match effect:
                    case Notify(event=DialNeighbour(address=address)):
                        self.dialled.append(address)
                    case Notify(event=told):
                        self.told = told
                    case SetTimer(token=token):
                        self.timer = TimerFired(token)
            self.machine.check()


def in_paris():
    desk = Desk()
    desk.feed(peer(ANN, NEAR, "paris"), PeerDialled(ANN, NEAR))
    return desk


def test_a_member_counts_only_once_it_has_answered_at_its_own_address():
    desk = Desk()
    desk.feed(peer(ANN, NEAR, "paris"), peer(BOB, ALSO_NEAR, "paris"), PeerDialled(ANN, CLOUD))
    assert (desk.dialled, desk.told.site) == ([NEAR], "")
    desk.feed(desk.timer)
    assert len(desk.dialled) == 2
    desk.feed(PeerDialled(BOB, ALSO_NEAR))
    assert desk.told == ReachChanged("paris", NOWHERE, ())


@pytest.mark.parametrize(
    ("own", "address", "site"),
    [("", ("10.8.0.2", 7401), "paris"), ("", NEAR, "behind-1.2.3.4"), ("berlin", NEAR, "paris")],
    ids=["another subnet", "no name", "configured"],
)
def test_other_members_change_nothing(own, address, site):
    desk = Desk(own)
    desk.feed(peer(ANN, address, site), PeerDialled(ANN, address))
    assert (desk.dialled, desk.told.site) == ([], own)


def test_the_site_outlasts_its_members_the_router_and_a_second_site_and_follows_a_new_name():
    desk = in_paris()
    desk.feed(PeerGone(ANN), peer(BOB, ALSO_NEAR, "lab"), PeerDialled(BOB, ALSO_NEAR))
    desk.feed(peer(CAT, CLOUD, "cloud"), ReachabilityResult(CAT, ROUTER, NOWHERE, 0.04))
    assert desk.told.site == "paris"
    desk.feed(peer(ANN, NEAR, "lyon"))
    assert desk.told.site == "lyon"
    desk.feed(peer(ANN, ("10.0.0.9", 7401), "hotel"))
    assert desk.told.site == "lyon"


def test_a_laptop_leaves_the_site_with_its_network_even_if_the_addresses_look_alike():
    desk = in_paris()
    desk.feed(Moved(("192.168.1.99", 7401), "192.168.1.99/24"))
    assert (desk.told.site, desk.dialled) == ("", [NEAR, NEAR])


def test_what_neighbours_saw_before_they_shared_a_site_is_no_way_in_from_outside():
    newcomer, member = Desk(), Desk("paris")
    newcomer.feed(peer(ANN, NEAR, "paris"), ReachabilityResult(ANN, HOME[0], HOME, 0.001))
    member.feed(peer(ANN, NEAR), ReachedAt(ANN, HOME), ReachabilityResult(ANN, HOME[0], HOME, 0.001))
    assert newcomer.told.outside == member.told.outside == HOME
    newcomer.feed(PeerDialled(ANN, NEAR))
    member.feed(peer(ANN, NEAR, "paris"))
    assert newcomer.told == member.told == ReachChanged("paris", NOWHERE, ())


def test_only_the_addresses_of_this_machine_have_a_subnet():
    assert (subnet_of("127.0.0.1"), subnet_of("203.0.113.9")) == ("127.0.0.1/8", "")
