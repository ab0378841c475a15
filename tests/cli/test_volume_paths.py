"""Every command that names project files accepts the paths that other systems have for a shared volume."""

from __future__ import annotations

from pathlib import Path

import pytest

from mesh.errors import ExitCode
from mesh.jobs.kinds.bake.submitting import CannotBake
from tests.support.command_line import files
from tests.support.joining_writer import JoiningWriter

pytest_plugins = ("tests.support.cli_fixtures",)


@pytest.fixture(autouse=True)
def volume(home):
    """The working folder is P: on Windows."""
    home.config_file.parent.mkdir(parents=True, exist_ok=True)
    home.config_file.write_text(f"[[paths]]\nname = 'projects'\nlinux = '{Path.cwd()}'\nwindows = 'P:\\'\n")


def test_a_job_file_and_an_archive_are_found_on_the_volume(mesh, node, monkeypatch):
    monkeypatch.setattr("mesh.jobs.inputs.archives.writing.WriterClient", JoiningWriter)
    monkeypatch.setattr("mesh.control.client.Client.has_volumes", lambda _: False)  # the fake reads no files
    Path("job.toml").write_text("file = 'P:\\triangle.gltf'\ndetach = true")
    for command in (
        r"submit P:\job.toml",
        r"archive triangle P:\a.zip",
        r"verify P:\a.zip",
        r"submit P:\a.zip --detach",
    ):
        outcome = mesh(*command.split())
        assert outcome.code == ExitCode.DONE, outcome.err
    assert files() == ["a.zip", "job.toml"]
    assert [request.name for request in node.requests] == ["triangle", "triangle"]


def test_a_bake_translates_the_paths_in_its_scene(mesh, monkeypatch):
    wishes = []

    def prepare(job):
        wishes.append(job.wish)
        raise CannotBake(engine="blender")

    monkeypatch.setattr("mesh.cli.rendering.bake.prepare_bake", prepare)
    mesh("bake", r"P:\shot.blend")
    (wish,) = wishes
    assert wish.scene == Path.cwd() / "shot.blend"
    assert [volume.name for volume in wish.volumes] == ["projects"]


@pytest.mark.parametrize(
    "command",
    [
        r"submit Q:\a.gltf",
        r"submit Q:\job.toml",
        r"submit Q:\a.zip",
        r"submit triangle.gltf -o Q:\out",
        r"submit triangle.gltf --movie Q:\a.mp4",
        r"submit triangle.gltf --environment Q:\a.hdr",
        r"submit triangle.gltf --ocio Q:\a.ocio",
        r"bake a.blend -o Q:\b.blend",
        r"collect triangle -o Q:/out",
        r"encode Q:\frames -o a.mp4",
        r"encode triangle -o a.mp4 --sound Q:\a.wav",
        r"package Q:\frames --dcp out",
        r"package triangle --dcp Q:\out",
    ],
)
def test_a_drive_that_is_not_listed_is_refused(mesh, command):
    outcome = mesh(*command.split())
    assert outcome.code == ExitCode.USAGE
    assert "is a Windows path. Add Q: to [[paths]] in mesh.toml" in outcome.err
    assert files() == []


def test_a_share_that_is_not_listed_is_refused_with_its_line(mesh):
    Path("job.toml").write_text("file = 'triangle.gltf'\n" + r"output = '\\nas\film\out'")
    outcome = mesh("submit", "job.toml", "--detach")
    assert outcome.code == ExitCode.USAGE
    assert r"job.toml, line 2: \\nas\film\out is a Windows path. Add \\nas\film to [[paths]]" in outcome.err
