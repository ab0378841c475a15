"""Which reported paths may be uploaded without asking, and what `--with` adds."""

from __future__ import annotations

import os
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest
import trio

from mesh.api.bodies.missing import MissingState, Source
from mesh.engines.contract import Wish
from mesh.engines.sleep import Sleep
from mesh.jobs.files.extra import NoExtraFile
from mesh.jobs.files.lookup import LocalMatch, look_up
from mesh.jobs.submission import JobWish, prepare
from mesh.services.missing import supplier as supplying
from mesh.services.missing.series import series_of
from mesh.services.missing.sources import Sources


@pytest.fixture
def film(tmp_path: Path) -> Path:
    for name in ("film/shot.any", "film/data/a.csv", "film/data/b.csv", "film/data/.key", "private/key"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
    (tmp_path / "film" / "link").symlink_to(tmp_path / "private" / "key")
    return tmp_path / "film"


@pytest.mark.parametrize(
    ("path", "count", "obstacle"),
    [
        ("film/data/a.csv", 1, None),
        ("film/Data/A.CSV", 1, None),
        ("film/data", 2, None),
        ("film/data/.key", 1, MissingState.OUTSIDE),
        ("film/link", 1, MissingState.OUTSIDE),
        ("private/key", 1, MissingState.OUTSIDE),
        ("film/../private/key", 0, None),
        ("film/none", 0, None),
        ("film/" + "x" * 300, 0, None),
    ],
)
def test_the_rules_for_outside_files_hold_for_reported_paths(
    film: Path, path: str, count: int, obstacle: MissingState | None
) -> None:
    found = look_up(f"{film.parent}/{path}", Source(str(film)), ())

    assert (len(found.files), found.obstacle) == (count, obstacle)


def test_permission_covers_outside_files_but_not_whole_folders(film: Path) -> None:
    private, allowed = film.parent / "private", Source(str(film), allow_outside=True)

    assert look_up(f"{private}/key", Source(str(film)), [str(private)]).obstacle is None
    assert look_up(f"{private}/key", allowed, ()).obstacle is None
    assert look_up(str(private), allowed, ()).obstacle is MissingState.FOLDER
    assert look_up(str(film), allowed, ()).obstacle is MissingState.FOLDER
    assert look_up("/dev/zero", allowed, ()).files == {}
    assert look_up(f"{film}/data/a.csv", None, ()).obstacle is MissingState.OUTSIDE


@pytest.mark.parametrize(
    ("name", "frame", "offset", "others"),
    [
        ("v2_x002.txt", 2, 0, ["v2_x001.txt", "v2_x002.txt", "v2_x010.txt"]),
        ("v2_x002.txt", 1, 1, ["v2_x002.txt", "v2_x010.txt", "v2_x011.txt"]),
        ("v2_x10.txt", 10, 0, ["v2_x1.txt", "v2_x10.txt"]),
        ("v2_x-01.txt", -1, 0, ["v2_x001.txt", "v2_x002.txt", "v2_x010.txt"]),
    ],
)
def test_a_series_has_the_files_of_the_jobs_frames_with_the_same_pattern_inside_the_project(
    film: Path, name: str, frame: int, offset: int, others: list[str]
) -> None:
    for number in ("001", "002", "010", "011", "1", "10"):
        for pattern in ("data/v2_x{}.txt", "data/v2_x{}.key", "data/v2_y{}.txt", "v2_x{}.txt"):
            (film / pattern.format(number)).touch()
    (film / "data/v2_x003.txt").symlink_to(film.parent / "private" / "key")
    (film / "data/v2_x004.txt").mkdir()
    (film / "data/v2_x004.txt/inner").touch()

    *_, series = series_of(f"{film}/data/{name}", frame)

    found = [Path(path).name for one in series.files(range(1, 11), str(film)) for path in one.files]
    assert (series.offset, found) == (offset, others)


def test_sources_are_kept_for_known_trees_only(tmp_path: Path) -> None:
    sources, kept, old = Sources(tmp_path / "sources"), b"k" * 32, b"o" * 32
    for root in (kept, old):
        sources.put(root, Source("/film", allow_outside=True))

    sources.keep_only([kept])

    assert (sources.get(kept), sources.get(old)) == (Source("/film", allow_outside=True), None)


def test_records_that_cannot_be_deleted_do_not_stop_the_clean_up(tmp_path, monkeypatch):
    sources, remove = Sources(tmp_path), Mock(side_effect=PermissionError)
    for root in (b"a" * 32, b"b" * 32):
        sources.put(root, Source("/film", allow_outside=True))
    monkeypatch.setattr("mesh.system.files.remove", remove)

    sources.keep_only([])

    assert remove.call_count == 2


def a_supplier(
    monkeypatch, project: str, uploaded=()
) -> tuple[supplying.MissingFileSupplier, Mock, list[str]]:
    """Return it with its job, and the paths that it adds to the job's recipe."""
    tree = Mock(paths=lambda: set(uploaded), file_map=Mock(lacks=lambda _: False))
    monkeypatch.setattr(supplying, "read_tree", AsyncMock(return_value=tree))
    monkeypatch.setattr(supplying, "extend_tree", AsyncMock(return_value=(b"r" * 32, {})))
    node, recorded = Mock(disk=AsyncMock(), blob_waiters=AsyncMock(), config=Mock(libraries=())), []
    view = Mock(job=b"j" * 32, missing=(), shares=(), durable_on=(), manifest=Mock(engine="blender"))
    supplier = supplying.MissingFileSupplier(
        node, lambda _: view, AsyncMock(wraps=lambda _, paths, _digests, _folders: recorded.extend(paths))
    )
    supplier.remember, supplier._source = AsyncMock(), lambda _: Source(project)
    supplier._left_to_user[view.job] = {}
    return supplier, view, recorded


def test_a_file_that_appears_during_a_rehearsal_is_not_recorded_as_read(film, monkeypatch):
    supplier, view, recorded = a_supplier(monkeypatch, str(film))
    there, late = str(film / "data/a.csv"), film / "late.csv"
    monkeypatch.setattr(supplying, "rehearse", AsyncMock(wraps=lambda *_: late.touch() or {there}))

    trio.run(supplier._answer, view, Source(str(film)), {there: 1, str(late): 1}, set())

    assert recorded == [there]


def test_a_file_of_a_series_stays_recorded_as_it_was_uploaded(monkeypatch):
    supplier, view, recorded = a_supplier(monkeypatch, "/film", uploaded=["/film/1"])

    trio.run(
        supplier._continue_with, view.job, [LocalMatch({"/film/1": "/film/1", "/film/2": "/film/2"})], ()
    )

    assert recorded == ["/film/2"]


def test_absent_files_are_recorded_on_the_share_of_the_project_and_on_no_other(monkeypatch):
    supplier, view, recorded = a_supplier(monkeypatch, r"\\nas\film\shots")
    monkeypatch.setattr(supplying.system_paths, "native", str)
    absent = [r"\\NAS\film\a.csv", r"C:\a.csv", r"\\other\film\a.csv"]

    trio.run(supplier._continue_with, view.job, (), absent)

    assert recorded == absent[:2]


def prepared_with(film: Path, *extra: str) -> list[str]:
    sleep = Sleep()
    wish = Wish(film / "shot.any", sleep.options(), folder=film.parent)
    return [file.tree_path for file in prepare(JobWish(sleep, wish, extra=extra)).files]


def test_with_adds_files_folders_and_patterns_to_a_job_of_any_engine(film: Path) -> None:
    assert prepared_with(film, "data", "private/k*") == ["shot.any", "data/a.csv", "data/b.csv", "key"]


def test_with_must_match_a_file(film: Path) -> None:
    with pytest.raises(NoExtraFile, match=r"--with \*\.abc matches no file"):
        prepared_with(film, "*.abc")


def test_with_names_the_folders_that_it_leaves_out(film: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def scandir(path, original=os.scandir):
        if str(path).endswith("locked"):  # permissions do not stop root
            raise PermissionError(13, "Permission denied", path)
        return original(path)

    def left_out(*extra: str) -> list[str]:
        notes = prepare(JobWish(Sleep(), Wish(film / "shot.any", Sleep().options()), extra=extra)).warnings
        return [Path(note.partition(" is not uploaded")[0]).name for note in notes]

    (film / "data/linked").symlink_to(film.parent / "private")
    (film / "data/locked").mkdir()
    monkeypatch.setattr(os, "scandir", scandir)

    assert left_out("data") == ["linked", "locked"]
    assert left_out("data", "data/linked") == ["locked"]
