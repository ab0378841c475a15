"""Which groups gossip with which, whatever they reach of each other."""

from __future__ import annotations

from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.gossip.routes import HUBS, Siblings
from mesh.model.sites import parting


def groups(count: int) -> tuple[str, ...]:
    return tuple(f"office{number}" for number in range(count))


def told(neighbours: Siblings, origin: str) -> list[str]:
    """Everybody who is told something that came up in `origin`, once for each time."""
    heard, ahead = [], [(origin, origin)]
    while ahead:
        group, source = ahead.pop()
        for each in neighbours.forward_targets(group, source):
            if neighbours.is_link_up(group, each):
                heard.append(each)
                if heard.count(each) == 1:
                    ahead.append((each, group))
    return heard


@given(st.integers(1, 60), st.data())
def test_news_comes_to_every_group_once(count: int, data: st.DataObject) -> None:
    all_groups = groups(count)
    origin = data.draw(st.sampled_from(all_groups))
    assert sorted(told(Siblings(all_groups), origin)) == sorted(set(all_groups) - {origin})


@given(st.integers(1, 14), st.data())
def test_news_goes_by_links_with_two_ends_whoever_is_cut_off(count: int, data: st.DataObject) -> None:
    some = st.sampled_from(groups(count))
    Siblings(groups(count), data.draw(st.frozensets(st.tuples(some, some)))).check(data.draw(some))


def test_many_small_sites_need_few_links() -> None:
    many = Siblings(groups(100))
    links = {frozenset((one, other)) for one in many.groups for other in many.linked(one)}
    assert len(links) <= 28 + 2 * 92
    assert all(one in many.linked(other) for one in many.groups for other in many.linked(one))


@given(st.integers(3, HUBS), st.data())
def test_two_that_do_not_reach_each_other_hear_of_each_other_through_a_third(
    count: int, data: st.DataObject
) -> None:
    pairs = list(combinations(groups(count), 2))
    cut = data.draw(st.sampled_from(pairs))
    neighbours = Siblings(groups(count), frozenset({cut}))
    for origin in neighbours.groups:
        assert sorted(told(neighbours, origin)) == sorted(set(neighbours.groups) - {origin})
        assert neighbours.connected_to(origin) == set(neighbours.groups)


def test_who_reaches_nobody_is_out_of_reach_for_all() -> None:
    cut = frozenset(("office0", f"office{number}") for number in range(1, 5))
    neighbours = Siblings(groups(5), cut)
    assert neighbours.connected_to("office1") == {"office1", "office2", "office3", "office4"}
    assert neighbours.connected_to("office0") == {"office0"}


def test_a_small_site_is_told_by_its_other_warden_where_one_does_not_reach_it() -> None:
    whole = Siblings(groups(20))
    ward = whole.groups[-1]
    first, second = whole.hubs_of(ward)
    parted = Siblings(whole.groups, frozenset({(first, ward)}))
    assert ward in whole.forward_targets(first, first)
    assert ward not in parted.forward_targets(first, first)
    assert ward in parted.forward_targets(second, first)


@pytest.mark.parametrize(
    ("mine", "theirs", "parted"),
    [
        ("paris", "berlin", ("paris", "berlin")),
        ("paris/floor1", "paris/floor2/lab", ("paris/floor1", "paris/floor2")),
        ("paris", "paris/floor1", ("paris/", "paris/floor1")),
        ("", "berlin", ("/", "berlin")),
    ],
)
def test_sites_part_where_their_paths_do(mine: str, theirs: str, parted: tuple[str, str]) -> None:
    assert parting(mine, theirs) == parted
    assert parting(theirs, mine) == parted[::-1]
