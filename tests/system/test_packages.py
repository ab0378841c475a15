"""Packages as independent programs see them: ClairMeta validates DCPs, and ffmpeg decodes frames and sound."""

from fractions import Fraction

import numpy as np
import pytest

from mesh.media.errors import UnusableMovie
from mesh.media.movie_frames import MovieReader, read_timeline
from mesh.packages.frame_format import ColorModel
from mesh.packages.settings import DcpSettings, ImfSettings, PackageMetadata
from mesh.packages.verifying import verify
from tests.support.packages import Packager, clairmeta_complaints, ffmpeg, hiss, imf_input, noise, pcm
from tests.support.soak import few

pytestmark = pytest.mark.needs("ffmpeg")

XYZ = {
    (255, 255, 255): (3883, 3960, 4092),
    (255, 0, 0): (2817, 2183, 868),
    (0, 255, 0): (2666, 3481, 1747),
    (0, 0, 255): (2050, 1441, 3884),
    (0, 0, 0): (0, 0, 0),
}
"""4095 * (48 * XYZ / 52.37) ^ (1 / 2.6), as in SMPTE ST 428-1, for the primaries of BT.709."""


def bars(size):
    columns = np.array(list(XYZ), np.uint8)[np.arange(size[0]) * len(XYZ) // size[0]]
    return np.broadcast_to(columns, (size[1], size[0], 3))


def assert_verified(folder, *originals):
    found = verify(folder, originals)
    assert (found.errors, found.warnings) == ((), ())


def samples(*source, track=0):
    return ffmpeg(*source, "-map", f"0:a:{track}", "-f", "s24le", "-")


@pytest.fixture(
    scope="module",
    params=few(
        [
            (DcpSettings(), (1920, 1080), 24, 6),
            (DcpSettings("4k", "scope"), (1920, 804), 30, 2),
            (DcpSettings(container="full"), (2048, 1080), 60, 6),
            (DcpSettings(), (2048, 858), 25, 2),
            (DcpSettings(), (3840, 2160), 24, 2),
        ],
        3,
    ),
)
def dcp(request, tmp_path_factory):
    """Two reels of colour bars."""
    settings, size, rate, channels = request.param
    packager, folder = Packager.of(settings, size, rate), tmp_path_factory.mktemp("dcp")
    frames, sound = [packager.encode(bars(size))] * (2 * rate), hiss(0, 96_000, channels)
    metadata = PackageMetadata("Bars & <tone>", "Studio", None, "test", "First cut", "For the lab")
    packager.write(folder, frames, reels=(rate, rate), sounds=[sound], metadata=metadata)
    return packager, folder, frames, sound


def test_clairmeta_passes_a_dcp_and_its_supplement(dcp, tmp_path):
    packager, original, frames, sound = dcp
    assert_verified(original)
    assert clairmeta_complaints(original) == []

    changed = [*frames[:-2], packager.encode(np.zeros((32, 32, 3), np.uint8)), frames[-1]]
    reels = (len(frames) // 2,) * 2
    assert (
        packager.write(tmp_path, changed, reels=reels, sounds=[sound], earlier=[original]).frames == reels[1]
    )
    assert_verified(tmp_path, original)
    assert clairmeta_complaints(tmp_path, original) == []
    (reel,) = tmp_path.glob("*.mxf")
    assert ffmpeg("-i", reel, "-c", "copy", "-f", "rawvideo", "-") == b"".join(changed[reels[0] :])
    assert min(map(len, changed)) >= 16_384


def test_a_dcp_has_the_xyz_values_of_the_standard(dcp):
    packager, folder, _, _ = dcp
    width, height = packager.format.size
    raw = ffmpeg("-i", next(folder.glob("j2c*")), "-frames", 1, "-f", "rawvideo", "-pix_fmt", "xyz12le", "-")
    row = (np.frombuffer(raw, "<u2").reshape(height, width, 3)[height // 2] >> 4).astype(int)
    centres = [width * (2 * bar + 1) // (2 * len(XYZ)) for bar in range(len(XYZ))]
    assert np.abs(row[centres] - list(XYZ.values())).max() <= 1


def test_a_dcp_has_every_sample_of_its_sound(dcp):
    _, folder, _, sound = dcp
    assert {samples("-i", reel) for reel in folder.glob("pcm*")} == {pcm(sound[:48_000]), pcm(sound[48_000:])}


@pytest.mark.parametrize(
    ("settings", "size", "rate"),
    few(
        [
            (DcpSettings(megabits=250), (1998, 1080), 24),
            (ImfSettings(), (1920, 1080), 24),
            (DcpSettings("4k", megabits=250), (3996, 2160), 30),
            (ImfSettings(color=ColorModel.YCBCR, bits=12), (3840, 2160), 60),
        ],
        2,
    ),
)
def test_noise_of_full_size_stays_within_the_bit_rate(tmp_path, settings, size, rate):
    packager = Packager.of(settings, size, rate)
    frame = packager.encode(noise(0, size))
    # In a DCP, one component may take only 80% of the limit.
    assert 0.75 < len(frame) / packager.format.max_bytes <= 1
    packager.write(tmp_path, [frame] * rate, sounds=[hiss(0, 48_000, 2)])
    assert_verified(tmp_path)


@pytest.mark.parametrize(
    ("color", "bits", "size", "pixels"),
    few(
        [
            (ColorModel.RGB, 10, (64, 48), "rgb48le"),
            (ColorModel.YCBCR, 12, (64, 48), "yuv422p12le"),
            (ColorModel.RGB, 12, (4096, 32), "rgb48le"),
            (ColorModel.YCBCR, 10, (1920, 64), "yuv422p10le"),
        ],
        2,
    ),
)
def test_ffmpeg_returns_lossless_imf_exactly_also_through_a_supplement(tmp_path, color, bits, size, pixels):
    packager = Packager.of(ImfSettings(color=color, bits=bits, lossless=True), size)
    images, sounds = [noise(seed, size) for seed in range(8)], [hiss(0, 16_000, 2), hiss(1, 16_000, 6)]

    def check(*folders):
        assert_verified(*folders)
        source = imf_input(*folders)
        raw = ffmpeg(
            *source, "-map", "0:v", "-vsync", "passthrough", "-f", "rawvideo", "-pix_fmt", pixels, "-"
        )
        if color is ColorModel.RGB:
            found, expected = np.frombuffer(raw, "<u2") >> (16 - bits), np.ravel(images) >> (16 - bits)
        else:
            planes = [plane.ravel() for image in images for plane in packager.code_values(image)]
            found, expected = np.frombuffer(raw, "<u2"), np.concatenate(planes)
        assert np.array_equal(found, expected)
        assert [samples(*source, track=track) for track in (0, 1)] == list(map(pcm, sounds))

    first, second = tmp_path / "first", tmp_path / "second"
    packager.write(first, list(map(packager.encode, images)), reels=(5, 3), sounds=sounds)
    check(first)
    images[1], images[3], images[7] = (noise(seed, size) for seed in (10, 11, 12))
    frames = list(map(packager.encode, images))
    assert packager.write(second, frames, reels=(5, 3), sounds=sounds, earlier=[first]).frames == 3
    check(second, first)


def test_ffmpeg_seeks_in_a_track_with_several_index_segments(tmp_path):
    packager = Packager.of(ImfSettings(lossless=True))
    black, last = packager.encode(np.zeros((32, 32, 3), np.uint8)), packager.encode(noise(0))
    packager.write(tmp_path, [black] * 5040 + [last])
    assert_verified(tmp_path)
    assert ffmpeg("-ss", 210, "-i", next(tmp_path.glob("*.mxf")), "-c", "copy", "-f", "rawvideo", "-") == last


@pytest.mark.parametrize(
    ("name", "codec"),
    [
        ("a.mp4", "libx264 -crf 8 -g 20 -bf 2 -pix_fmt yuv420p"),
        ("a.mov", "prores_ks -profile:v 3"),
        ("a.mkv", "libx264 -crf 8 -g 20 -pix_fmt yuv444p -color_range pc"),
        ("a.mxf", "mpeg2video -q 1 -g 12 -bf 2"),
        ("a.avi", "png"),
    ],
)
def test_the_frames_of_a_movie_are_read_in_any_order_with_their_colours(tmp_path, name, codec):
    colors = np.array([(255 - 2 * index, 40 + index, 250) for index in range(100)], np.uint8)
    raw = ("-f", "rawvideo", "-pix_fmt", "rgb24", "-s", "64x48", "-r", "24000/1001", "-i", "-")
    matrix = "scale=out_color_matrix=bt709:flags=accurate_rnd" + ":out_range=pc" * ("pc" in codec.split())
    tags = ("-colorspace", "bt709", "-color_primaries", "bt709", "-color_trc", "bt709")
    data = np.broadcast_to(colors[:, None, None], (100, 48, 64, 3)).tobytes()
    ffmpeg(*raw, "-vf", matrix, *tags, "-c:v", *codec.split(), tmp_path / name, data=data)
    movie = read_timeline(tmp_path / name)
    assert (movie.frames, movie.rate, movie.picture.size) == (100, Fraction(24000, 1001), (64, 48))
    reader = MovieReader(tmp_path / name, movie.rate, movie.start)
    for index in (59, 60, 99, 0, 1, 19, 83, 23):
        pixels = reader.read(index).pixels
        assert np.abs(pixels[24, 32] / np.iinfo(pixels.dtype).max * 255 - colors[index]).max() <= 2


def test_the_white_of_a_movie_stays_white(tmp_path):
    ffmpeg(
        "-f", "lavfi", "-i", "color=white:s=64x48", "-frames", 1, "-pix_fmt", "yuv420p", tmp_path / "a.mp4"
    )
    assert MovieReader(tmp_path / "a.mp4", Fraction(25), Fraction(0)).read(0).pixels.min() == 65535


def test_a_movie_with_a_variable_frame_rate_is_refused(tmp_path):
    gap = ("-vf", "select='not(eq(n,5))'", "-vsync", "vfr")
    ffmpeg("-f", "lavfi", "-i", "testsrc=s=64x48:r=24:d=1", *gap, tmp_path / "a.mkv")
    with pytest.raises(UnusableMovie, match="not evenly spaced"):
        read_timeline(tmp_path / "a.mkv")
