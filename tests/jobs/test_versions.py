"""Each submission can have a version folder of its own, and a movie job is collected under its own name."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from mesh.jobs.results.outputs import UnwritableFolder, parse_output
from mesh.jobs.results.versions import in_version, next_version


@pytest.mark.parametrize(
    ("output", "versioned"),
    [
        (None, "renders/v002/"),
        ("out", "out/v002/"),
        ("take#1/", "take#1/v002/"),
        ("out/shot.####", "out/v002/shot.####"),
        ("out/still.png", "out/v002/still.png"),
        ("out/shot.webm", "out/v002/shot.webm"),
    ],
)
def test_the_version_folder_comes_before_the_file_name(output: str | None, versioned: str) -> None:
    assert in_version(output, "v002") == versioned.replace("/", os.sep)


def test_versions_count_on_from_the_highest_and_a_dry_run_reserves_none(tmp_path: Path) -> None:
    output = str(tmp_path / "out" / "shot.####")
    assert (next_version(output, reserve=False), os.listdir(tmp_path)) == ("v001", [])
    assert next_version(output) == "v001"
    (tmp_path / "out" / "V7").mkdir()
    assert [next_version(output), next_version(output)] == ["v008", "v009"]


def test_two_submissions_that_see_the_same_listing_get_different_versions(
    tmp_path: Path, monkeypatch
) -> None:
    monkeypatch.setattr(os, "listdir", lambda _: [])
    assert [next_version(str(tmp_path)), next_version(str(tmp_path))] == ["v001", "v002"]


def test_a_file_in_place_of_the_folder_is_refused(tmp_path: Path) -> None:
    (tmp_path / "out").touch()
    with pytest.raises(UnwritableFolder):
        next_version(str(tmp_path / "out"))


@pytest.mark.parametrize(
    ("name", "frames", "files", "first"),
    [
        ("shot.mp4", 1, "*.mp4", "shot.mp4"),
        ("shot.v2.MOV", 1, "*.mov", "shot.v2.mov"),
        ("shot.mp4", 2, "*.mp4", "shot.mp4.0001.mp4"),
        ("shot.png", 1, "*.png", "shot.png.0001.png"),
    ],
)
def test_a_movie_has_no_frame_number(name: str, frames: int, files: str, first: str) -> None:
    assert parse_output("out", name, (), frames, (files,)).files(1) == (Path("out", first),)
