"""Files that a node has already are known by their marks, for as long as it has them."""

from __future__ import annotations

import pytest
import trio

from mesh.control import known_files
from mesh.control.known_files import KnownFiles
from mesh.model.ids import Digest

ONE, OTHER = (Digest(bytes([number]) * 32) for number in (1, 2))


def test_what_the_store_has_dropped_is_sent_again_and_the_oldest_are_forgotten(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    here = {ONE, OTHER}

    async def take_up(root: Digest) -> bool:
        return root in here

    known = KnownFiles(take_up)
    known.note("a", (ONE, 7))
    known.note("b", (OTHER, 8))
    known.note("", (ONE, 7))
    assert trio.run(known.find, ("b", "", "a", "c")) == ((OTHER, 8), None, (ONE, 7), None)
    here.remove(ONE)
    assert trio.run(known.find, ("a", "b")) == (None, (OTHER, 8))
    monkeypatch.setattr(known_files, "MOST", 1)
    known.note("d", (OTHER, 9))
    assert trio.run(known.find, ("b", "d")) == (None, (OTHER, 9))
