"""Records of the machines on their way to a disk that takes nothing for a while."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import numpy as np
import pytest
import trio

from mesh.blocks.errors import DiskFault, DiskFull
from mesh.blocks.events import CheckStore, StoreCheckFailed
from mesh.blocks.recipe import BlobKind, Recipe, RecipeEntry, encode_recipe
from mesh.blocks.records import RecordStore
from mesh.blocks.store import BlockStore
from mesh.model.ids import JobId, NodeId
from mesh.model.units import Grid, Unit
from mesh.node.monitoring.event_log import EventLog
from mesh.node.monitoring.internal_errors import STRICT, InternalErrors
from mesh.node.storage.disk import THREADS, NodeDisk
from mesh.render.pixels import Payload, encode
from mesh.wire.effects import Compare, Compared, Persist
from mesh.wire.records import EndedRecord
from tests.support.real_nodes import PATIENCE
from tests.support.store_lab import ROOMY

JOB, OTHER = JobId(b"j" * 32), JobId(b"o" * 32)
LIAR = NodeId(b"l" * 32)


@pytest.fixture
def records(tmp_path: Path) -> Iterator[RecordStore]:
    with RecordStore(tmp_path / "records.sqlite") as store:
        yield store


def keys(records: RecordStore) -> list[tuple[JobId, str]]:
    return [(job, key[0]) for job in records.jobs() for key, _ in records.read(job)]


def test_what_a_full_disk_did_not_take_is_written_once_there_is_room(
    tmp_path: Path, records: RecordStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    refused: list[DiskFault] = []

    def full(_records: object) -> None:
        raise DiskFull(folder=tmp_path, needed="1 MiB")

    async def main() -> None:
        with BlockStore(tmp_path, ROOMY) as blocks:
            disk = NodeDisk(blocks, records, lambda _event: None, refused.append)
            async with trio.open_nursery() as nursery:
                await nursery.start(disk.run)
                with monkeypatch.context() as patch:
                    # given records that were refused
                    patch.setattr(records, "write", full)
                    for job in (JOB, OTHER):
                        disk.persist(Persist(job, ("job",), EndedRecord(1)))
                    disk.persist(Persist(JOB, ("ended",), EndedRecord(1)))
                    await disk.records_written()
                    assert refused
                    # and newer ones, of which one forgets a job
                    disk.persist(Persist(JOB, ("ended",), None))
                    disk.persist(Persist(OTHER, (), None))
                    disk.persist(Persist(OTHER, ("copy",), EndedRecord(2)))
                # when there is room, then all is there as if it had been written in order
                await disk.records_written()
                while not keys(records):
                    await disk.records_written()
                    await trio.lowlevel.checkpoint()
                nursery.cancel_scope.cancel()

    trio.run(main)
    assert keys(records) == [(JOB, "job"), (OTHER, "copy")]


def test_a_result_of_a_few_blocks_that_are_a_terabyte_is_false(tmp_path: Path, records: RecordStore) -> None:
    unit = Unit(1, 0, 1)
    honest = encode(Payload(unit, Grid(1, 1, 1), ("R", "G", "B"), (np.zeros((1, 1, 3), np.float32),)))

    async def main() -> None:
        tell, told = trio.open_memory_channel[object](1)
        with BlockStore(tmp_path, ROOMY) as blocks:
            entry = RecipeEntry(blocks.put(bytes(1 << 20)), 1 << 20)
            for level in (1, 2, 3):
                recipe = Recipe(BlobKind.BYTES, level, 100 * entry.length, (entry,) * 100)
                entry = RecipeEntry(blocks.put(encode_recipe(recipe)), recipe.size)
            disk, again = NodeDisk(blocks, records, tell.send_nowait, print), blocks.put_blob([honest])[0]
            async with trio.open_nursery() as nursery:
                await nursery.start(disk.run)
                for pixels, equal in ((again, True), (entry.digest, False)):
                    disk.compare(Compare(JOB, LIAR, pixels, unit, again, unit, 5 << 20))
                    assert await told.receive() == Compared(JOB, LIAR, pixels, unit, equal)
                nursery.cancel_scope.cancel()

    trio.run(main)


def test_stalled_uploads_do_not_delay_records_or_results(tmp_path: Path, records: RecordStore) -> None:
    waiting = trio.Semaphore(0)

    async def stalled() -> AsyncIterator[bytes]:
        yield b"the start of a file"
        waiting.release()
        await trio.sleep_forever()

    async def main() -> None:
        with BlockStore(tmp_path, ROOMY) as blocks, trio.fail_after(PATIENCE):
            disk = NodeDisk(blocks, records, print, print)
            async with trio.open_nursery() as nursery:
                await nursery.start(disk.run)
                for _ in range(THREADS):
                    nursery.start_soon(disk.put_stream, stalled())
                    await waiting.acquire()
                disk.persist(Persist(JOB, ("job",), EndedRecord(1)))
                await disk.records_written()
                assert keys(records) == [(JOB, "job")]
                assert await disk.whole((await disk.put_bytes(b"a frame's log"))[0])
                nursery.cancel_scope.cancel()

    trio.run(main)


def test_an_internal_error_in_a_survey_is_reported_and_fails_only_that_scene(
    tmp_path, records, monkeypatch
) -> None:
    monkeypatch.delenv(STRICT)
    monkeypatch.setattr("mesh.node.storage.disk.survey", lambda *_: {}["key"])
    log = EventLog()

    async def main() -> object:
        tell, told = trio.open_memory_channel(1)
        with BlockStore(tmp_path, ROOMY) as blocks:
            disk = NodeDisk(blocks, records, tell.send_nowait, print)
            disk.survived = InternalErrors(log, str).survived
            async with trio.open_nursery() as nursery:
                await nursery.start(disk.run)
                disk.ask_local(CheckStore(bytes(32)))
                answer = await told.receive()
                nursery.cancel_scope.cancel()
        return answer

    assert isinstance(trio.run(main), StoreCheckFailed)
    assert [event.kind for event in log.newest(9)] == ["mistake"]
