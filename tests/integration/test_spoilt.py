"""Data folders of killed nodes, damaged by seed: nodes run all the same, tell, and their jobs come out right.

`python -m tools.spoil` goes on from here, with as many seeds as there is time for.
"""

from __future__ import annotations

from tests.support.soak import few
from tools.soak.spoil import try_all


def test_no_byte_on_disk_ends_a_node() -> None:
    said: list[str] = []
    seeds = few(range(2, 5))
    assert try_all(seeds, said.append) == 0, "\n".join(said)
    assert len(said) == len(seeds)
