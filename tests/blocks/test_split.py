"""Scenes whose files are fetched and unpacked by frame."""

from __future__ import annotations

import random
import shutil
from pathlib import Path

import pytest

from mesh.blocks.config import FetchConfig
from mesh.blocks.errors import NoRoomToUnpack
from mesh.blocks.events import CheckStore, StoreChecked, StoreCheckFailed
from mesh.blocks.fetcher import Fetcher
from mesh.blocks.split import FRAMES_FILE, encode_frame_list, is_placeholder, split_scene
from mesh.blocks.store import BlockStore
from mesh.blocks.survey import survey
from mesh.blocks.tree import TreeEntry
from mesh.model.ids import Digest, NodeId
from mesh.model.scene_parts import MAX_PARTS, FileSelection, SceneParts
from mesh.wire.effects import BlobReady, Fetch, Notify
from tests.support.store_lab import ROOMY, noise

ADA = NodeId(b"a" * 32)
FILES = {"shot": b"shot", "empty": b"", "cache/1": noise(9000, 1), "cache/2": noise(9000, 2)}
RANGES = {"cache/1": (1, 1), "cache/2": (2, 2)}


def put(store, files=FILES, ranges=RANGES):
    files = files | {FRAMES_FILE: encode_frame_list(ranges)}
    return store.put_tree(TreeEntry(name, *store.put_blob([data])) for name, data in files.items())


def fetch(source, target, selection):
    while missing := (found := survey(target, selection.key, selection)).missing:
        target.save([(part, source.get_data(part.digest)) for part in missing])
    return found.parts


def test_a_node_gets_the_common_files_first_and_a_placeholder_for_each_other(tmp_path: Path) -> None:
    folder = tmp_path / "scenes/shot"
    with BlockStore(tmp_path / "a", ROOMY) as source, BlockStore(tmp_path / "b", ROOMY) as store:
        root = put(source)

        assert fetch(source, store, FileSelection(root, ADA)) == SceneParts(((1, 1), (2, 2)), here=0)
        store.materialise(root, folder, link=True, parts=0)
        assert [name for name in FILES if is_placeholder(str(folder / name))] == ["cache/1", "cache/2"]

        fetch(source, store, FileSelection(root, ADA, 1))
        store.materialise(root, folder, link=True, parts=0b10)

        assert [(folder / name).read_bytes() for name in FILES] == [b"shot", b"", b"", FILES["cache/2"]]
        assert survey(store, root, FileSelection(root, ADA)).parts.here == 0b10
        assert survey(store, root).missing


def test_a_later_version_never_takes_over_a_placeholder(tmp_path: Path) -> None:
    with BlockStore(tmp_path / "store", ROOMY) as store:
        first, second = put(store), put(store, ranges={})
        store.materialise(first, tmp_path / "1", parts=0)

        store.materialise(second, tmp_path / "2", earlier=(tmp_path / "1", first))

    assert (tmp_path / "2/cache/1").read_bytes() == FILES["cache/1"]


def test_a_long_cache_is_grouped_so_that_each_frame_still_gets_its_files() -> None:
    ranges = {f"{frame:04d}": (frame - 1, frame + 1) for frame in range(3000)} | {"unused": (1, 0)}
    entries = [TreeEntry(name, Digest(bytes(32)), 1) for name in ranges]

    split = split_scene(entries, encode_frame_list(ranges))

    names = {entry.path for entry in split.files_of(SceneParts(split.ranges).read_by(2000))}
    assert len(split.parts) <= MAX_PARTS
    assert not split.common
    assert {"1999", "2000", "2001"} <= names
    assert len(names) <= 6


@pytest.mark.parametrize(
    "text", [b"", b"[]", b'{"parts": [[1, "2", []]]}', b'{"parts": [[1, 2, [[]]]]}', b"[" * 9999]
)
def test_with_a_malformed_list_all_files_are_common(text: bytes) -> None:
    entries = [TreeEntry("a", Digest(bytes(32)), 1)]

    assert (split_scene(entries, text).common, split_scene(entries, text).parts) == (entries, ())


def test_a_caller_that_wants_the_whole_scene_is_not_answered_with_its_common_files() -> None:
    fetcher, root = Fetcher(ADA, FetchConfig(), random.Random(1)), Digest(b"r" * 32)
    fetcher.handle(Fetch(root, (), selection=FileSelection(root, ADA)), 0.0)
    fetcher.handle(Fetch(root, ()), 0.0)

    assert fetcher.handle(StoreCheckFailed(root, "no room", is_postponed=True), 0.0) == [CheckStore(root)]
    (again,) = fetcher.handle(StoreChecked(root, (), SceneParts(((1, 1),), here=0)), 0.0)

    assert (again, again.selection) == (CheckStore(root), None)
    whole = SceneParts(((1, 1),), here=1)
    assert fetcher.handle(StoreChecked(root, (), whole), 0.0) == [Notify(BlobReady(root, whole))]


def test_a_part_that_does_not_fit_keeps_its_placeholder(tmp_path: Path, monkeypatch) -> None:
    with BlockStore(tmp_path / "store", ROOMY) as store:
        root = put(store)
        store.pin(b"job", root)
        store.materialise(root, tmp_path / "shot", parts=0)
        full = shutil.disk_usage(tmp_path)._replace(free=100)
        monkeypatch.setattr(shutil, "disk_usage", lambda _folder: full)

        with pytest.raises(NoRoomToUnpack):
            store.materialise(root, tmp_path / "shot", parts=0b01)

    assert is_placeholder(str(tmp_path / "shot/cache/1"))
