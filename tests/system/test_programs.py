"""Renderers from Debian behind templates in mesh.toml: pictures by POV-Ray, and a movie of them by ffmpeg."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest

from mesh.errors import ExitCode
from tests.integration.test_commands import mesh_command
from tools.harness.processes import running_mesh

SETTINGS = """
[engines.command.povray]
run = [
    "povray", "+I{scene}", "+O{output}", "+W{width}", "+H{height}", "+K{frame}", "+L{folder}", "+WT{threads}",
    "+Q{quality}", "-D",
]
output = ".png"
[engines.command.povray.arguments]
quality = { from = 0, to = 11, default = 9 }

[engines.command.movie]
run = ["ffmpeg", "-framerate", "{fps}", "-i", "{folder}/ball.%04d.png", "-pix_fmt", "yuv420p", "{output}"]
output = ".mp4"
[engines.command.movie.arguments]
fps = { from = 1, to = 120, default = 24 }
"""

SCENE = """
#version 3.7;
global_settings { assumed_gamma 1.0 }
#include "colours.inc"
camera { location <0, 1, -4> look_at 0 }
light_source { <2, 4, -3> rgb 1 }
sphere { <clock * 0.2 - 0.6, 0, 0>, 1 pigment { Tint } }
"""

FRAMES = 4


def pixels(picture: Path) -> bytes:
    """Of a PNG, whose file also holds when it was written."""
    from PIL import Image

    with Image.open(picture) as image:
        assert image.size == (64, 48)
        return image.convert("RGB").tobytes()


@pytest.mark.needs("povray", "ffmpeg", "ffprobe")
def test_frames_by_one_program_become_a_movie_by_another(tmp_path: Path) -> None:
    scene = tmp_path / "ball.pov"
    scene.write_text(SCENE)
    (tmp_path / "colours.inc").write_text("#declare Tint = rgb <1, 0.2, 0.1>;")
    for name in ("ada", "grace"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "mesh.toml").write_text(SETTINGS)
    command = ("--engine", "command", "--template")
    with running_mesh(tmp_path, ("ada", "grace")):
        home = tmp_path / "ada"
        # when two nodes render a scene with all that belongs to it
        done = mesh_command(
            home,
            *("submit", str(scene), *command, "povray", "--with", "*.inc", "--frames", f"1-{FRAMES}"),
            *("--resolution", "64x48", "-o", str(tmp_path / "frames")),
        )
        assert done.returncode == ExitCode.DONE, done.stderr
        # and a movie is made of its frames
        first = tmp_path / "frames" / "ball.0001.png"
        done = mesh_command(
            home,
            *("submit", str(first), *command, "movie", "--with", "ball.*.png", "--set", "fps=12"),
            *("-o", str(tmp_path / "ball.mp4")),
        )
        assert done.returncode == ExitCode.DONE, done.stderr
    # then each frame is what the program makes alone
    for frame in range(1, FRAMES + 1):
        alone = tmp_path / "alone.png"
        subprocess.run(
            ["povray", f"+I{scene}", f"+O{alone}", "+W64", "+H48", f"+K{frame}", f"+L{tmp_path}", "-D"],
            cwd=tmp_path,
            capture_output=True,
            check=True,
        )
        assert pixels(tmp_path / "frames" / f"ball.000{frame}.png") == pixels(alone)
    # and the movie has them all
    asked = [
        "ffprobe",
        "-v",
        "error",
        "-count_frames",
        "-show_streams",
        "-of",
        "json",
        str(tmp_path / "ball.mp4"),
    ]
    (stream,) = json.loads(subprocess.run(asked, capture_output=True, check=True).stdout)["streams"]
    assert (stream["nb_read_frames"], stream["r_frame_rate"]) == (str(FRAMES), "12/1")
