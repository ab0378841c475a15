"""Strangers are counted by address, so that none keeps the others out."""

from __future__ import annotations

import pytest

from mesh.net.transport.limits import MAX_ORIGINS, ConnectionLimiter, FailedAttempts, origin_of
from mesh.net.transport.websocket import Broken


@pytest.mark.parametrize(
    ("host", "origin"),
    [
        ("10.0.0.7", "10.0.0.7"),
        ("::ffff:10.0.0.7", "10.0.0.7"),
        ("2001:db8:1:2:3:4:5:6", "2001:db8:1:2::/64"),
        ("2001:db8:1:2::9", "2001:db8:1:2::/64"),
        ("fe80::1%eth0", "fe80::/64"),
        ("render3", "render3"),
    ],
)
def test_whoever_has_a_whole_network_is_one(host: str, origin: str) -> None:
    assert origin_of(host) == origin


def test_one_address_takes_its_own_places_only_and_gives_them_back() -> None:
    room = ConnectionLimiter(total=3, each=2)
    with room.place("10.0.0.1") as first, room.place("10.0.0.1"):
        with pytest.raises(Broken), room.place("10.0.0.1"):
            pass
        with room.place("10.0.0.2"):
            with pytest.raises(Broken), room.place("10.0.0.3"):
                pass
            first.leave()
            with room.place("10.0.0.3"):
                pass
    with room.place("10.0.0.1"), room.place("10.0.0.1"):
        pass


def test_wrong_guesses_count_for_a_minute_and_for_their_address_only() -> None:
    guesses = FailedAttempts(most=3)
    for at in (0.0, 1.0, 2.0):
        assert not guesses.too_many("10.0.0.1", at)
        guesses.add("10.0.0.1", at)
    assert guesses.too_many("10.0.0.1", 3.0)
    assert not guesses.too_many("10.0.0.2", 3.0)
    assert not guesses.too_many("10.0.0.1", 60.5)


def test_a_crowd_of_guessers_is_forgotten_and_not_collected() -> None:
    guesses = FailedAttempts(most=1)
    for number in range(2 * MAX_ORIGINS):
        guesses.add(f"guesser{number}", 0.0)
    assert not guesses.too_many("guesser0", 1.0)
    assert guesses.too_many(f"guesser{2 * MAX_ORIGINS - 1}", 1.0)
