"""A frame of a movie is the same wherever a node starts to read."""

import struct
from contextlib import suppress
from fractions import Fraction
from itertools import permutations

import av
import numpy as np
import pytest
from av.stream import Disposition
from PIL import Image

from mesh.cli.rendering.source import report_source
from mesh.control.packages import ImfSettings, PackageRequest
from mesh.jobs.kinds.package.checking import check_package
from mesh.media.description import SourceOverrides
from mesh.media.errors import UnsettledSource, UnusableMovie
from mesh.media.movie_frames import MovieReader, read_timeline

BLOCKS = np.random.default_rng(0).integers(0, 255, (16, 16, 3), np.uint8).repeat(4, 0).repeat(4, 1)


def write_movie(path, codec, frames, **options):
    with av.open(str(path), "w") as movie:
        stream = movie.add_stream(codec, 25, {"g": "12", **options})
        encoder = stream.codec_context
        encoder.width = encoder.height = 64
        encoder.pix_fmt = encoder.codec.video_formats[0].name
        for index in frames:
            frame = av.VideoFrame.from_ndarray(np.roll(BLOCKS, index, 1), "rgb24")
            frame.pts = index
            movie.mux(stream.encode(frame))
        movie.mux(stream.encode(None))
    return path


def join(output, *clips):
    with av.open(str(output), "w") as joined:
        for path in clips:
            with av.open(str(path)) as part:
                if path == clips[0]:
                    stream = joined.add_stream_from_template(part.streams.video[0])
                for packet in (one for one in part.demux() if one.size):
                    packet.stream = stream
                    joined.mux(packet)
    return output


def shown(path, indices):
    timeline = read_timeline(path)
    reader = MovieReader(path, timeline.rate, timeline.start)
    return [reader.read(index).shown(keep_alpha=False) for index in indices]


@pytest.mark.parametrize(
    ("name", "codec", "b_frames"), [("a.ts", "mpeg4", "0"), ("a.mpg", "mpeg1video", "2")]
)
def test_streams_without_an_index_are_read_in_any_order(tmp_path, name, codec, b_frames):
    path = write_movie(tmp_path / name, codec, range(40), bf=b_frames)
    assert np.array_equal(shown(path, range(39, 19, -1)), shown(path, range(40))[:19:-1])


def test_a_clip_after_a_slate_keeps_its_fields_and_its_pixel_aspect(tmp_path):
    slate = write_movie(tmp_path / "slate.ts", "libx264", range(10), bf="0")
    clip = write_movie(tmp_path / "clip.ts", "libx264", range(10, 20), bf="0", flags="+ildct", sar="64/45")
    join(tmp_path / "joined.mkv", slate, clip)
    expected = shown(clip, (5, 6)) + shown(slate, (5,))
    assert np.array_equal(shown(tmp_path / "joined.mkv", (15, 16, 5)), expected)
    for overrides, aspects in (
        (SourceOverrides(), [Fraction(64, 45), 1]),
        (SourceOverrides(aspect=2), [2, 2]),
    ):
        reader = MovieReader(tmp_path / "joined.mkv", Fraction(25), Fraction(0), overrides)
        assert [reader.read(index).aspect for index in (10, 9)] == aspects


@pytest.mark.parametrize("kinds", list(permutations(("interlaced=0", "tff=1", "bff=1"), 2)), ids="+".join)
def test_joined_clips_look_as_they_do_alone_in_any_order(tmp_path, kinds):
    clips = [
        write_movie(tmp_path / f"{at}.ts", "libx264", range(at, at + 10), bf="0", x264opts=kind)
        for at, kind in zip((0, 10), kinds, strict=True)
    ]
    expected = [shown(clip, [5])[0] for clip in clips]
    assert np.array_equal(shown(join(tmp_path / "joined.mkv", *clips), (5, 15)), expected)


def test_a_short_slate_in_a_transport_stream_keeps_its_pixel_aspect(tmp_path):
    slate = write_movie(tmp_path / "slate.ts", "libx264", range(2), bf="0")
    clip = write_movie(tmp_path / "clip.ts", "libx264", range(2, 10), bf="0", sar="2")
    path = join(tmp_path / "joined.ts", slate, clip)
    reader = MovieReader(path, Fraction(25), read_timeline(path).start)
    assert [reader.read(index).aspect for index in (1, 2)] == [1, 2]


def test_a_transport_stream_with_missing_data_is_refused(tmp_path):
    path = write_movie(tmp_path / "a.ts", "libx265", range(4), g="1")
    whole = path.read_bytes()
    with av.open(str(path)) as movie:
        end = [packet.pos for packet in movie.demux()][3]
    assert len(shown(path, range(4))) == 4
    for data, reason in (
        (whole[:-300], "incomplete"),
        (whole[: end - 5 * 188] + whole[end - 4 * 188 :], "missing"),
    ):
        path.write_bytes(data)
        with pytest.raises(UnusableMovie, match=f"is {reason}"):
            shown(path, range(4))


@pytest.mark.parametrize(
    ("codec", "options"),
    [
        ("libx265", {"g": "1"}),
        ("libx265", {"x265-params": "keyint=4:min-keyint=4:b-adapt=0:qp=1:hash=1"}),
        ("libx264", {"g": "1", "slices": "2", "coder": "cavlc"}),
        ("mpeg2video", {"g": "1"}),
    ],
)
def test_a_transport_stream_that_is_cut_between_packets_gives_no_damaged_frame(tmp_path, codec, options):
    path = write_movie(tmp_path / "a.ts", codec, range(5), **options)
    whole, expected = path.read_bytes(), shown(path, range(5))
    with av.open(str(path)) as movie:
        cuts = range([one.pos for one in movie.demux()][4] + 188, len(whole), 188)
    assert cuts
    for cut in cuts:
        path.write_bytes(whole[:cut])
        with suppress(UnusableMovie):
            assert np.array_equal(shown(path, range(5)), expected), cut


def test_h265_with_a_hole_from_a_failed_copy_is_refused(tmp_path):
    path = write_movie(tmp_path / "a.mp4", "libx265", range(2))
    assert read_timeline(path).frames == 2
    with av.open(str(path)) as movie, path.open("r+b") as file:
        packet = next(movie.demux())
        file.seek(packet.pos + packet.size - 600)
        file.write(bytes(512))
    with pytest.raises(UnusableMovie, match="data is missing"):
        read_timeline(path)


@pytest.mark.parametrize("name", ["a.mp4", "a.ts"])
def test_a_wrong_matrix_tag_that_ffmpeg_rejects_can_be_overridden(tmp_path, name):
    overrides, pictures = SourceOverrides(colorspace="rec709"), []
    for matrix in ("bt709", "bt2020c"):
        path = write_movie(tmp_path / name, "libx265", range(3), colorspace=matrix)
        movie = read_timeline(path, overrides)
        pictures.append(MovieReader(path, movie.rate, movie.start, overrides).read(1).pixels)
    assert np.array_equal(*pictures)
    with pytest.raises(UnsettledSource, match="add --source-colorspace rec709"):
        read_timeline(path)


def box(kind, *numbers):
    return struct.pack(f">I4s{len(numbers)}I", 8 + 4 * len(numbers), kind, *numbers)


def describe_clips(path, *boxes):
    """Give a movie one sample description for each box, as QuickTime does for each clip that it joins."""
    data = bytearray(path.read_bytes())
    start = data.rindex(b"stsd") + 12
    size = int.from_bytes(data[start : start + 4])
    entries = b"".join((size + len(one)).to_bytes(4) + data[start + 4 : start + size] + one for one in boxes)
    data[start - 4 : start + size] = len(boxes).to_bytes(4) + entries
    for kind in (b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd"):
        at = data.rindex(kind)
        data[at - 4 : at] = (int.from_bytes(data[at - 4 : at]) + len(entries) - size).to_bytes(4)
    path.write_bytes(data)
    return path


@pytest.mark.parametrize(("name", "codec"), [("a.mp4", "libx264"), ("a.mov", "prores")])
def test_clips_whose_sample_descriptions_differ_in_pixel_aspect_are_refused(tmp_path, name, codec):
    path, wide = tmp_path / name, box(b"pasp", 2, 1)
    describe_clips(write_movie(path, codec, range(2)), wide, box(b"pasp", 4, 2))
    assert read_timeline(path).picture.aspect == 2
    describe_clips(write_movie(path, codec, range(2)), wide, b"")
    with pytest.raises(UnsettledSource, match="different pixel aspects"):
        read_timeline(path)
    assert read_timeline(path, SourceOverrides(aspect=3)).picture.aspect == 3


def test_prores_frames_that_state_different_shapes_are_refused(tmp_path):
    path = write_movie(tmp_path / "a.mov", "prores", range(2))
    data = bytearray(path.read_bytes())
    data[data.index(b"icpf") + 17], data[data.rindex(b"icpf") + 17] = 0x20, 0x30  # 4:3 and 16:9
    path.write_bytes(data)
    with pytest.raises(UnsettledSource, match="different pixel aspects"):
        read_timeline(path)


@pytest.mark.parametrize("name", ["joined.mp4", "joined.ts"])
@pytest.mark.parametrize("codec", ["libx264", "libx265"])
def test_the_pixel_aspect_changes_at_the_join_of_clips_with_b_frames(tmp_path, name, codec):
    first = write_movie(tmp_path / "a.ts", codec, range(10, 16), sar="2")
    second = write_movie(tmp_path / "b.ts", codec, range(16, 22), sar="118/81")
    path = join(tmp_path / name, first, second)
    reader = MovieReader(path, Fraction(25), read_timeline(path).start)
    assert [reader.read(index).aspect for index in (5, 6, 11, 7, 0)] == [2, *[Fraction(118, 81)] * 3, 2]


@pytest.mark.parametrize("height", [64, 36])
def test_a_clean_aperture_is_reported(tmp_path, capsys, height):
    path = write_movie(tmp_path / "a.mov", "prores", range(2))
    describe_clips(path, box(b"clap", 128, 2, height, 1, 0, 1, 0, 1))
    report_source(check_package(PackageRequest(path, tmp_path / "imf", ImfSettings()), None).source, [])
    assert (f"clean aperture of 64x{height} is ignored" in capsys.readouterr().err) == (height < 64)


@pytest.mark.parametrize(
    ("crop", "size"), [(b"\xaa\x81\x08", (64, 56)), (b"\xcc\x81\x02", (62, 64)), (b"\xbb\x81\x00", None)]
)
def test_the_crop_of_a_matroska_file_counts_as_its_aperture(tmp_path, crop, size):
    path = write_movie(tmp_path / "a.mkv", "ffv1", range(2))
    assert read_timeline(path).aperture is None

    unknown_display_unit = b"\x54\xb2\x81\x04"
    path.write_bytes(path.read_bytes().replace(unknown_display_unit, b"\x54" + crop, 1))
    assert read_timeline(path).aperture == size


def test_the_enabled_video_track_is_read(tmp_path):
    with av.open(str(tmp_path / "a.mov"), "w") as movie:
        tracks = [movie.add_stream("png", 25, width=size, height=size, pix_fmt="rgb24") for size in (16, 64)]
        tracks[1].disposition = Disposition.default.value
        for track in tracks:
            movie.mux(track.encode(av.VideoFrame.from_ndarray(BLOCKS, "rgb24")) + track.encode(None))
    assert np.array_equal(shown(tmp_path / "a.mov", [0]), [BLOCKS])


def test_the_transparent_colour_of_a_palette_is_not_shown(tmp_path):
    image = Image.frombytes("P", (2, 1), b"\0\1")
    image.putpalette([255, 0, 0, 0, 255, 0])
    image.save(tmp_path / "a.png", transparency=0)
    with av.open(str(tmp_path / "a.png")) as source, av.open(str(tmp_path / "a.mov"), "w") as movie:
        packet = next(source.demux())
        packet.stream = movie.add_stream_from_template(source.streams.video[0])
        movie.mux(packet)
    assert shown(tmp_path / "a.mov", [0])[0].tolist() == [[[0, 0, 0], [0, 255, 0]]]
