"""The job records and blocks that release b57ee70 wrote are converted whole, whenever the process is killed."""

import hashlib
import itertools
import os
import shutil
import sqlite3
from contextlib import closing, suppress
from dataclasses import replace

import pytest
import zstandard

from mesh.blocks.errors import StoreTooNew
from mesh.blocks.recipe import digest_of
from mesh.blocks.records import RecordStore
from mesh.blocks.store import BlockStore
from mesh.config.paths import Paths
from mesh.config.settings import CacheConfig
from mesh.engines.builtin.settings import Options
from mesh.engines.options import unpack
from mesh.engines.output import writer
from mesh.engines.protocol import WriteFrame
from mesh.migration import format1_job_records as old
from mesh.migration.format1_blocks import rename_compressed_blocks
from mesh.migration.format1_job_ids import former_id
from mesh.migration.format1_jobs import CacheMissing, migrate_jobs
from mesh.model.look import Look, Metering
from mesh.model.units import Unit
from mesh.render.layers import Layer
from mesh.render.output import assemble
from mesh.render.pixels import decode
from mesh.render.views import middle_grey
from mesh.sched.ledger.logs import decode_entry
from mesh.wire.codec import decode_record, encode_record
from mesh.wire.codec import digest_of as record_digest
from mesh.wire.ledger import LogRun
from mesh.wire.records import JobRecord
from tests.support.format1_farm import Format1Farm


@pytest.fixture
def farm(tmp_path):
    return Format1Farm(tmp_path)


def jobs_of(records):
    return {one.record.manifest.name: one for one in records if isinstance(one.record, JobRecord)}


def entries_of(records, name):
    job = jobs_of(records)[name].job
    runs = [one.record for one in records if one.job == job and isinstance(one.record, LogRun)]
    return [decode_entry(entry) for run in runs for entry in run.entries]


def results_of(records, name):
    return [entry.result for entry in entries_of(records, name) if entry.result is not None]


def write_old(farm, node, job, key, record):
    with closing(sqlite3.connect(farm.folder / node / "records.sqlite")) as database, database:
        database.execute("REPLACE INTO record VALUES (?, ?, ?)", (job, key, encode_record(record)))


def old_job(farm, node, name):
    with closing(sqlite3.connect(farm.folder / node / "records.sqlite")) as database:
        query = "SELECT value FROM record WHERE job = ? AND key = ?"
        return decode_record(
            old.JobRecord, database.execute(query, (farm.old_id(name), b"job")).fetchone()[0]
        )


@pytest.mark.parametrize("name", ["finished", "finished-by-member"])
def test_converted_payloads_are_written_with_the_same_bytes(farm, name, tmp_path):
    records, written = farm.migrate("member1"), {}
    picture = jobs_of(records)[name].record.manifest.picture
    with BlockStore(farm.folder / "member1/blocks", 1 << 30, damaged=pytest.fail) as store:
        for result in results_of(records, name):
            payload = tmp_path / "payload"
            payload.write_bytes(b"".join(store.read_blob(result.pixels)))
            files = [tmp_path / f"{name}.{result.unit.frame:04d}.{kind}" for kind in ("exr", "png")]
            metadata = (("Software", "render-mesh 0.1.0"), ("mesh:job", name))
            writer.answer(
                WriteFrame(result.unit.frame, picture, (str(payload),), tuple(map(str, files)), metadata)
            )
            written |= {file.name: hashlib.sha256(file.read_bytes()).hexdigest() for file in files}

    assert written == farm.facts["files"][name]


def test_automatic_exposure_meters_an_old_frame_by_itself(farm, tmp_path):
    records, payload = farm.migrate("member1"), tmp_path / "payload"
    picture, result = jobs_of(records)["finished"].record.manifest.picture, results_of(records, "finished")[0]
    with BlockStore(farm.folder / "member1/blocks", 1 << 30) as store:
        payload.write_bytes(b"".join(store.read_blob(result.pixels)))
    stops = middle_grey(assemble([decode(payload.read_bytes())]).pixels[:, :, :3])

    def png(name, look):
        writer.answer(
            WriteFrame(result.unit.frame, picture, (str(payload),), (str(tmp_path / name),), look=look)
        )
        return (tmp_path / name).read_bytes()

    assert (
        png("auto.png", Look(metering=Metering.ALWAYS))
        == png("metered.png", Look(exposure=stops))
        != png("plain.png", Look())
    )


def test_every_node_and_every_later_release_gives_a_job_the_same_new_id(farm):
    jobs = [jobs_of(farm.migrate(node)) for node in ("founder", "member2")]

    assert jobs[0] == jobs[1]
    assert jobs[0]["finished"].job.hex() == "1b75daf0ae95412add2257b2d36c6dc7d0eeb4fe97880af705703a1b0c690561"
    assert {name: former_id(one.record.manifest) for name, one in jobs[0].items()} == {
        name: farm.old_id(name)
        for name in ("finished", "finished-by-member", "unfinished", "edited", "cancelled")
    }


def test_the_settings_become_options_that_resubmit_can_read(farm):
    jobs = jobs_of(farm.migrate("founder"))
    manifest, layered = jobs["finished"].record.manifest, jobs["finished-by-member"].record.manifest

    assert unpack(Options, manifest.options, "builtin") == Options(samples=4, turntable=True, turn=3)
    assert unpack(Options, layered.options, "builtin") == Options(samples=4, layers=tuple(Layer))
    assert (manifest.picture.width, manifest.picture.height, tuple(manifest.frames)) == (32, 18, (1, 2, 3))


def test_scenes_and_frames_are_pinned_under_the_new_ids_only(farm):
    records = farm.migrate("member1")
    jobs = jobs_of(records)

    with BlockStore(farm.folder / "member1/blocks", 0) as store:
        store.put(b"evicts everything that is not pinned")
        assert set(store.owners()) <= {one.job for one in jobs.values()}
        assert not store.missing(jobs["finished"].record.manifest.scene_root)
        assert [store.missing(result.pixels) for result in results_of(records, "finished")] == [(), (), ()]


class Killed(BaseException):
    pass


def test_a_migration_that_is_killed_at_any_step_completes_at_the_next_start(farm, monkeypatch):
    home = farm.folder / "member1"
    original = shutil.copytree(home, farm.folder / "original")
    expected = farm.migrate("member1")
    for last in itertools.count():
        shutil.rmtree(home)
        shutil.copytree(original, home)
        steps = itertools.count()

        def dying(function, steps=steps, last=last):
            def step(*arguments):
                if next(steps) == last:
                    raise Killed
                return function(*arguments)

            return step

        with monkeypatch.context() as patch, suppress(Killed):
            for owner, name in ((os, "replace"), (RecordStore, "write"), (BlockStore, "put_blob")):
                patch.setattr(owner, name, dying(getattr(owner, name)))
            farm.migrate("member1")
            break

        assert farm.migrate("member1") == expected
        assert (home / "format-1/records.sqlite").read_bytes() == (original / "records.sqlite").read_bytes()
        with BlockStore(home / "blocks", 1 << 30, damaged=pytest.fail) as store:
            assert farm.old_id("finished") not in store.owners()
            assert all(
                b"".join(store.read_blob(one.pixels)) for one in results_of(expected, "finished-by-member")
            )
    assert last > 8


def test_records_that_are_only_in_the_log_of_a_killed_node_are_migrated(farm):
    home, job = farm.folder / "founder", farm.old_id("cancelled")
    with closing(sqlite3.connect(home / "records.sqlite", isolation_level=None)) as running:
        running.execute(
            "REPLACE INTO record VALUES (?, ?, ?)", (job, b"ended", encode_record(old.EndedRecord(7)))
        )
        files = {file: file.read_bytes() for file in home.glob("records.sqlite*")}
    for file, content in files.items():
        file.write_bytes(content)

    assert 7 in [one.record.unix_ms for one in farm.migrate("founder") if one.key == ("ended",)]


@pytest.mark.parametrize("damage", [slice(0, 100), slice(100, 300)], ids=["header", "schema"])
def test_a_damaged_old_database_is_salvaged(farm, damage):
    path = farm.folder / "founder/records.sqlite"
    content = bytearray(path.read_bytes())
    content[damage] = b"\x55" * len(content[damage])
    path.write_bytes(content)

    assert jobs_of(farm.migrate("founder")) == jobs_of(farm.migrate("member2"))


def test_blocks_in_another_folder_are_migrated_once_that_folder_is_there(farm, tmp_path):
    cache = CacheConfig(folder=str(tmp_path / "large disk"))
    with pytest.raises(CacheMissing, match="large disk"):
        farm.migrate("member1", cache)

    (farm.folder / "member1/blocks").rename(cache.folder)

    assert len(results_of(farm.migrate("member1", cache), "finished")) == 3
    assert not (farm.folder / "member1/blocks").exists()


def test_a_newer_block_store_stops_the_migration_before_anything_changes(farm):
    home = farm.folder / "member1"
    packed = zstandard.compress(b"block")
    (home / "blocks/blocks/4" / digest_of(b"block").hex()).write_bytes(packed)
    with closing(sqlite3.connect(home / "blocks/index.sqlite")) as index:
        index.execute("PRAGMA user_version=9")
    before = sorted(home.glob("blocks/blocks/*/*")), (home / "records.sqlite").read_bytes()

    with pytest.raises(StoreTooNew, match=r"index\.sqlite"):
        migrate_jobs(Paths(home, home), CacheConfig(), farm.node_id("member1"), home / "format-1")

    assert (sorted(home.glob("blocks/blocks/*/*")), (home / "records.sqlite").read_bytes()) == before


def test_only_compressed_blocks_get_the_new_file_extension(tmp_path):
    packed = zstandard.compress(b"pixels" * 1000)
    compressed, plain = digest_of(b"pixels" * 1000).hex(), digest_of(packed).hex()
    (tmp_path / "blocks/0").mkdir(parents=True)
    for name in (compressed, plain):
        (tmp_path / "blocks/0" / name).write_bytes(packed)

    rename_compressed_blocks(tmp_path)

    assert {file.name for file in tmp_path.glob("blocks/0/*")} == {f"{compressed}.zst", plain}


def test_dependencies_follow_the_new_ids_and_values_are_cut_to_the_bounds(farm):
    record = old_job(farm, "founder", "edited")
    policy = replace(record.policy, priority=5000, after=(farm.old_id("finished"), bytes(32)))
    write_old(farm, "founder", farm.old_id("edited"), b"job", replace(record, policy=policy))

    jobs = jobs_of(farm.migrate("founder"))

    assert (jobs["edited"].record.policy.after, jobs["edited"].record.policy.priority) == (
        (jobs["finished"].job,),
        1000,
    )


def test_a_job_that_cannot_be_converted_is_reported_and_costs_no_other_job(farm, caplog):
    record = old_job(farm, "founder", "edited")
    manifest = replace(
        record.manifest, name="huge", settings=replace(record.manifest.settings, width=1 << 20)
    )
    write_old(farm, "founder", record_digest(manifest), b"job", replace(record, manifest=manifest))

    assert len(jobs_of(farm.migrate("founder"))) == 5
    assert "Job huge" in caplog.text


def test_the_results_of_a_convicted_node_stay_out(farm):
    job, forger = farm.old_id("finished"), farm.node_id("member1")
    audit = old.Audit(forger, bytes(32), Unit(1, 0, 1), False, 0, b"")
    findings = tuple(old.Finding(farm.node_id(node), audit) for node in ("founder", "member2"))
    convictions = old.ConvictionsRecord((old.Conviction(job, farm.node_id("founder"), findings, None),))
    for node in ("founder", "member1"):
        write_old(farm, node, bytes(32), b"convictions", convictions)

    forged, held = farm.migrate("member1"), farm.migrate("founder")

    assert (len(results_of(forged, "finished")), len(results_of(forged, "unfinished"))) == (0, 2)
    assert not [one for one in held if one.key[0] == "imported" and one.job == jobs_of(held)["finished"].job]


def test_failures_are_kept_unless_a_retry_forgave_them(farm):
    job, me = farm.old_id("unfinished"), farm.node_id("member1")
    failures = [old.Failure(Unit(3 + epoch, 0, 1), "bad mesh", None, False, epoch, 0) for epoch in (0, 1)]
    entries = tuple(old.Entry(None, failure, None, None, None, None, None) for failure in failures)
    write_old(farm, "member1", job, b"log\0early", old.LogRun(me, 5, 1, entries))
    write_old(
        farm, "member1", job, b"edits", old.EditsRecord((old.Edit("retry", b"", 9, me, 1, (), (), b""),))
    )

    kept = [entry.failure for entry in entries_of(farm.migrate("member1"), "unfinished") if entry.failure]

    assert [(one.unit.frame, one.reason, one.epoch) for one in kept] == [(4, "bad mesh", 0)]
