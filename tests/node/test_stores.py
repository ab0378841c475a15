"""What a node makes of its own records after a start, and what it tells of them."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import trio
import trio.testing

from mesh.blocks.records import RecordStore
from mesh.config.paths import Paths
from mesh.config.settings import CacheConfig
from mesh.model.ids import JobId
from mesh.model.policy import JobPolicy
from mesh.node.monitoring.event_log import EventLog
from mesh.node.storage.stores import Stores
from mesh.sched.events import DiskDamaged, RestoredRecord
from mesh.sched.notifications import JobUnreadable
from mesh.sched.recovery.mesh_change import JobUnverified, Origin
from mesh.wire.codec import encode_record
from mesh.wire.records import OF_MESH, ConvictionsRecord, EndedRecord, JobRecord
from tests.support.sched_bench import ME
from tools.sim.farm import manifest

JOB, OTHER = JobId(b"j" * 32), JobId(b"o" * 32)
OWN = JobRecord(manifest(), JobPolicy(), ME, b"")
ENDED = EndedRecord(7)


def living(
    folder: Path, body: Callable[[Stores], None], mesh: bytes = b"m" * 32
) -> tuple[list[str], list[object]]:
    """What people and machines hear in one life."""
    event_log, fed = EventLog(), list[object]()

    async def main() -> None:
        with ExitStack() as resources:
            stores = Stores(
                Paths(folder, folder), CacheConfig(), resources, event_log, fed.append, lambda: None, mesh
            )
            body(stores)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(stores.run)
                await trio.testing.wait_all_tasks_blocked()
                heard = trio.Event()  # after all that other threads have said
                trio.lowlevel.current_trio_token().run_sync_soon(heard.set, idempotent=True)
                await heard.wait()
                nursery.cancel_scope.cancel()

    trio.run(main)
    return [event.text for event in event_log.newest(50)], fed


def write(folder: Path, *records: tuple[JobId, tuple[str, ...], bytes]) -> None:
    with RecordStore(folder / "records.sqlite") as store:
        store.write(records)


def test_records_of_another_version_are_left_where_they_are_and_told_of(tmp_path: Path) -> None:
    strange = (JOB, ("log", "of tomorrow"), b"\x81\x01")
    write(
        tmp_path,
        (JOB, ("job",), encode_record(OWN)),
        strange,
        (OTHER, ("ended",), encode_record(ENDED)),
        (OTHER, ("invented",), b""),
    )
    found: list[RestoredRecord] = []
    for _ in range(2):
        found.clear()
        said, _ = living(tmp_path, lambda stores: found.extend(stores.restored()))
        assert [record.record for record in found if record.job != OF_MESH] == [OWN], (
            "of the other job the most important is not there"
        )
        assert len(said) == 2
        assert "1 of 2 records of job 6a6a-6a6a are of another version" in said[0]


def test_a_job_that_makes_no_sense_is_kept_apart_and_forgotten(tmp_path: Path) -> None:
    write(tmp_path, (JOB, ("job",), encode_record(OWN)), (OTHER, ("job",), encode_record(OWN)))
    (said,), _ = living(tmp_path, lambda stores: stores.unreadable(JobUnreadable(JOB, "KeyError: 7")))
    aside = tmp_path / "job-6a6a-6a6a.damaged"
    assert f"are invalid (KeyError: 7). They are kept as {aside}" in said
    with RecordStore(aside) as store:
        assert store.jobs() == (JOB,)
    with RecordStore(tmp_path / "records.sqlite") as store:
        assert store.jobs() == (OTHER,)


def test_damage_is_told_to_people_once_and_has_the_machines_look(tmp_path: Path) -> None:
    write(tmp_path, (JOB, ("job",), encode_record(OWN)))
    (tmp_path / "records.sqlite").write_bytes(b"not a database" * 1000)

    def rot(stores: Stores) -> None:
        for _ in range(5):
            stores._damaged("blocks rot")

    said, fed = living(tmp_path, rot)
    assert fed.count(DiskDamaged()) == 2
    assert "records.sqlite was damaged" in said[0]
    assert said[1:] == ["blocks rot"]


def test_the_scheduler_learns_once_that_the_records_are_of_another_mesh(tmp_path: Path) -> None:
    def restored_in(mesh: bytes) -> list[object]:
        found: list[RestoredRecord] = []
        living(tmp_path, lambda stores: found.extend(stores.restored()), mesh * 32)
        return [record.record for record in found]

    assert [restored_in(mesh) for mesh in (b"a", b"a", b"b", b"b")] == [
        [Origin.UNKNOWN],
        [],
        [Origin.OTHER_MESH],
        [],
    ]


def test_a_job_whose_signature_fails_is_reported_and_stays(tmp_path: Path) -> None:
    write(tmp_path, (JOB, ("job",), encode_record(OWN)))
    (said,), _ = living(tmp_path, lambda stores: stores.unreadable(JobUnverified(JOB, "of a reason", "shot")))
    assert "shot (6a6a-6a6a) is not listed, because of a reason" in said
    with RecordStore(tmp_path / "records.sqlite") as store:
        assert store.jobs() == (JOB,)


def test_an_unknown_record_of_the_mesh_does_not_hide_the_convictions(tmp_path: Path) -> None:
    convictions, found = ConvictionsRecord(()), list[RestoredRecord]()
    write(tmp_path, (OF_MESH, ("convictions",), encode_record(convictions)), (OF_MESH, ("invented",), b""))
    living(tmp_path, lambda stores: found.extend(stores.restored()))
    assert convictions in [record.record for record in found]
