"""Reading a scene's files from a volume, and writing frames to one, with real stores and folders."""

from __future__ import annotations

import json
import os
import threading
from dataclasses import replace
from pathlib import Path

import pytest
import trio

from mesh.blocks.importing import Importer, SourceFile
from mesh.blocks.marks import mark_from
from mesh.blocks.split import VOLUMES_FILE
from mesh.blocks.store import BlockStore
from mesh.blocks.tree import TreeEntry
from mesh.config.volumes import Volume
from mesh.engines.contract import File
from mesh.engines.payloads.finished import pack
from mesh.engines.protocol import Existing
from mesh.jobs.results.outputs import OutputPattern
from mesh.jobs.results.ownership import Owners
from mesh.model.ids import JobId, NodeId
from mesh.model.progressive import Progressive
from mesh.model.scene_parts import FileSelection
from mesh.model.traits import Picture, Traits
from mesh.model.units import Unit
from mesh.node.storage.transfers import Transfers
from mesh.node.storage.volumes import reader
from mesh.node.storage.volumes.proofs import Proofs
from mesh.services.delivery.direct import DirectFrame, has_frame_files, write_frame
from mesh.services.delivery.slots import FrameSlot, FrameSlots
from tests.support.engine_lab import sleeping_job
from tests.support.store_lab import ROOMY, noise

ADA, EVE = NodeId(b"a" * 32), NodeId(b"e" * 32)
JOB, WOOD = JobId(b"j" * 32), noise(300_000)


class Studio:
    """Ada has submitted a texture from the volume. Another node has the scene's table and list, but not the texture."""

    def __init__(self, folder, submitting, store):
        self.mount, self.store, self.submitting, self.warnings = folder / "volume", store, submitting, []
        self.volumes, self.file = [Volume("projects", (str(self.mount),))], self.mount / "maps/wood"
        self.file.parent.mkdir(parents=True)
        self.file.write_bytes(WOOD)
        self.source = SourceFile("wood", str(self.file), mark_from(self.file.stat()), len(WOOD))
        proofs, importer = (
            Proofs(submitting, self.volumes, ADA),
            Importer(submitting, set(), lambda _size: None),
        )
        proofs.find([self.source], [None])
        self.wood = TreeEntry("wood", *proofs.add(importer, self.source))
        proofs.save()
        self.listing = json.loads(submitting.read_list(proofs.entries()[0]))
        self.reader = reader.VolumeReader(
            store, Transfers(), self.volumes, EVE, lambda _key: True, self.warnings.append
        )

    def read(self, submitter=ADA):
        """Returns whether the node has the texture afterwards."""
        listed = TreeEntry(VOLUMES_FILE, *self.store.put_blob([json.dumps(self.listing).encode()]))
        trio.run(
            self.reader.read, FileSelection(self.store.put_tree([listed, self.wood]), submitter), [self.wood]
        )
        return self.store.has_file(self.wood.root)


@pytest.fixture
def studio(tmp_path):
    with BlockStore(tmp_path / "ada", ROOMY) as submitting, BlockStore(tmp_path / "store", ROOMY) as store:
        yield Studio(tmp_path, submitting, store)


def test_a_file_is_copied_from_the_volume_so_that_a_later_edit_changes_nothing(studio) -> None:
    assert studio.read()

    studio.file.write_bytes(bytes(len(WOOD)))

    assert (b"".join(studio.store.read_blob(studio.wood.root)), studio.warnings) == (WOOD, [])


def test_the_proof_of_an_unchanged_file_is_remembered(studio) -> None:
    stored = [(studio.wood.root, studio.wood.size)]

    assert Proofs(studio.submitting, studio.volumes, ADA).find([studio.source], stored) == set()
    assert Proofs(studio.submitting, studio.volumes, EVE).find([studio.source], stored) == {studio.source}


def test_nothing_is_stored_of_a_file_that_was_edited_even_with_its_old_size_and_time(studio) -> None:
    before = studio.file.stat()
    studio.file.write_bytes(WOOD[:-4] + b"edit")
    os.utime(studio.file, ns=(before.st_atime_ns, before.st_mtime_ns))

    assert not studio.read()
    assert studio.store.usage().bytes < 4096
    assert "has changed since it was submitted" in studio.warnings[0]


@pytest.mark.parametrize("claimed", [ADA, EVE])
def test_knowing_a_file_s_digest_and_another_node_s_proof_obtains_nothing(studio, claimed) -> None:
    studio.listing["submitter"] = claimed.hex()

    assert not studio.read(EVE)


@pytest.mark.parametrize("path", ["../outside", "link", "{outside}", "pipe", "maps", "a\0b", "\ud800"])
def test_only_regular_files_inside_the_volume_are_read(studio, path) -> None:
    outside = studio.file.rename(studio.mount.parent / "outside")
    (studio.mount / "link").symlink_to(outside)
    os.mkfifo(studio.mount / "pipe")
    studio.listing["files"][0][2] = path.format(outside=outside)

    assert not studio.read()
    assert "did not supply 1 file" in studio.warnings[0]


def test_a_mount_that_hangs_is_left_alone_until_it_answers(studio, monkeypatch) -> None:
    answers, threads, resolve = threading.Event(), [], reader.resolve_inside

    def hanging(*arguments):
        threads.append(threading.current_thread())
        monkeypatch.setattr(reader, "HANG_SECONDS", 0.0)
        answers.wait()
        return resolve(*arguments)

    monkeypatch.setattr(reader, "resolve_inside", hanging)
    monkeypatch.setattr(reader, "_CHECK_SECONDS", 0.001)
    try:
        assert (studio.read(), studio.read(), len(threads)) == (False, False, 1)
        assert "does not respond" in studio.warnings[0]
    finally:
        answers.set()


def rendered(studio):
    pixels, _ = studio.store.put_blob(pack([File("*.png", b"frame"), File("masks/7.png", b"mask")]))
    return DirectFrame(JOB, 7, pixels, ("*.png",), "out", "shot.##")


def invited(studio):
    (studio.mount / "out").mkdir()
    slots = FrameSlots(studio.mount / "out", JOB)
    slots.create()
    return slots


def write(studio, frame):
    write_frame(frame, str(studio.mount), studio.store, studio.mount.parent)


def test_a_rendering_node_writes_a_frame_and_its_slot(studio) -> None:
    frame, slots = rendered(studio), invited(studio)

    write(studio, frame)

    slot = slots.take(7)
    assert slot.pixels == frame.pixels
    assert {Path(file).name: Path(file).read_bytes() for file, _ in slot.files} == {
        "shot.07.png": b"frame",
        "7.png": b"mask",
    }


def test_it_leaves_a_frame_that_the_submitter_has_taken_or_whose_file_exists(studio) -> None:
    frame, slots, out = rendered(studio), invited(studio), studio.mount / "out"
    assert slots.take(7) is None
    (out / "shot.08.png").write_bytes(b"mine")

    write(studio, frame)
    write(studio, replace(frame, frame=8))

    assert {file.name: file.read_bytes() for file in out.glob("[!.]*")} == {"shot.08.png": b"mine"}
    assert slots.take(8) is None


def test_it_leaves_a_frame_whose_name_another_job_has_taken_over(studio) -> None:
    frame, slots, out = rendered(studio), invited(studio), studio.mount / "out"
    Owners(None).take("ab" * 32, OutputPattern(out, "shot.##", (".png",)), (7,), Existing.OVERWRITE)

    write(studio, frame)

    assert (list(out.glob("[!.]*")), slots.take(7)) == ([], None)


@pytest.mark.parametrize(
    "change", [{"folder": "maps"}, {"folder": ".."}, {"stem": "../shot.#"}, {"stem": ".shot.#"}, {"stem": ""}]
)
def test_it_writes_only_into_the_folder_of_the_submitter_s_slots(studio, change) -> None:
    invited(studio)
    FrameSlots(studio.mount.parent, JOB).create()

    with pytest.raises(OSError, match=r"outside|not valid|No such file"):
        write(studio, replace(rendered(studio), **change))

    assert not list(studio.mount.parent.rglob("*.png"))


def test_a_slot_cannot_name_files_outside_the_destination(studio) -> None:
    slots = invited(studio)
    slots.complete(7, rendered(studio).pixels, {"../maps/wood": ""})

    assert slots.take(7) == FrameSlot()


def test_only_the_finished_frame_of_a_progressive_still_is_written_directly():
    picture = Picture(64, 64, files=("*.png",), has_last_step=True)
    plain = replace(sleeping_job(), frames=(1,), picture=picture, traits=Traits(samples=8))
    still = replace(plain, progressive=Progressive())
    units = Unit(1, 0, 1), Unit(1, 0, 2), Unit(1, 1, 2), Unit(1, 2, 8), Unit(1, 8, 9)
    assert [unit for unit in units if has_frame_files(still, unit)] == [Unit(1, 8, 9)]
    assert [unit for unit in units[:3] if has_frame_files(plain, unit)] == [Unit(1, 0, 2), Unit(1, 1, 2)]
