"""The blocks of a result are read from its delivered files, and nothing else is."""

from __future__ import annotations

import os
from contextlib import closing

import pytest

from mesh.blocks.delivered import DeliveredIndex, DeliveredResult, block_ranges
from mesh.blocks.store import BlockStore
from tests.support.store_lab import ROOMY, HastyDisk, noise

JOB, HEAD = b"j" * 32, b"a table of three files"
CONTENTS = noise(1_500_000), b"", noise(700_000, 1)


@pytest.fixture
def delivered(tmp_path):
    """Its blocks span files, as those of release 0.3.0 do."""
    folder = tmp_path.resolve() / "out"
    folder.mkdir()
    for number, content in enumerate(CONTENTS):
        (folder / str(number)).write_bytes(content)
    result = DeliveredResult(
        HEAD, [(str(folder / str(number)), len(one)) for number, one in enumerate(CONTENTS)]
    )
    with BlockStore(tmp_path / "store", ROOMY, HastyDisk()) as store:
        root, _ = store.put_blob([HEAD, *CONTENTS])
        blocks = block_ranges(store, root)
        store.delivered.add(JOB, [(root, result, blocks)])
        yield store, folder, result, blocks


def test_every_block_and_recipe_is_read_again_after_a_restart(delivered):
    store, _, result, blocks = delivered
    assert result.matches(blocks) and len(blocks) > 3
    with closing(DeliveredIndex(store.folder / "index-delivered.sqlite", print)) as index:
        assert [index.read(block.digest) for block in blocks] == [store.get(block.digest) for block in blocks]
        assert index.known([b"x" * 32, blocks[1].digest]) == [blocks[1].digest]


def edit(folder):
    with (folder / "0").open("r+b") as file:
        file.write(b"retouched")


def link_folder(folder):
    folder.rename(folder.with_name("moved"))
    folder.symlink_to("moved")


def pipe(folder):
    (folder / "0").unlink()
    os.mkfifo(folder / "0")


@pytest.mark.skipif(os.name == "nt", reason="it makes links and pipes")
@pytest.mark.parametrize(
    "change", [edit, link_folder, pipe, lambda folder: os.truncate(folder / "0", 1_500_001)]
)
def test_a_file_that_has_changed_is_not_read(delivered, change):
    store, folder, result, blocks = delivered
    first = next(block for block in blocks if block.recipe is None)
    change(folder)
    assert store.delivered.read(first.digest) is None
    assert not result.matches(blocks)


def test_a_job_that_is_forgotten_leaves_nothing(delivered):
    store, _, _, blocks = delivered
    assert store.delivered.jobs() == [JOB]
    store.delivered.forget(JOB)
    assert (store.delivered.jobs(), store.delivered.known([block.digest for block in blocks])) == ([], [])


def test_a_new_result_is_not_evicted_before_its_pin_arrives(tmp_path):
    with BlockStore(tmp_path, ROOMY, HastyDisk()) as store:
        root, _ = store.put_pieces([noise(100_000)])
        assert store.give_back(1 << 30) == 0
        store.pin(JOB, root)
        store.unpin(JOB)
        assert store.give_back(1 << 30) > 0


def test_a_block_that_many_frames_share_is_found_in_the_only_one_that_is_left(delivered):
    store, folder, _, blocks = delivered
    gone = (DeliveredResult(HEAD, [(str(folder / f"gone{number}"), 2_200_000)]) for number in range(20))
    store.delivered.add(JOB, [(blocks[0].digest, result, blocks) for result in gone])
    assert all(store.delivered.read(block.digest) for block in blocks)
