"""Which files of a folder become a movie or a package, and which folders are refused."""

import os
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from mesh.jobs.kinds.movie.sequences import find_sequences
from mesh.jobs.kinds.movie.sources import NoMovieFrames, folder_frames
from mesh.media.errors import UnreadableFrame
from mesh.media.frames import read_frame
from mesh.media.settings import ViewTransform
from tests.support.charts import write_image

NOISE = np.random.default_rng(1).random((48, 64, 3))


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        ("shot_0001_v2.png shot_0002_v2.png", {"shot_####_v2.png": [1, 2]}),
        ("sq10_sh020_1001_v003.exr", {"sq10_sh020_####_v003.exr": [1001]}),
        ("take1001.7.png", {"take1001.####.png": [7]}),
        ("9_4k.jpg 10_4k.JPG", {"####_4k.jpg": [9, 10]}),
        ("a.-0001.png a.0000.png b-0001.txt .a.0002.png", {"a.####.png": [-1, 0]}),
        ("a-0001.png poster_4k.png a-0001.depth.exr", {"a-####.png": [1]}),
        ("a_1_v1.png a_2_v1.png a_1_v2.png a_2_v2.png", {"a_####_v1.png": [1, 2], "a_####_v2.png": [1, 2]}),
        ("a_1_v1.png a_2_v1.png a_3_v2.png", {"a_####_v1.png": [1, 2], "a_####_v2.png": [3]}),
        ("a.1.exr a.1.passes.exr a.2.passes.exr", {"a.####.exr": [1]}),
        ("a_1_v2.png a_2_v2.png a_1_v2.passes.exr a_2_v2.passes.exr", {"a_####_v2.png": [1, 2]}),
        ("a1_L.png a2_L.png a1.passes.exr a2.passes.exr", {"a####_L.png": [1, 2]}),
        ("a.1.passes.exr a.2.passes.exr", {"a.####.passes.exr": [1, 2]}),
        ("a.1.png a.2.png logo2.jpg", {"a.####.png": [1, 2]}),
        ("a.1.png a.2.png b.1.png", {"a.####.png": [1, 2], "b.####.png": [1]}),
        ("a.1.png a.1.tif a.2.tif", {"a.####.tif": [1, 2], "a.####.png": [1]}),
        ("a1_L.png a2_L.png a1_R.png a2_R.png", {"a####_L.png": [1, 2], "a####_R.png": [1, 2]}),
    ],
)
def test_the_frame_number_is_the_number_that_changes(names, expected):
    assert {str(one): one.frames for one in find_sequences(map(Path, names.split()))} == expected


@pytest.mark.parametrize("pattern", ["b.####.png", "b.#", "b.%04d.png", "b.*.png", "b.####.{exr,png}"])
def test_a_pattern_chooses_one_sequence_of_a_folder(tmp_path, pattern):
    for name in ("a.0001.png", "b.0007.png", "b.0008.png", "bb.0009.png"):
        write_image(tmp_path / name)
    source = folder_frames(tmp_path / pattern)
    assert (source.pattern, list(source.frames)) == ("b.####.png", [7, 8])


def test_two_sequences_are_refused_unless_they_are_one_render_of_the_built_in_renderer(tmp_path):
    write_image(tmp_path / "a.1.png")
    write_image(tmp_path / "a.1.exr")
    with pytest.raises(NoMovieFrames, match=r"a\.####\.exr \(1 frame\) and a\.####\.png \(1 frame\)"):
        folder_frames(tmp_path)
    write_image(tmp_path / "a.1.exr", tags={"DateTime": "1970:01:01 00:00:00"})
    assert folder_frames(tmp_path).pattern == "a.####.png"
    write_image(tmp_path / "a.2.exr")
    with pytest.raises(NoMovieFrames, match=r"a\.####\.exr \(2 frames\)"):
        folder_frames(tmp_path)


def test_a_frame_with_two_files_is_refused(tmp_path):
    write_image(tmp_path / "a.1.png")
    write_image(tmp_path / "a.01.png")
    with pytest.raises(NoMovieFrames, match=r"a\.01\.png and a\.1\.png are the same frame"):
        folder_frames(tmp_path)


@pytest.mark.parametrize("kind", ["png", "jpg", "tif", "exr", "dpx", "tga", "bmp", "webp", "hdr"])
def test_a_truncated_frame_is_refused_under_its_own_name(kind, tmp_path):
    _, cut = (write_image(tmp_path / f"s.{frame}.{kind}", NOISE, "uint8") for frame in (1001, 1002))
    assert folder_frames(tmp_path).frames == [1001, 1002]
    os.truncate(cut, cut.stat().st_size * 9 // 10)
    with pytest.raises(UnreadableFrame, match=rf"s\.1002\.{kind}"):
        folder_frames(tmp_path)


def test_the_end_of_a_jpeg_is_neither_that_of_its_thumbnail_nor_that_of_its_file(tmp_path):
    path = tmp_path / "a.1.jpg"
    Image.fromarray((NOISE * 255).astype(np.uint8)).save(path, comment=b"\xff\xd8\xff\xda\xff\xd9")
    whole = path.read_bytes()
    path.write_bytes(whole + b"what a phone appends")
    assert folder_frames(tmp_path).frames == [1]
    path.write_bytes(whole[: len(whole) // 2].ljust(len(whole), b"\0"))
    with pytest.raises(UnreadableFrame, match="frame 7 cannot be read: its end is missing"):
        read_frame(path, ViewTransform(), tmp_path, name="frame 7")
