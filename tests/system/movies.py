"""Test frames and sounds for movies, and Debian's ffmpeg as the independent judge of the result."""

from __future__ import annotations

import json
import subprocess
import wave
from fractions import Fraction

import numpy as np

SIZE = (256, 128)
PATCHES = [(200, 40, 40), (40, 200, 40), (40, 40, 200), (0, 0, 0), (255, 255, 255), (128, 128, 128)]


def card(number):
    """A frame that shows its number as eight bits in the top half, and colour patches in the bottom half."""
    pixels = np.zeros((SIZE[1], SIZE[0], 3), np.uint8)
    pixels[:64] = (((number >> np.arange(8)) & 1) * 255).repeat(32)[None, :, None]
    pixels[64:, : 32 * len(PATCHES)] = np.repeat(PATCHES, 32, axis=0)
    return pixels


def number_on(pixels):
    return int(((pixels[32, 16::32, 1] > 127) << np.arange(8)).sum())


def patch_error(pixels):
    return np.abs(pixels[96, 16 : 32 * len(PATCHES) : 32, :3].astype(int) - PATCHES).max()


def write_click(path, seconds, at, rate=48_000, channels=2):
    samples = np.zeros((round(seconds * rate), channels), "<i2")
    samples[round(at * rate) :][:8] = 30_000
    with wave.open(str(path), "wb") as file:
        file.setparams((channels, 2, rate, 0, "NONE", ""))
        file.writeframes(samples.tobytes())
    return path


def _run(program, *arguments):
    done = subprocess.run(
        [program, "-v", "error", *arguments], capture_output=True, check=False, stdin=subprocess.DEVNULL
    )
    assert (done.returncode, done.stderr) == (0, b""), done.stderr.decode()
    return done.stdout


class Decoded:
    """A movie as ffprobe and ffmpeg see it."""

    def __init__(self, path):
        entries = "stream:format=format_name:frame=media_type,best_effort_timestamp_time"
        facts = json.loads(_run("ffprobe", path, "-show_entries", entries, "-of", "json"))
        streams = {stream["codec_type"]: stream for stream in facts["streams"]}
        self.path, self.container = path, facts["format"]["format_name"]
        self.video, self.audio = streams["video"], streams.get("audio")
        self._frames = facts["frames"]
        exact = "scale=flags=accurate_rnd+full_chroma_int"
        raw = _run(
            *("ffmpeg", "-i", path, "-vf", exact, "-fps_mode", "passthrough", "-enc_time_base", "-1"),
            *("-pix_fmt", "rgba", "-f", "rawvideo", "-"),
        )
        self.pictures = np.frombuffer(raw, np.uint8).reshape(-1, self.video["height"], self.video["width"], 4)

    @property
    def rate(self):
        return Fraction(self.video["r_frame_rate"])

    def times(self, kind="video"):
        return [float(one["best_effort_timestamp_time"]) for one in self._frames if one["media_type"] == kind]

    def samples(self):
        """The first channel at 48 kHz."""
        raw = _run("ffmpeg", "-i", self.path, "-af", "pan=mono|c0=c0", "-ar", "48000", "-f", "f32le", "-")
        return np.frombuffer(raw, np.float32)

    def click(self):
        """The seconds from the first picture to the loudest sample."""
        return np.abs(self.samples()).argmax() / 48_000 + self.times("audio")[0] - self.times()[0]
