"""How far nodes are from each other, and that all agree on who gets a block from afar."""

from __future__ import annotations

from collections import Counter
from itertools import pairwise

import pytest

from mesh.blocks.neighbours import Neighbours
from mesh.blocks.recipe import digest_of
from mesh.model.ids import Digest, NodeId

SITES = {
    NodeId(digest_of(f"{site} {number}".encode())): site
    for site in ("paris/floor1", "paris/floor2", "berlin")
    for number in range(4)
}
BLOCKS = [digest_of(bytes([number])) for number in range(200)]


def neighbours_of(me: NodeId) -> Neighbours:
    made = Neighbours(me)
    for node, site in SITES.items():
        made.set_site(node, site)
    return made


def top(digest: Digest, path: str) -> NodeId:
    """Whom nodes of other sites take for the agent of all that is under `path`."""
    outsider = Neighbours(NodeId(b"o" * 32))
    for node, site in SITES.items():
        outsider.set_site(node, "there" if site.startswith(path) else "elsewhere")
    (agent,) = outsider.agents(digest, ["there"])
    return agent


@pytest.mark.parametrize(
    ("mine", "theirs", "distance"),
    [
        ("", "", 0),
        ("berlin", "berlin", 0),
        ("", "berlin", 1),
        ("berlin", "", 2),
        ("paris/floor2", "paris/floor2", 0),
        ("paris/floor2", "paris/floor1", 2),
        ("paris/floor2", "paris", 2),
        ("paris/floor2", "berlin", 3),
    ],
)
def test_distance_is_the_lowest_group_that_both_are_in(mine: str, theirs: str, distance: int) -> None:
    me, other = SITES.keys() - [min(SITES)], max(SITES)
    neighbours = Neighbours(min(me))
    neighbours.set_site(min(me), mine)
    neighbours.set_site(other, theirs)
    assert neighbours.distance(other) == distance


def test_who_is_not_known_is_taken_to_be_near() -> None:
    assert Neighbours(min(SITES)).distance(max(SITES)) == 0


def test_what_is_near_is_asked_directly() -> None:
    for node in SITES:
        assert all(neighbours_of(node).agent(digest, 0, ()) is None for digest in BLOCKS)


def test_requests_go_up_to_one_node_that_asks_outside() -> None:
    """From each node of Paris, for what is in Berlin: first to its floor's agent, from there to that of all Paris."""
    for digest in BLOCKS:
        for node, site in SITES.items():
            if site == "berlin":
                continue
            way = [node]
            while (agent := neighbours_of(way[-1]).agent(digest, 3, ())) is not None:
                assert agent not in way
                way.append(agent)
            assert way[-1] == top(digest, "paris")
            crossings = sum(SITES[one] != SITES[next_one] for one, next_one in pairwise(way))
            assert crossings == (site != SITES[way[-1]])
            if crossings:
                assert top(digest, site) in way


def test_the_load_is_spread_over_the_site() -> None:
    shares = Counter(top(digest, "berlin") for digest in BLOCKS)
    assert len(shares) == 4
    assert max(shares.values()) < 2 * min(shares.values())


def test_where_an_agent_goes_only_its_blocks_go_to_others() -> None:
    me, *others = (node for node, site in SITES.items() if site == "berlin")
    neighbours = neighbours_of(me)
    before = {digest: neighbours.agent(digest, 1, ()) for digest in BLOCKS}
    neighbours.remove(others[0])
    for digest, agent in before.items():
        after = neighbours.agent(digest, 1, ())
        assert after != others[0]
        assert after == agent or agent == others[0]
