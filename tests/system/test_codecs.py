"""Debian's ffmpeg decodes what `mesh.media` encodes in segments."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from itertools import cycle, islice
from pathlib import Path

import numpy as np
import pytest

from mesh.media.codecs import AUDIO_CODECS, ENCODERS, Container, VideoCodec
from mesh.media.conversion import SourceImage
from mesh.media.encoding import encode_segment, join
from mesh.media.settings import PRESETS, MovieSettings, ViewTransform, settings_for
from mesh.media.sound.planning import plain_mix
from tests.system.movies import SIZE, Decoded, card, number_on, patch_error, write_click

pytestmark = pytest.mark.needs("ffmpeg", "ffprobe")

RATE = Fraction(24000, 1001)
SEGMENTS = (range(8), range(8, 16), range(16, 17))
FRAMES, CLICK = 17, 0.5
EXPECTED = {
    "review": (".mp4", "h264", "avc1", "yuv420p", "aac"),
    "h265": (".mp4", "hevc", "hvc1", "yuv420p10le", "aac"),
    "prores422": (".mov", "prores", "apch", "yuv422p10le", "pcm_s24le"),
    "prores4444": (".mov", "prores", "ap4h", "yuva444p12le", "pcm_s24le"),
    "dnxhr": (".mov", "dnxhd", "AVdh", "yuv422p10le", "pcm_s24le"),
    "webm": (".webm", "vp9", "[0][0][0][0]", "yuv420p", "opus"),
}


def encoded(folder, settings, picture=card, channels=2):
    """Each segment gets another number of threads, as on different nodes."""
    paths = [folder / f"{index}{settings.extension}" for index in range(len(SEGMENTS))]
    for threads, (path, numbers) in enumerate(zip(paths, SEGMENTS, strict=True), 1):
        images = (SourceImage("card", picture(number), ViewTransform()) for number in numbers)
        encode_segment(images, path, settings, size=SIZE, threads=threads)
    sound = write_click(folder / "click.wav", FRAMES / RATE, CLICK, 44_100, channels)
    movie = folder / f"movie{settings.extension}"
    join(paths, FRAMES, ([sound], plain_mix(sound)), movie, settings, lambda _: None)
    return Decoded(movie)


def assert_right(movie):
    assert [number_on(picture) for picture in movie.pictures] == list(range(FRAMES))
    assert max(map(patch_error, movie.pictures)) <= 2
    assert movie.rate == RATE
    assert np.diff(movie.times()) == pytest.approx(float(1 / RATE), abs=1e-3)
    assert abs(movie.click() - CLICK) < 1 / RATE


@pytest.mark.parametrize("preset", PRESETS)
def test_a_preset_has_the_right_frames_colours_times_and_sound(preset, tmp_path):
    extension, *codecs = EXPECTED[preset]
    movie = encoded(tmp_path, settings_for(Path(f"a{extension}"), preset, RATE))
    assert_right(movie)
    video = [movie.video[key] for key in ("codec_name", "codec_tag_string", "pix_fmt")]
    assert [*video, movie.audio["codec_name"]] == codecs
    tags = [movie.video[f"color_{tag}"] for tag in ("primaries", "transfer", "space", "range")]
    assert tags == ["bt709", "bt709", "bt709", "tv"]
    start, tolerance = (
        (movie.times()[0], 1e-3) if extension == ".webm" else (0, 1e-6)
    )  # WebM stores milliseconds
    assert movie.times() == pytest.approx([start + float(n / RATE) for n in range(FRAMES)], abs=tolerance)


def test_prores_4444_keeps_transparency_and_surround_sound(tmp_path):
    def translucent(number):
        return np.dstack([card(number), np.full(SIZE[::-1], 100, np.uint8)])

    movie = encoded(tmp_path, settings_for(Path("a.mov"), "prores4444", RATE), translucent, channels=6)
    assert_right(movie)
    assert np.abs(movie.pictures[..., 3].astype(int) - 100).max() <= 1
    assert movie.audio["channels"] == 6


def pairs(container):
    """Each of its video and audio codecs is in at least one pair."""
    video = [codec for codec in VideoCodec if container in ENCODERS[codec].containers]
    audio = AUDIO_CODECS[container]
    return islice(zip(cycle(video), cycle(audio), strict=True), max(len(video), len(audio)))


@pytest.mark.parametrize(
    ("container", "codec", "audio"), [(one, *pair) for one in Container for pair in pairs(one)]
)
def test_every_codec_works_in_each_of_its_containers(container, codec, audio, tmp_path):
    profile = 4 if codec is VideoCodec.PRORES_4444 else 3
    settings = MovieSettings(container, codec, prores_profile=profile, audio=audio)
    assert_right(encoded(tmp_path, settings.at_rate(RATE)))


@pytest.mark.parametrize("codec", [VideoCodec.H264, VideoCodec.H265, VideoCodec.VP9, VideoCodec.AV1])
@pytest.mark.parametrize("change", [{"crf": 0}, {"video_kbps": 2000}, {"deep": True}], ids=str)
def test_other_qualities_can_be_joined(codec, change, tmp_path):
    settings = replace(MovieSettings(Container.MATROSKA, codec), **change)
    assert_right(encoded(tmp_path, settings.at_rate(RATE)))
