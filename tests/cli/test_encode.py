"""What `mesh encode` and `mesh package` make of their source, and what their help offers."""

from pathlib import Path

import pytest

from mesh.cli.rendering.encode import _with_view
from mesh.errors import ExitCode
from mesh.jobs.kinds.movie.sources import FrameSource
from mesh.jobs.kinds.movie.wish import MovieWish
from mesh.model.look import View
from mesh.model.traits import Picture

pytest_plugins = ("tests.support.cli_fixtures",)


@pytest.mark.parametrize(
    ("job", "chosen", "view"),
    [(b"job", None, View.STANDARD), (b"job", "agx", View.AGX), (None, None, View.AGX)],
)
def test_the_view_of_exr_frames_that_have_none(job, chosen, view):
    source = FrameSource("shot", (1,), Picture(32, 32, files=("*.exr",)), job=job)
    assert _with_view(source, MovieWish(Path("shot.mp4")), chosen).view.view is view


def test_a_single_file_is_not_reported_as_an_unknown_job(mesh, node):
    Path("master.mov").touch()
    refused = mesh("encode", "master.mov", "-o", "review.mp4")
    assert refused.code == ExitCode.USAGE
    assert "master.mov: it is a single file" in refused.err
    assert "No job is called" in mesh("encode", "missing", "-o", "review.mp4").err


@pytest.mark.parametrize("command", ["encode", "package"])
def test_the_help_does_not_speak_of_image_files_that_are_never_written(mesh, command):
    text = mesh(command, "--help").out
    assert "PNGs" not in text
    assert "--exr-bits" not in text
    assert text.count("JOB|FOLDER") == 1
