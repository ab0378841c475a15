"""Stores whose own files were spoilt: they open, never give false bytes, keep nearly all, and tell."""

from __future__ import annotations

import random
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from mesh.blocks.errors import BlockAbsent, BlockCorrupt
from mesh.blocks.records import Key, RecordStore
from mesh.blocks.store import BlockStore
from mesh.model.ids import Digest, JobId
from tests.support.soak import few
from tests.support.store_lab import ROOMY, HastyDisk, files_under, kill, noise
from tools.soak import damage

SEEDS = few(range(30), 8)
JOBS = [JobId(bytes([number]) * 32) for number in range(3)]


def values(seed: int) -> dict[tuple[JobId, Key], bytes]:
    rng = random.Random(seed)
    return {
        (job, (rng.choice(("log", "copy")), f"{number:04d}")): rng.randbytes(
            rng.choice((0, 40, 300, 1500, 9000))
        )
        for job in JOBS
        for number in range(60)
    }


def read_all(store: RecordStore) -> dict[tuple[JobId, Key], bytes]:
    return {(job, key): value for job in store.jobs() for key, value in store.read(job)}


@pytest.mark.parametrize("seed", SEEDS)
def test_records_that_are_read_are_those_that_were_written(tmp_path: Path, seed: int) -> None:
    rng, path, told = random.Random(seed), tmp_path / "records.sqlite", list[str]()
    wanted = values(seed)
    store = RecordStore(path)
    store.write((job, key, value) for (job, key), value in wanted.items())
    if rng.random() < 0.5:
        store.close()
    else:  # as a process that was killed leaves it: most is in the log
        shutil.copytree(tmp_path, tmp_path / "killed")
        path = tmp_path / "killed" / path.name
        store.close()
    what = damage.spoil(rng.choice(sorted(path.parent.glob(f"{path.name}*"))), rng)
    with RecordStore(path, told.append) as store:
        found = read_all(store)
        assert found.items() <= wanted.items(), what
        store.write([(JOBS[0], ("new",), b"word")])
        assert dict(store.read(JOBS[0]))[("new",)] == b"word"
    if what.startswith("flip") and len(found) < len(wanted):
        assert told


def test_a_flipped_bit_costs_no_more_than_the_records_around_it(tmp_path: Path) -> None:
    wanted = values(0)
    with RecordStore(tmp_path / "records.sqlite") as store:
        store.write((job, key, value) for (job, key), value in wanted.items())
    whole = (tmp_path / "records.sqlite").read_bytes()
    for place in range(0, len(whole), 9973):
        folder = tmp_path / str(place)
        folder.mkdir()
        spoilt = bytearray(whole)
        spoilt[place] ^= 4
        (folder / "records.sqlite").write_bytes(spoilt)
        with RecordStore(folder / "records.sqlite") as store:
            found = read_all(store)
        assert found.items() <= wanted.items()
        assert len(found) >= len(wanted) - 40, place
        shutil.rmtree(folder)


def read(store: BlockStore, root: Digest) -> bytes | None:
    try:
        return b"".join(store.read_blob(root))
    except (BlockAbsent, BlockCorrupt):
        return None


@pytest.mark.parametrize("seed", SEEDS)
def test_blobs_are_read_back_or_honestly_missed(tmp_path: Path, seed: int) -> None:
    rng, told = random.Random(seed), list[str]()
    blobs = [noise(size, size) for size in (3, 900, 7_000, 60_000, 400_000)]
    blobs += [b"again and again %d. " % number * 9_000 for number in range(4)]
    store = BlockStore(tmp_path, ROOMY, HastyDisk())
    roots = [store.put_blob([data])[0] for data in blobs]
    if rng.random() < 0.5:
        store.close()
    else:
        kill(store)
    what = damage.spoil(rng.choice(sorted(path for path in tmp_path.rglob("*") if path.is_file())), rng)
    with BlockStore(tmp_path, ROOMY, HastyDisk(), told.append) as store:
        found = [read(store, root) for root in roots]
        assert all(data in (None, blob) for data, blob in zip(found, blobs, strict=True)), what
        # and whatever is missing can be stored again
        assert [store.put_blob([data])[0] for data in blobs] == roots
        assert [read(store, root) for root in roots] == blobs
        assert store.usage().bytes >= sum(path.stat().st_size for path in files_under(tmp_path / "blocks"))
    if found != blobs and what.split()[0] not in ("delete", "truncate", "empty"):
        assert told, what


def lose_the_index(folder: Path) -> None:
    for file in folder.glob("index.sqlite*"):
        file.unlink()


def zero_the_index(folder: Path) -> None:
    (folder / "index.sqlite").write_bytes(b"")


@pytest.mark.parametrize("lose", [lose_the_index, zero_the_index])
def test_blocks_in_files_outlive_their_index(tmp_path: Path, lose: Callable[[Path], None]) -> None:
    with BlockStore(tmp_path, ROOMY) as store:
        root, _ = store.put_blob([noise(400_000), b"long" * 200_000])
        before = {path.stem for path in files_under(tmp_path)}
    lose(tmp_path)
    with BlockStore(tmp_path, ROOMY) as store:
        assert not store.absent([Digest(bytes.fromhex(name)) for name in before])
        assert store.put_blob([noise(400_000), b"long" * 200_000])[0] == root
        assert {path.stem for path in files_under(tmp_path)} == before


def test_who_brings_a_blob_again_mends_all_of_it(tmp_path: Path) -> None:
    with BlockStore(tmp_path, ROOMY) as store:
        root, _ = store.put_blob([noise(1_600_000)])
        one, other, *_ = files_under(tmp_path / "blocks")
        for rotten in (one, other):
            rotten.write_bytes(b"rotten")
        assert read(store, root) is None  # which meets one of them
        store.put_blob([noise(1_600_000)])
        assert read(store, root) == noise(1_600_000)


def test_who_brings_a_blob_again_mends_what_a_new_index_took_at_its_word(tmp_path: Path) -> None:
    with BlockStore(tmp_path, ROOMY) as store:
        root, _ = store.put_blob([noise(400_000)])
    (tmp_path / "index.sqlite").write_bytes(b"nonsense" * 1000)
    rotten = files_under(tmp_path / "blocks")[0]
    rotten.write_bytes(b"rotten")
    with BlockStore(tmp_path, ROOMY) as store:
        store.put_blob([noise(400_000)])
        assert read(store, root) == noise(400_000)


def test_an_index_that_is_spoilt_under_a_running_store_is_made_anew(tmp_path: Path) -> None:
    told = list[str]()
    with BlockStore(tmp_path, ROOMY, HastyDisk(), told.append) as store:
        roots = [store.put_blob([noise(3_000, seed)])[0] for seed in range(300)]
        store.pin(b"j" * 32, roots[0])
        store._index._database.run(lambda database: database.execute("PRAGMA wal_checkpoint(TRUNCATE)"))
        index = tmp_path / "index.sqlite"
        with index.open("r+b") as file:
            file.seek(20 * damage.PAGE)
            file.write(noise(damage.PAGE))
        store._index._database.run(lambda database: database.execute("PRAGMA cache_size=1"))
        found = [read(store, root) for root in roots]
        assert sum(data is None for data in found) <= 3
        assert all(data in (None, noise(3_000, seed)) for seed, data in enumerate(found))
        assert store.owners() == (b"j" * 32,)
        assert any("kept as" in sentence for sentence in told)
        store.put_blob([noise(3_000, 301)])
