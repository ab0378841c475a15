"""When failed connections to a peer count as a problem."""

import pytest

from mesh.model.ids import NodeId
from mesh.net.links.failed_dials import FLAPPING_SECONDS, LASTING_SECONDS, STALE_SECONDS, FailedDials

PEER = NodeId(b"p" * 32)


def failed_at(*times: float) -> FailedDials:
    dials = FailedDials()
    for time in times:
        dials.record(PEER, time)
    return dials


def test_the_first_failures_of_a_new_connection_never_count() -> None:
    assert not failed_at(0, 1, 3).lasting(10 * LASTING_SECONDS)


def test_failures_that_last_count_until_a_connection_works() -> None:
    dials = failed_at(0, LASTING_SECONDS)
    assert dials.lasting(LASTING_SECONDS) == {PEER}
    dials.forget(PEER)
    dials.record(PEER, LASTING_SECONDS + 1)
    assert not dials.lasting(LASTING_SECONDS + 1)


def test_old_failures_prove_nothing() -> None:
    assert not failed_at(0, LASTING_SECONDS).lasting(LASTING_SECONDS + STALE_SECONDS)
    assert not failed_at(0, STALE_SECONDS).lasting(STALE_SECONDS)


@pytest.mark.parametrize(
    ("boot", "pause", "counts"),
    [(1, 45, True), (2, 45, False), (1, FLAPPING_SECONDS, False)],
    ids=["behind a firewall", "restarted", "asleep again"],
)
def test_only_a_return_that_is_soon_repeated_excuses_no_failure(
    boot: int, pause: float, counts: bool
) -> None:
    dials = failed_at(0, LASTING_SECONDS)
    dials.note_return(PEER, 1, 30)
    assert not dials.lasting(30)
    dials.record(PEER, 35)
    dials.note_return(PEER, boot, now := 30 + pause)
    assert (bool(dials.lasting(now)), dials.is_flapping(PEER, now)) == (counts, counts)
