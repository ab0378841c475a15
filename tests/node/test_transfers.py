"""The progress that a node announces while it fetches or unpacks a scene."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace

from mesh.model.status import NodeState
from mesh.node.status.transfers import SceneTransfers, status_of
from mesh.node.storage.transfers import Transfers
from mesh.wire.codec import decode_record, encode_record
from mesh.wire.gossip import Meta, Transfer

SCENE, OTHER, MB = b"s" * 32, b"o" * 32, 1_000_000


def test_the_rate_follows_the_last_seconds_and_short_transfers_are_not_announced() -> None:
    clock = SimpleNamespace(now=0.0)
    transfers = Transfers(lambda: clock.now)

    def text(now: float, received: int, scene: bytes = SCENE) -> str | None:
        clock.now = now
        status = status_of(transfers.current((scene, received * MB, (2000 - received) * MB)))
        return status and status.text

    assert text(0, 100) is None
    assert text(0.1, 110) is None
    assert text(2, 300) == "300 MB of 2.0 GB, 100 MB/s, 17 s left"
    assert text(7, 350) == "350 MB of 2.0 GB, 10.0 MB/s, 2:45 left"
    assert text(13, 350) == "350 MB of 2.0 GB, waiting for data"
    assert text(14, 400, OTHER) is None
    with transfers.measuring("unpacking", 10 * MB, SCENE) as meter:
        meter.advance(4 * MB)
        assert text(16, 500, OTHER) == "4.0 MB of 10.0 MB, 2.0 MB/s, 3 s left"
    assert transfers.current(None) is None


def test_a_job_shows_the_living_node_that_will_have_its_scene_first() -> None:
    def member(name: str, transfer: Transfer | None, state: NodeState = NodeState.ALIVE):
        meta = decode_record(Meta, encode_record(Meta(transfer=transfer)))
        return SimpleNamespace(name=name, state=state, meta=meta)

    slow = Transfer(1, SCENE[:4], 10 * MB, 100 * MB, MB)
    found = SceneTransfers(
        [
            member("idle", None),
            member("slow", slow),
            member("stalled", replace(slow, rate=0)),
            member("fast", replace(slow, rate=9 * MB)),
            member("dead", replace(slow, rate=90 * MB), NodeState.DEAD),
            member("newer", replace(slow, rate=90 * MB, stage=200)),
        ]
    )
    assert found.text(SCENE) == "fast is fetching the scene: 10.0 MB of 100 MB, 9.0 MB/s, 10 s left"
    assert found.text(OTHER) == ""
