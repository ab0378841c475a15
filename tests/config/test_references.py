"""Which job or machine a word refers to."""

import pytest

from mesh.config.references import resolve

SHOT, HERO, TWIN, FORMER = (
    bytes.fromhex(one.ljust(64, "0")) for one in ("7f3a91c2", "010b22ef", "010c", "abcd")
)
IDS = {SHOT: SHOT, HERO: HERO, TWIN: TWIN, FORMER: HERO}


@pytest.mark.parametrize(
    ("text", "named", "to_read", "to_change"),
    [
        ("020", [SHOT], [SHOT], [SHOT]),
        ("010b", [], [HERO], [HERO]),
        ("010", [], [HERO, TWIN], [HERO, TWIN]),
        ("010b", [SHOT], [SHOT], [SHOT, HERO]),
        ("01-0B", [SHOT], [SHOT], [SHOT, HERO]),
        ("abc", [SHOT], [SHOT], [SHOT, HERO]),
        ("7f3", [SHOT], [SHOT], [SHOT]),
        ("010b-22ef", [SHOT], [HERO], [HERO]),
        ("010B-22EF", [SHOT], [HERO], [HERO]),
        (HERO.hex(), [SHOT], [HERO], [HERO]),
        ("0010-0020", [SHOT], [SHOT], [SHOT]),
        ("0", [SHOT], [SHOT], [SHOT]),
        ("--", [], [], []),
    ],
)
def test_the_meanings_of_a_word(text, named, to_read, to_change):
    assert resolve(text, IDS, named, reading=True) == to_read
    assert resolve(text, IDS, named, reading=False) == to_change


@pytest.mark.parametrize("reading", [True, False])
def test_the_name_of_something_deleted_is_no_prefix_but_may_be_an_id(reading):
    assert resolve("010b", IDS, [], reading=reading, was_name=True) == []
    assert resolve("010b-22ef", IDS, [], reading=reading, was_name=True) == [HERO]
