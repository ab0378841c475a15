"""What can be an environment image, and the light it stands for."""

from __future__ import annotations

import io
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from mesh.scenes.panorama import NoPanorama, check_panorama, read_panorama


@pytest.mark.parametrize(
    "head",
    [
        b"#?RADIANCE\n",
        b"#?RGBE\n",
        b"\x76\x2f\x31\x01\x02\x00\x00\x00",
        b"\x89PNG\r\n\x1a\n",
        b"\xff\xd8\xff\xe0",
    ],
)
def test_images_of_the_usual_kinds_may_light_a_scene(tmp_path: Path, head: bytes) -> None:
    (tmp_path / "light").write_bytes(head + bytes(100))
    check_panorama(tmp_path / "light")


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"", "it is empty"),
        (b"version https://git-lfs.github.com/spec/v1\n", "git lfs pull"),
        (b"<!DOCTYPE html><html>", "not in a supported image format"),
        (b"glTF\x02\x00\x00\x00", "not in a supported image format"),
    ],
)
def test_what_is_no_image_is_refused_saying_why(tmp_path: Path, content: bytes, reason: str) -> None:
    (tmp_path / "studio.hdr").write_bytes(content)
    with pytest.raises(NoPanorama, match=reason):
        check_panorama(tmp_path / "studio.hdr")


def test_an_image_that_cannot_be_opened_is_refused(tmp_path: Path) -> None:
    with pytest.raises(NoPanorama, match="Is a directory"):
        check_panorama(tmp_path)


@pytest.mark.parametrize(
    ("mode", "file_format", "code"),
    [
        ("RGB", "PNG", (128,) * 3),
        ("L", "PNG", 128),
        ("RGBA", "TIFF", (128,) * 4),
        ("I;16", "PNG", 128 * 257),
    ],
)
def test_a_picture_made_for_screens_lights_as_it_looks(
    tmp_path: Path, mode: str, file_format: str, code: int | tuple[int, ...]
) -> None:
    Image.new(mode, (4, 2), code).save(tmp_path / "sky", file_format)
    pixels = read_panorama(tmp_path / "sky", "sky.png")
    assert pixels.shape == (2, 4, 3)
    # sRGB: half of the codes are a fifth of the light
    assert pixels == pytest.approx(((128 / 255 + 0.055) / 1.055) ** 2.4, rel=1e-6)


def test_light_is_read_as_it_is(tmp_path: Path) -> None:
    (tmp_path / "sky.hdr").write_bytes(
        b"#?RADIANCE\nFORMAT=32-bit_rle_rgbe\n\n-Y 1 +X 2\n" + bytes([64, 128, 32, 131]) * 2
    )
    pixels = read_panorama(tmp_path / "sky.hdr", "sky.hdr")
    assert pixels[0].tolist() == [[2.0, 4.0, 1.0]] * 2


def test_a_damaged_picture_is_called_as_people_call_it(tmp_path: Path) -> None:
    file = io.BytesIO()
    Image.fromarray(np.random.default_rng(0).integers(0, 255, (64, 64, 3), np.uint8)).save(file, "PNG")
    (tmp_path / "1f3a").write_bytes(file.getvalue()[:2000])
    with pytest.raises(NoPanorama, match=r"^studio\.png cannot be used as an environment: "):
        read_panorama(tmp_path / "1f3a", "studio.png")


def test_a_picture_cannot_fill_the_memory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    Image.new("RGB", (4, 2)).save(tmp_path / "sky.png")
    monkeypatch.setattr("mesh.scenes.panorama.MAX_PIXELS", 7)
    with pytest.raises(NoPanorama, match="it has 4 x 2 pixels, and the maximum is 7"):
        read_panorama(tmp_path / "sky.png", "sky.png")
