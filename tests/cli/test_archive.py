"""`mesh archive`: a standard zip that can be verified and submitted again, and that is not trusted."""

from __future__ import annotations

import hashlib
import json
import zipfile
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.api.bodies.core import AttemptEntry
from mesh.engines.options import pack
from mesh.engines.registry import engine
from mesh.errors import ExitCode
from mesh.jobs.inputs.archives.reading import open_archive
from tests.support.command_line import files
from tests.support.joining_writer import JoiningWriter

pytest_plugins = ("tests.support.cli_fixtures",)


@pytest.fixture
def job(mesh, node, monkeypatch):
    monkeypatch.setattr("mesh.jobs.inputs.archives.writing.WriterClient", JoiningWriter)
    mesh("submit", "triangle.gltf", "--frames", "1-2", "--samples", "3", "--detach")
    node.tried.append(AttemptEntry(2, 0, 1, 1, "render2", 0.0, "it crashed", node.keep(b"last line"), False))


@pytest.fixture
def members(mesh, job):
    outcome = mesh("archive", "triangle", "a.zip")
    assert outcome.code == ExitCode.DONE, outcome.err
    with zipfile.ZipFile("a.zip") as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def checksums(members):
    listed = ((name, data) for name, data in members.items() if name != "SHA256SUMS")
    return "".join(f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in listed).encode()


def write_zip(members, *, forge=False, **description):
    """With `forge`, or with changes to the description, the checksums are made to fit."""
    if description:
        members = members | {"job.json": json.dumps(json.loads(members["job.json"]) | description).encode()}
    with zipfile.ZipFile("b.zip", "w") as archive:
        for name, data in (
            members | ({"SHA256SUMS": checksums(members)} if forge or description else {})
        ).items():
            archive.writestr(name, data)


def test_an_archive_holds_scene_settings_logs_and_frames(members):
    frames = [f"frames/triangle.000{frame}.{kind}" for frame in (1, 2) for kind in ("exr", "png")]
    scene = ["scene/triangle.gltf", "scene/triangle.bin"]
    assert list(members) == ["job.json", *scene, *frames, "logs/0002.log", "SHA256SUMS"]
    assert members["scene/triangle.gltf"] == Path("triangle.gltf").read_bytes()
    assert members["logs/0002.log"].endswith(b"on render2: failed: it crashed\nlast line\n")
    assert json.loads(members["job.json"])["settings"]["samples"] == 3
    assert members["SHA256SUMS"] == checksums(members)
    assert files() == ["a.zip"]


@pytest.mark.usefixtures("members")
def test_an_archive_is_submitted_as_the_same_job(mesh, node):
    Path("triangle.gltf").unlink()
    outcome = mesh("submit", "a.zip", "--frames", "2-5", "--priority", "4", "--format", "png")
    assert "Note: a.zip does not have frames 3-5" in outcome.err
    assert "Note: a.zip sets --samples 3" in outcome.err
    first, again = node.requests
    assert again == replace(first, frames=(2,), terms=replace(first.terms, priority=4))
    assert "renders/triangle.0002.png" in files()
    assert "unpack it and submit its scene" in mesh("submit", "a.zip", "--samples", "9", "--detach").err


def test_a_failure_leaves_an_existing_archive_and_nothing_else(mesh, node, job):
    Path("a.zip").write_text("earlier")
    assert "--overwrite" in mesh("archive", "triangle", "a.zip").err
    node.gone = True
    assert "its holders are gone" in mesh("archive", "triangle", "a.zip", "--overwrite").err
    assert (files(), Path("a.zip").read_text()) == (["a.zip"], "earlier")


def test_verifying_names_every_file_that_is_damaged_missing_or_added(members):
    del members["logs/0002.log"]
    write_zip(members | {"frames/triangle.0001.png": b"other", "extra": b""})
    with open_archive(Path("b.zip")) as archive:
        assert list(archive.problems(lambda _size: None)) == [
            "extra is not listed in SHA256SUMS",
            "frames/triangle.0001.png does not match its checksum",
            "logs/0002.log is missing",
        ]


def test_an_archive_that_was_zipped_again_on_a_mac_is_intact(members):
    write_zip(members | {"__MACOSX/frames/._triangle.0001.png": b"", "frames/.DS_Store": b""})
    with open_archive(Path("b.zip")) as archive:
        assert list(archive.problems(lambda _size: None)) == []


def test_a_damaged_or_forged_archive_is_not_submitted(mesh, node, members):
    picture = json.loads(members["job.json"])["picture"]
    for make, words in (
        (lambda: write_zip(members | {"scene/triangle.bin": b"x"}), "does not match its checksum"),
        (lambda: write_zip(members | {"scene/../../x": b"x"}, forge=True), "points outside"),
        (lambda: write_zip({"shot.blend": b""}), "unpack it and submit the scene file"),
        (lambda: write_zip(members, format=2), "Upgrade mesh"),
        (lambda: write_zip(members, features=1 << 60), "needs a newer release"),
        (lambda: write_zip(members, entry="other"), "lacks its scene file"),
        (lambda: write_zip(members, frame_timeout=-1), "description is not valid"),
        (lambda: write_zip(members, name="a/b"), "cannot be used"),
        (lambda: write_zip(members, options="ff"), "cannot read the job's options"),
        (lambda: write_zip(members, picture=picture | {"width": 0}), "description is not valid"),
        (lambda: write_zip(members, picture=picture | {"files": ["*/../x"]}), "names of its frames"),
        (lambda: Path("b.zip").write_bytes(Path("a.zip").read_bytes()[:-30]), "truncated"),
    ):
        make()
        assert words in mesh("submit", "b.zip", "--detach").err
    assert len(node.requests) == 1


@pytest.mark.parametrize(
    ("name", "options", "permission"),
    [
        ("blender", {"allow_scripts": True}, "--allow-scripts"),
        ("command", {"template": "povray"}, "--template povray"),
    ],
)
def test_scripts_and_commands_need_the_permission_again(mesh, members, name, options, permission):
    write_zip(members, engine=name, options=pack(engine(name).options(**options)).hex())
    assert f"If you trust the archive, add {permission}." in mesh("submit", "b.zip").err
    lacking = "No node offers the template" if name == "command" else f"No node has the renderer {name}"
    assert lacking in mesh("submit", "b.zip", *permission.split()).err


@pytest.mark.parametrize(
    ("changes", "note"),
    [
        ({"outdated": "layout was resubmitted"}, "is outdated: layout was resubmitted"),
        ({"successor": "ab" * 32}, "was resubmitted as abab-abab"),
    ],
)
def test_what_is_made_of_an_old_job_comes_with_a_note(mesh, node, monkeypatch, changes, note) -> None:
    monkeypatch.setattr("mesh.jobs.inputs.archives.writing.WriterClient", JoiningWriter)
    mesh("submit", "triangle.gltf", "--frames", "1-24", "--resolution", "64x32", "--detach")
    ((key, detail),) = node.details.items()
    node.details[key] = replace(detail, status=replace(detail.status, **changes))
    for command in (
        "archive triangle a.zip",
        "package triangle --dcp a",
        "encode triangle -o a.mp4 --detach",
    ):
        assert f"Note: triangle {note}" in mesh(*command.split()).err, command
