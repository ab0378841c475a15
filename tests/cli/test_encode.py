"""What `mesh encode` and `mesh package` make of their source, and what their help offers."""

from pathlib import Path

import pytest

from mesh.errors import ExitCode

pytest_plugins = ("tests.support.cli_fixtures",)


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
    assert text.count("JOB|") == 1


def test_a_movie_that_is_shorter_than_the_requested_range_gets_a_warning(mesh, node):
    mesh("submit", "triangle.gltf", "--frames", "1-4", "--detach")
    encode = ("encode", "triangle", "-o", "a.mp4", "--detach", "--frames")
    assert "triangle has only 3 of the 9 frames" in mesh(*encode, "2-10").err
    assert "has only" not in mesh(*encode, "2-4").err


def test_a_job_whose_name_is_like_a_pattern_is_not_hidden_by_a_scene_file(mesh, node):
    mesh("submit", "triangle.gltf", "--name", "take#", "--detach")
    Path("take2.blend").touch()
    assert "no image matches" not in mesh("encode", "take#", "-o", "a.mp4", "--detach").err


@pytest.mark.parametrize("words", ["encode -o a.mp4", "package --dcp a"])
@pytest.mark.parametrize("source", ["archive/sh040.####.png", "nowhere/sh040.####.png", "archive/sh040"])
def test_a_path_is_never_reported_as_an_unknown_job(mesh, node, words, source):
    Path("archive").mkdir()
    refused = mesh(*words.split(), source)
    assert (refused.code, source in refused.err, "job" in refused.err) == (ExitCode.USAGE, True, False)
