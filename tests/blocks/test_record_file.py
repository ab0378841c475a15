"""Files that hold one record. Their bytes are those that releases wrote."""

from __future__ import annotations

import json
from dataclasses import dataclass
from hashlib import blake2b

import pytest
from blake3 import blake3

from mesh.blocks.record_file import DamagedRecord, RecordFile
from mesh.model.ids import JobId
from mesh.node.storage.order_file import order_file
from mesh.services.shelf import Shelf
from mesh.system import files
from mesh.wire.codec import encode_record
from mesh.wire.orders import SavedOrders


@dataclass(frozen=True)
class Note:
    job: JobId
    text: str


def numbers(path, **options):
    return RecordFile(path, lambda record: json.dumps(record).encode(), json.loads, **options)


@pytest.mark.parametrize("is_cache", [False, True])
def test_a_record_is_missing_until_it_is_written_and_leaves_no_other_file(tmp_path, is_cache):
    file = numbers(tmp_path / "record", is_cache=is_cache)
    assert file.read() is None
    file.write([1])
    file.write([2])
    assert (file.read(), list(tmp_path.iterdir())) == ([2], [file.path])


def test_a_record_and_its_new_folder_are_private(tmp_path):
    file = numbers(tmp_path / "new" / "record")
    file.write(1)
    assert (files.exposure(file.path), files.exposure(file.path.parent)) == (None, None)


def test_every_changed_or_missing_byte_is_noticed(tmp_path):
    file = numbers(tmp_path / "record", checksum=lambda data: blake2b(data, digest_size=8).digest())
    file.write(1234)
    whole = file.path.read_bytes()
    for at in range(len(whole)):
        for damaged in (whole[:at], whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :]):
            file.path.write_bytes(damaged)
            with pytest.raises(DamagedRecord, match="checksum"):
                file.read()


def test_whatever_the_decoder_raises_counts_as_damage(tmp_path):
    file = numbers(tmp_path / "record")
    file.path.write_bytes(b"[" * 100_000)
    assert file.read_if_intact() is None


def test_a_shelf_and_the_orders_keep_their_released_layout(tmp_path):
    job, saved = JobId(b"j" * 32), SavedOrders((), (), ())
    Shelf(Note, tmp_path, print, "lost").keep(Note(job, "a"))
    order_file(tmp_path, b"mesh").write(saved)
    note, orders = f'{{"job": "{job.hex()}", "text": "a"}}'.encode(), encode_record(saved)
    assert (tmp_path / f"{job.hex()}.json").read_bytes() == blake3(note).hexdigest().encode() + b"\n" + note
    assert (tmp_path / "orders").read_bytes() == b"mesh" + blake2b(orders, digest_size=16).digest() + orders
