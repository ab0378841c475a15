"""A keeper merges sums that any member may have written."""

from __future__ import annotations

from dataclasses import replace

import pytest
import trio

from mesh.blocks.store import BlockStore
from mesh.engines.sleep.sampling import expected_sums
from mesh.model.ids import JobId
from mesh.model.samples import SampleSet
from mesh.model.traits import Traits
from mesh.node.rendering.merging import merge_sums
from mesh.sums.codec import encode_sums
from mesh.wire.effects import Attempt, MergeInput, MergeSums
from tools.sim.farm import manifest

STILL = replace(manifest(frames=1, buckets=1), traits=Traits(samples=32))


def sums(start: int, stop: int, total: int = 32, size: tuple[int, int] = (64, 64)) -> bytes:
    return encode_sums(expected_sums(1, total, SampleSet.of(start, stop), size))


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (sums(2, 8), "other samples than their node announced"),
        (sums(4, 8, total=64), "another job"),
        (sums(4, 8, size=(8, 8)), "8x8 pixels"),
        (sums(4, 8)[:-9], "damaged"),
        (bytes(600_000), "larger than"),
    ],
    ids=range(5),
)
def test_a_sum_that_is_not_what_the_ledger_states_is_named(tmp_path, data: bytes, reason: str) -> None:
    with BlockStore(tmp_path, 10_000_000) as store:
        good, bad = (store.put_blob([one])[0] for one in (sums(0, 4), data))
        inputs = MergeInput(good, ((0, 4),)), MergeInput(bad, ((4, 8),))
        failed = trio.run(merge_sums, store, MergeSums(JobId(bytes(32)), STILL, Attempt(1), inputs))
    assert (failed.culprit, reason in failed.reason) == (bad, True)
