"""A node finds out how nodes of other sites reach it, and names relays where they cannot."""

from __future__ import annotations

import math
import random

import pytest

from mesh.model.features import SUPPORTED
from mesh.model.ids import NodeId
from mesh.sites.events import (
    NOWHERE,
    Moved,
    PeerAway,
    PeerDialled,
    PeerGone,
    PeerSeen,
    ReachabilityCheckFailed,
    ReachabilityResult,
    ReachChanged,
    ReachedAt,
    RunReachabilityCheck,
    Start,
)
from mesh.sites.reachability import Event, Reachability, ReachConfig
from mesh.sites.tracker import AddressTracker
from mesh.wire.effects import Address, Notify, SetTimer, TimerFired

ME, ANN, BOB, CAT = (NodeId(bytes([number]) * 32) for number in range(1, 5))
HOME: Address = ("192.168.1.20", 7401)
CLOUD: Address = ("203.0.113.9", 7401)
ROUTER = "198.51.100.7"


def peer(
    node: NodeId, address: Address, site: str = "", outside: Address = NOWHERE, fitness: int = 1
) -> PeerSeen:
    return PeerSeen(node, site, address, outside, fitness, features=SUPPORTED)


class Driver:
    """The machine, with its timers; asks are answered by whoever drives."""

    def __init__(self, address: Address = HOME, site: str = "") -> None:
        self.addresses = AddressTracker(ME)
        self.machine = Reachability(ME, ReachConfig(), random.Random(1), self.addresses.book)
        self.now = 0.0
        self.timers: list[SetTimer] = []
        self.asked: list[NodeId] = []
        self.places: tuple[Address, ...] = ()
        self.told: list[ReachChanged] = []
        self.feed(Start(address, site))

    def feed(self, *events: Event) -> None:
        for event in events:
            self.addresses.handle(event, self.now)
            for effect in self.machine.handle(event, self.now):
                match effect:
                    case SetTimer():
                        self.timers.append(effect)
                    case RunReachabilityCheck(node=node, places=places):
                        self.asked.append(node)
                        self.places = places
                    case Notify(event=ReachChanged() as news):
                        self.told.append(news)
            self.machine.check()

    def until_asked(self) -> NodeId:
        """Lets time pass until somebody is asked."""
        while not self.asked:
            first = min(self.timers, key=lambda timer: timer.at)
            self.timers.remove(first)
            self.now = first.at
            self.feed(TimerFired(first.token))
        return self.asked.pop()


def test_on_one_network_a_neighbour_is_asked_once() -> None:
    node = Driver()
    node.feed(peer(ANN, ("192.168.1.21", 7401)))
    assert node.until_asked() == ANN
    assert node.places == (HOME,)

    node.feed(ReachabilityResult(ANN, HOME[0], HOME, 0.001), peer(BOB, ("10.0.0.3", 7401)))
    node.feed(*(TimerFired(timer.token) for timer in node.timers))

    assert (node.asked, node.told) == ([], [])


def test_a_node_that_its_own_neighbours_cannot_dial_keeps_to_one_that_it_can() -> None:
    node = Driver()
    node.feed(peer(ANN, ("192.168.1.21", 7401)), peer(BOB, ("10.0.0.3", 7401)))
    asked = node.until_asked()

    node.feed(ReachabilityResult(asked, HOME[0], NOWHERE, 0.001))
    assert node.told == [ReachChanged("", NOWHERE, (asked,))]

    # and to another one when that is gone
    node.feed(PeerGone(asked))
    (other,) = {ANN, BOB} - {asked}
    assert node.until_asked() == other
    node.feed(ReachabilityResult(other, HOME[0], NOWHERE, 0.001))
    assert node.told[-1].via == (other,)


def test_a_laptop_behind_a_router_names_whom_it_could_dial_as_its_relay() -> None:
    node = Driver()
    node.feed(peer(ANN, CLOUD))
    assert node.until_asked() == ANN

    node.feed(ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04))

    assert node.told == [ReachChanged(f"behind-{ROUTER}", NOWHERE, (ANN,), gets_out=True)]


def test_a_node_that_others_can_dial_says_where_and_needs_no_relay() -> None:
    node = Driver(site="paris")
    node.feed(peer(ANN, CLOUD, "berlin"), ReachabilityResult(ANN, ROUTER, (ROUTER, 7401), 0.04))
    assert node.told == [ReachChanged("paris", (ROUTER, 7401), (), gets_out=True)]


def test_a_node_with_an_address_of_its_own_stays_at_the_site_without_a_name() -> None:
    node = Driver(CLOUD)
    node.feed(peer(ANN, HOME), ReachabilityResult(ANN, CLOUD[0], CLOUD, 0.04))
    assert node.told == [ReachChanged("", CLOUD, (), gets_out=True)]


def test_a_laptop_that_is_dialled_over_a_vpn_keeps_that_peer_as_its_relay():
    laptop = ("100.64.0.2", 7401)
    node = Driver(laptop)
    node.feed(
        peer(ANN, HOME),
        PeerDialled(ANN, ("100.64.0.1", 7401)),
        ReachedAt(ANN, laptop),
        ReachabilityResult(ANN, laptop[0], laptop, 0.04),
    )
    assert node.told == [ReachChanged("", NOWHERE, (ANN,), gets_out=True)]


def test_whoever_was_met_elsewhere_than_it_says_sees_us_from_outside() -> None:
    node = Driver()
    node.feed(peer(ANN, ("192.168.1.21", 7401)), PeerDialled(ANN, ("render.example.com", 7401)))
    assert node.until_asked() == ANN
    assert node.machine.seems_outside(ANN)


def test_a_node_behind_a_port_that_a_router_forwards_learns_of_it_from_who_used_it() -> None:
    node = Driver()
    node.feed(peer(ANN, HOME, "behind-a-router"), ReachedAt(ANN, ("render.example.com", 7401)))
    assert node.told == [ReachChanged("", ("render.example.com", 7401), ())]


@pytest.mark.parametrize(("used", "believed"), [(("render.example.com", 443), True), (HOME, False)])
def test_a_forwarded_port_is_learnt_of_once_who_used_it_turns_out_to_be_elsewhere(
    used: Address, believed: bool
) -> None:
    node = Driver()
    node.feed(peer(ANN, HOME), ReachedAt(ANN, used))
    assert not node.told
    node.feed(peer(ANN, HOME, "behind-a-router"))
    assert [told.outside for told in node.told] == [used] * believed


def test_who_could_be_asked_only_through_a_relay_is_not_taken_for_one() -> None:
    node = Driver()
    node.feed(
        peer(ANN, HOME, "hotel"),
        peer(BOB, CLOUD, "paris", CLOUD),
        ReachabilityResult(ANN, "", NOWHERE, math.inf),
    )
    assert node.machine.via == (BOB,)


def test_a_relay_that_dies_is_replaced_and_the_other_stays() -> None:
    node = Driver(site="home")
    node.feed(
        *(peer(each, CLOUD, "paris", CLOUD, 9) for each in (ANN, BOB, CAT)),
        ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04),
    )
    first, second = node.told[-1].via

    node.feed(PeerGone(first))

    assert node.told[-1].via == (second, *({ANN, BOB, CAT} - {first, second}))


def test_relays_of_ones_own_site_are_preferred_and_who_is_to_be_none_is_never_one() -> None:
    node = Driver(site="home")
    node.feed(
        peer(ANN, CLOUD, "paris", CLOUD, fitness=200),
        peer(BOB, HOME, "home", (ROUTER, 7402), fitness=5),
        peer(CAT, CLOUD, "paris", CLOUD, fitness=0),
        ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04),
    )
    assert node.told[-1].via == (BOB, ANN)


def test_who_cannot_be_asked_is_followed_by_others_and_a_new_network_begins_anew() -> None:
    node = Driver()
    node.feed(peer(ANN, CLOUD), peer(BOB, ("203.0.113.10", 7401)))
    asked = node.until_asked()
    node.feed(ReachabilityCheckFailed(asked))
    node.until_asked()
    node.feed(ReachabilityResult(BOB, ROUTER, NOWHERE, 0.04))

    node.feed(Moved(CLOUD))
    node.feed(ReachabilityResult(node.until_asked(), CLOUD[0], CLOUD, 0.04))

    assert node.told[-1] == ReachChanged("", CLOUD, (), gets_out=True)


def test_what_a_router_hands_on_to_a_neighbour_is_tried_for_us_too_by_whom_we_cannot_dial() -> None:
    node = Driver(site="paris")
    node.feed(peer(ANN, ("192.168.1.21", 7401), "paris", (ROUTER, 7401)), peer(BOB, HOME, "home"))
    assert node.until_asked() == BOB
    assert node.places == ((ROUTER, 7401),)

    node.feed(ReachabilityResult(BOB, "", (ROUTER, 7401), math.inf))

    assert node.told == [ReachChanged("paris", (ROUTER, 7401), ())]
    assert node.machine.round_trip is None


@pytest.mark.parametrize("dialled", [NOWHERE, (ROUTER, 7401)])
def test_while_nothing_changes_others_are_rarely_asked(dialled: Address) -> None:
    node = Driver(site="home")
    node.feed(peer(ANN, CLOUD, "paris", CLOUD))
    for _ in range(10):
        node.feed(ReachabilityResult(node.until_asked(), ROUTER, dialled, 0.04))
    before = node.now
    node.until_asked()
    assert 0.5 <= (node.now - before) / ReachConfig().max_pause <= 1.5


FORWARDED: Address = ("render.example.com", 443)


@pytest.mark.parametrize(
    "opened", [ReachedAt(ANN, FORWARDED), ReachabilityResult(ANN, ROUTER, FORWARDED, 0.04)]
)
@pytest.mark.parametrize("found", [NOWHERE, FORWARDED])
def test_a_port_is_given_up_for_relays_when_who_came_through_it_fails_too(
    opened: Event, found: Address
) -> None:
    node = Driver(site="home")
    node.feed(*(peer(each, CLOUD, "paris", CLOUD) for each in (ANN, BOB, CAT)), opened)

    node.feed(ReachabilityResult(BOB, ROUTER, NOWHERE, 0.04))
    assert {(told.outside, told.via) for told in node.told} == {(FORWARDED, ())}
    assert (node.until_asked(), node.places) == (ANN, (FORWARDED,))
    assert node.now <= 1.5 * ReachConfig().retry
    node.feed(ReachabilityResult(ANN, ROUTER, found, 0.04))

    assert node.told[-1].outside == found
    assert bool(node.told[-1].via) == (found == NOWHERE)


def test_who_is_to_be_no_relay_is_none_though_there_is_no_other() -> None:
    node = Driver(site="home")
    node.feed(peer(ANN, CLOUD, "paris", CLOUD, fitness=0), ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04))
    assert node.machine.via == ()


def test_a_node_that_gets_out_to_nobody_keeps_to_a_neighbour_that_does_until_it_gets_out_itself() -> None:
    node = Driver(site="berlin")
    gateway = PeerSeen(BOB, "berlin", ("192.168.1.21", 7401), NOWHERE, 1, gets_out=True)
    node.feed(peer(ANN, CLOUD, "paris", CLOUD, 200), gateway, peer(CAT, ("192.168.1.22", 7401), "berlin"))

    node.feed(ReachabilityCheckFailed(node.until_asked()))
    assert node.told == [ReachChanged("berlin", NOWHERE, (BOB,))]

    node.feed(ReachabilityResult(ANN, "", NOWHERE, math.inf))  # asked through that one
    assert node.machine.via == (BOB,)

    node.feed(ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04))
    assert node.told[-1] == ReachChanged("berlin", NOWHERE, (ANN,), gets_out=True)


def test_who_is_out_of_reach_is_no_relay_meanwhile_and_is_asked_where_there_is_nobody_else() -> None:
    node, ann = Driver(site="home"), peer(ANN, CLOUD, "paris", CLOUD)
    node.feed(ann, ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04), PeerAway(ANN))
    assert (node.machine.via, node.until_asked()) == ((), ANN)
    node.feed(ann)
    assert node.machine.via == (ANN,)


def test_a_neighbour_that_nobody_can_dial_either_is_no_relay() -> None:
    node = Driver(site="home")
    node.feed(peer(BOB, ("192.168.1.21", 7401), "home"), ReachabilityResult(BOB, HOME[0], HOME, 0.001))
    node.feed(peer(ANN, CLOUD, "paris", CLOUD), ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04))
    assert node.machine.via == (ANN,)


def test_where_a_node_could_be_dialled_is_remembered_for_its_next_life() -> None:
    driver, door = Driver(), (ROUTER, 7401)
    driver.feed(peer(ANN, HOME, "paris", outside=door), PeerGone(ANN), peer(ANN, HOME, "paris"))
    likely, _ = driver.addresses.book.to_dial(ANN, (), driver.now)
    assert [candidate.address for candidate in likely] == [door]


@pytest.mark.parametrize("answer", ["none", "relayed", "direct"])
def test_a_node_whose_firewall_blocks_the_fittest_relays_takes_one_that_it_has_dialled(answer: str) -> None:
    # given two nodes with `--relay always`, and a third on the port that a hotel allows
    node = Driver()
    node.feed(
        peer(ANN, HOME, "studio", ("203.0.113.1", 443)),
        peer(BOB, CLOUD, "cloud", CLOUD, 255),
        peer(CAT, CLOUD, "cloud", (CLOUD[0], 7402), 255),
        *(peer(NodeId(bytes([n]) * 32), CLOUD, "cloud", (CLOUD[0], 7400 + n)) for n in range(5, 50)),
        ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04),
    )
    assert set(node.machine.via) == {BOB, CAT}
    # when it tries one of its relays
    tried = node.until_asked()
    assert tried in (BOB, CAT)
    answers = {
        "none": ReachabilityCheckFailed(tried),
        "relayed": ReachabilityResult(tried, "", NOWHERE, math.inf),
        "direct": ReachabilityResult(tried, ROUTER, NOWHERE, 0.04),
    }
    node.feed(answers[answer])
    # then it keeps that one only if it got through
    assert set(node.machine.via) == {ANN, BOB, CAT} - {ANN if answer == "direct" else tried}


def test_after_a_failed_question_the_node_that_answered_a_dial_is_asked() -> None:
    node = Driver()
    node.feed(*(peer(NodeId(bytes([n]) * 32), CLOUD, "cloud", (CLOUD[0], 7400 + n)) for n in range(2, 50)))
    node.feed(PeerDialled(ANN, (CLOUD[0], 7402)), ReachabilityCheckFailed(BOB))
    assert node.until_asked() == ANN


FIRST_FLOOR, SECOND_FLOOR = ("10.1.1.10", 7401), ("10.1.2.10", 7401)


def test_another_floor_does_not_replace_the_public_address():
    node = Driver(FIRST_FLOOR, "paris/floor1")
    node.feed(peer(ANN, SECOND_FLOOR, "paris/floor2"), peer(BOB, HOME, "berlin"))
    node.feed(ReachabilityResult(ANN, FIRST_FLOOR[0], FIRST_FLOOR, 0.001), ReachedAt(BOB, (ROUTER, 7401)))
    node.feed(*[ReachabilityResult(ANN, FIRST_FLOOR[0], FIRST_FLOOR, 0.001), ReachedAt(ANN, FIRST_FLOOR)] * 3)
    assert [told.outside for told in node.told] == [FIRST_FLOOR, (ROUTER, 7401)]


def test_a_node_that_only_other_floors_can_dial_keeps_a_relay_once_there_is_a_public_one():
    node = Driver(SECOND_FLOOR, "paris/floor2")
    node.feed(
        peer(ANN, FIRST_FLOOR, "paris/floor1", FIRST_FLOOR),
        ReachabilityResult(ANN, SECOND_FLOOR[0], SECOND_FLOOR, 0.001),
    )
    assert node.told[-1].via == ()
    node.feed(peer(ANN, FIRST_FLOOR, "paris/floor1", (ROUTER, 7401)))
    assert (node.told[-1].outside, node.told[-1].via) == (SECOND_FLOOR, (ANN,))


def test_a_witness_on_another_floor_does_not_rename_the_site_behind_the_router():
    node = Driver(FIRST_FLOOR)
    node.feed(peer(ANN, CLOUD), peer(BOB, SECOND_FLOOR, "upstairs"))
    node.feed(
        ReachabilityResult(ANN, ROUTER, NOWHERE, 0.04),
        ReachabilityResult(BOB, FIRST_FLOOR[0], FIRST_FLOOR, 0.001),
    )
    assert {told.site for told in node.told} == {f"behind-{ROUTER}"}


def test_a_private_address_is_withheld_from_an_earlier_release_that_may_be_beyond_the_router():
    node = Driver(FIRST_FLOOR, "paris/floor1")
    node.feed(
        peer(ANN, SECOND_FLOOR, "paris/floor2"), ReachabilityResult(ANN, FIRST_FLOOR[0], FIRST_FLOOR, 0.001)
    )
    node.feed(PeerSeen(BOB, "berlin", HOME, NOWHERE, 1, features=0), ReachedAt(BOB, (ROUTER, 7401)))
    assert [(told.outside, told.via) for told in node.told] == [
        (FIRST_FLOOR, ()),
        (NOWHERE, ()),
        ((ROUTER, 7401), ()),
    ]
