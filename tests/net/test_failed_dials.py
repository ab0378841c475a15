"""When failed connections to a peer count as a problem."""

from mesh.model.ids import NodeId
from mesh.net.links.failed_dials import LASTING_SECONDS, STALE_SECONDS, FailedDials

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
