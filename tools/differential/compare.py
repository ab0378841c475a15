"""Compares a folder of images and movies with the one that Blender alone has written."""

from __future__ import annotations

from collections.abc import Iterator
from hashlib import sha256
from pathlib import Path
from typing import Any

import av
import numpy as np
import OpenImageIO

_MOVIES = (".mp4", ".mkv")
_ROUNDING = 1e-4
"""For sums of samples, relative to 1 + the value. An integer format may also be off by one step."""
_CARD_ROUNDING, _CARD_OUTLIERS = 1e-5, 0.001
"""A card adds samples in any order. In this share of the pixels, adaptive sampling may then stop a step apart."""
_DENOISED = 0.005
"""The denoiser spreads such a pixel's difference over its neighbours."""
_BLOCK = 8
_LOSSY = 12
"""Each encoder is off by up to 6. So many steps of 255 may lie between the means of a block in lossy movies."""


def differences(
    reference: Path, delivered: Path, *, is_exact: bool = True, on_card: bool = False
) -> Iterator[str]:
    expected, found = _files(reference), _files(delivered)
    for name in sorted(expected - found):
        yield f"{name} is missing"
    has_movie = any(name.endswith(_MOVIES) for name in expected)
    for name in sorted(found - expected):
        if not (has_movie and name.endswith(".png")):  # the farm keeps a movie's frames
            yield f"{name} is not among Blender's files"
    for name in sorted(expected & found):
        one, other = reference / name, delivered / name
        if name.endswith(_MOVIES):
            problems = _movies(one, other)
        elif name.endswith(".json"):
            problems = iter(() if one.read_bytes() == other.read_bytes() else ("its content differs",))
        elif on_card and is_exact:
            problems = _images_of_card(one, other)
        else:
            problems = _images(one, other, is_exact=is_exact)
        if problem := next(problems, None):
            yield f"{name}: {problem}"


def pixels_in(folder: Path) -> bytes:
    """Return a digest of the folder's images, without their names and metadata."""
    images = (_read_image(folder / name) for name in sorted(_files(folder)))
    found = [
        (facts, [sha256(one.tobytes()).digest() for one in channels.values()]) for facts, channels in images
    ]
    return sha256(repr(found).encode()).digest()


def _files(folder: Path) -> set[str]:
    """On a shared volume, the farm also keeps its receipts there."""
    files = (file.relative_to(folder) for file in folder.rglob("*") if file.is_file())
    return {file.as_posix() for file in files if ".mesh-owners" not in file.parts}


def _facts(expected: dict[str, object], found: dict[str, object]) -> Iterator[str]:
    for name, value in expected.items():
        if found.get(name) != value:
            yield f"its {name} is {found.get(name)} instead of {value}"


def _images(one: Path, other: Path, *, is_exact: bool) -> Iterator[str]:
    (facts, channels), (other_facts, other_channels) = _read_image(one), _read_image(other)
    yield from _facts(facts, other_facts)
    for name, expected in channels.items():
        found = other_channels[name]
        if is_exact:
            allowed = 0
        elif expected.dtype.kind == "f":
            allowed = max(_ROUNDING, np.finfo(expected.dtype).eps) * (1 + np.abs(expected))
        else:
            allowed = 1
        gap = np.abs(expected.astype(float) - found)
        if (wrong := ~(gap <= allowed)).any():
            yield f"{wrong.mean():.1%} of the pixels in {name} differ, by up to {gap.max():.3g}"


def _images_of_card(one: Path, other: Path) -> Iterator[str]:
    (facts, channels), (other_facts, other_channels) = _read_image(one), _read_image(other)
    yield from _facts(facts, other_facts)
    for name, expected in channels.items():
        is_denoised = "Combined" in name and name.replace("Combined", "Noisy Image") in channels
        step = np.spacing(np.abs(expected)) if expected.dtype.kind == "f" else 1
        gap = np.abs(expected.astype(float) - other_channels[name])
        wrong = ~(gap <= np.maximum(step, _DENOISED if is_denoised else _CARD_ROUNDING))
        if wrong.mean() > _CARD_OUTLIERS:
            yield f"{wrong.mean():.1%} of the pixels in {name} differ, by up to {gap.max():.3g}"


def _read_image(path: Path) -> tuple[dict[str, object], dict[str, Any]]:
    """Its properties, and each channel of each part in the type in which it is stored."""
    if not (file := OpenImageIO.ImageInput.open(str(path))):
        return {"state": OpenImageIO.geterror()}, {}
    facts: dict[str, object] = {"state": "readable"}
    channels, part = {}, 0
    while file.seek_subimage(part, 0):
        spec = file.spec()
        facts["size"] = f"{spec.width}x{spec.height}"
        facts["pixel aspect"] = round(spec.get_float_attribute("PixelAspectRatio", 1), 3)
        kinds = [str(spec.channelformat(number)) for number in range(spec.nchannels)]
        # Each read decompresses all channels.
        whole = {kind: file.read_image(part, 0, 0, spec.nchannels, kind) for kind in set(kinds)}
        for number, name in enumerate(spec.channelnames):
            if (pixels := whole[kinds[number]]) is None:
                facts["state"] = file.geterror()
            else:
                channels[f"{spec.get_string_attribute('name')} {name}".strip()] = pixels[
                    ..., number : number + 1
                ]
        part += 1
    file.close()
    facts["list of channels"] = sorted(f"{name} ({pixels.dtype})" for name, pixels in channels.items())
    return facts, channels


def _movies(one: Path, other: Path) -> Iterator[str]:
    (facts, frames), (other_facts, other_frames) = _read_movie(one), _read_movie(other)
    yield from _facts(facts, other_facts)
    is_lossless = facts["codec"] == "ffv1"
    for number, (expected, found) in enumerate(zip(frames, other_frames, strict=True), 1):
        gap = np.abs(expected - found if is_lossless else _block_means(expected - found)).max()
        if gap > (0 if is_lossless else _LOSSY):
            yield f"its frame {number} differs by up to {gap:.0f} of 255"


def _block_means(picture: Any) -> Any:
    rows, columns = (range(0, side, _BLOCK) for side in picture.shape[:2])
    return [picture[y : y + _BLOCK, x : x + _BLOCK].mean(axis=(0, 1)) for y in rows for x in columns]


def _read_movie(path: Path) -> tuple[dict[str, object], list[Any]]:
    try:
        with av.open(str(path)) as container:
            video = container.streams.video[0]
            frames = [frame.to_ndarray(format="rgb24").astype(int) for frame in container.decode(video)]
            return {
                "state": "readable",
                "codec": video.codec_context.name,
                "size": f"{video.codec_context.width}x{video.codec_context.height}",
                "pixel aspect": video.sample_aspect_ratio or 1,
                "frame rate": round(float(video.guessed_rate or 0), 2),
                "number of frames": len(frames),
                "number of streams": len(container.streams),
            }, frames
    except av.FFmpegError as error:
        return {"state": str(error)}, []
