"""With which other sites a node trades what it has of a blob."""

from __future__ import annotations

import pytest

from mesh.blocks.co_fetchers import is_only_route, other_sites
from mesh.blocks.neighbours import Neighbours
from mesh.blocks.wants import BlobFetch
from mesh.model.ids import Digest
from tests.support.swarm_lab import ME, node

SITES = {node(1): "paris", node(2): "paris", node(3): "rome", node(4): "home", node(5): "berlin"}


@pytest.mark.parametrize(
    ("holders", "sites"),
    [
        pytest.param([1], ("rome",), id="not the holder's, nor one that only a relay joins"),
        pytest.param([5], (), id="none where a neighbour has it all"),
        pytest.param([4], ("paris", "rome"), id="all others where the holder is behind a relay"),
        pytest.param([], ("paris", "rome", "home"), id="all where the holder is gone"),
    ],
)
def test_whom_a_node_behind_a_router_trades_with(holders: list[int], sites: tuple[str, ...]) -> None:
    neighbours = Neighbours(ME)
    for each, site in {ME: "berlin", **SITES}.items():
        neighbours.set_site(each, site, is_dialable=site in ("paris", "rome"))
    blob = BlobFetch(Digest(bytes(32)), dict.fromkeys(map(node, holders)), dict.fromkeys(SITES))

    assert other_sites(neighbours, blob) == sites
    assert is_only_route(neighbours, blob, node(1)) == (not sites)
    assert not is_only_route(neighbours, blob, node(5))
