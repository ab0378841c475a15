"""`mesh submit job.toml`: a job file holds what the options can, and every mistake is reported with its line."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.errors import ExitCode
from mesh.jobs.inputs.job_files.reading import MAX_BYTES, parse_job_file
from tests.support.command_line import one_sentence

pytest_plugins = ("tests.support.cli_fixtures",)


@pytest.fixture
def submit(mesh, node):
    def run(text, *options, file="job.toml"):
        Path(file).write_text(text)
        return mesh("submit", file, *options)

    return run


def test_a_job_file_makes_the_same_request_as_the_options(mesh, node, submit):
    options = (
        "--frames 2-6x2 --resolution 64x32 --samples 3 --turntable --tags a,b --memory 2GB --max-depth 2"
    )
    mesh("submit", "triangle.gltf", "--detach", "-o", "out/", *options.split())
    outcome = submit(
        'file = "triangle.gltf"\nframes = "2-6x2"\nresolution = [64, 32]\nsamples = 3\nturntable = true\npaused = false\n'
        'tags = ["a", "b"]\nmemory = "2GB"\nmax_depth = 2\ndetach = true\noutput = "out/"'
    )
    assert outcome.code == ExitCode.DONE, outcome.err
    typed, from_file = node.requests
    assert from_file == typed


def test_jobs_share_defaults_and_are_submitted_after_those_they_wait_for(node, submit):
    outcome = submit(
        'file = "triangle.gltf"\npriority = 3\nformat = "png"\nafter = "layout"\n'
        '[[job]]\nname = "comp"\nafter = ["light", "earlier"]\ndetach = true\n'
        '[[job]]\nname = "light"\npriority = 5\n'
        '[[job]]\nname = "layout"\n'
    )
    assert outcome.code == ExitCode.DONE, outcome.err
    layout, light, _ = (job.hex() for job in node.submitted)
    assert [(one.name, one.terms.priority, one.terms.after) for one in node.requests] == [
        ("layout", 3, ()),
        ("light", 5, (layout,)),
        ("comp", 3, ("earlier", light)),
    ]
    assert sorted(file.name for file in Path("renders").iterdir()) == ["layout.0001.png", "light.0001.png"]


def test_paths_start_at_the_job_file_and_the_command_line_wins(node, submit):
    Path("film/shots").mkdir(parents=True)
    for name in ("triangle.gltf", "triangle.bin"):
        shutil.move(name, "film/shots")
    Path("film/notes.txt").write_text("notes")
    text = "file = 'shots\\triangle.gltf'\nwith = 'notes.txt'\nframes = '1-9'\nformat = 'png'\n"
    outcome = submit(
        f"{text}[[job]]\n[[job]]\noutput = 'out/a.##'", "--frames", "4", "--json", file="film/job.toml"
    )
    assert outcome.code == ExitCode.DONE, outcome.err
    assert all(json.loads(line) for line in outcome.out.splitlines())
    assert sorted(map(str, Path().rglob("*.png"))) == ["film/out/a.04.png", "film/renders/triangle.0004.png"]
    assert "notes.txt" in [file.path for file in node.requests[0].files]


def test_a_path_that_resembles_a_url_also_starts_at_the_job_file(submit):
    Path("film").mkdir()
    outcome = submit("file = '../triangle.gltf'\nformat = 'png'\noutput = 'ocio://a.#'", file="film/job.toml")
    assert outcome.code == ExitCode.DONE, outcome.err
    assert list(Path().rglob("*.png")) == [Path("film/ocio:/a.1.png")]


def test_all_mistakes_are_reported_with_their_lines_and_nothing_is_submitted(node, submit):
    lines = [
        *(
            "priority = 0",
            "[[job]]",
            'file = "triangle.gltf"',
            "sampels = 4",
            'frames = "9-x"',
            'paused = "maybe"',
        ),
        *(
            "[[job]]",
            'file = "gone.gltf"',
            "[[job]]",
            'scene = "triangle.gltf"',
            "[[job]]",
            'file = "triangle.gltf"',
        ),
        *(
            'name = "a"',
            'after = "a"',
            'camera = ["left", "right"]',
            "[[job]]",
            'file = "x"',
            'engine = "povray"',
        ),
    ]
    outcome = submit("\n".join(lines))
    assert (outcome.code, node.requests) == (ExitCode.USAGE, [])
    expected = {
        1: "priority",
        4: "Did you mean samples?",
        5: "The frame set '9-x'",
        6: "paused must be true or false",
        7: "There is no scene file",
        9: "The key scene chooses a scene within that file",
        14: "wait for each other: a after a",
        15: "camera takes one value",
        18: "'povray' is not installed",
    }
    errors = outcome.err.splitlines()
    assert len(errors) == len(expected), outcome.err
    for line, words in expected.items():
        assert any(one.startswith(f"mesh: job.toml, line {line}: ") and words in one for one in errors), line


@pytest.mark.parametrize(
    ("text", "options", "words"),
    [
        ("frames = 1-240", (), 'Write: frames = "1-240"'),
        ('file = "shots\\new.blend"', (), "Write paths with /"),
        ("job = 3", (), "Write [[job]]"),
        ('file = "triangle.gltf"\n[defaults]\npriority = 2', (), "line 2: There is no key defaults"),
        ('file = "triangle.gltf"\n[[job]]\n[[job]]', (), "would both write"),
        ('file = "triangle.gltf"\nkeep-passes = true', (), "only to Blender files, so remove it"),
        ('file = "job.toml"', (), "is not a supported scene file"),
        ('file = "triangle.gltf"', ("triangle.gltf",), "cannot be submitted together with a job file"),
        ('file = "triangle.gltf"', ("--priority", "0"), "--priority"),
        ("a = " + "[" * 2000, (), "too deeply nested"),
        ("#" * (MAX_BYTES + 1), (), "at most 256 kB"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_a_file_that_cannot_be_used_is_explained(node, submit, text, options, words):
    outcome = submit(text, *options)
    assert (outcome.code, node.requests) == (ExitCode.USAGE, [])
    assert words in outcome.err, outcome.err


def test_a_toml_is_no_job_file_with_engine_or_as_the_value_of_an_option(mesh, node):
    Path("data.toml").write_text("a = 1")
    assert mesh("submit", "triangle.gltf", "--with", "data.toml", "--detach").code == ExitCode.DONE
    assert "data.toml" in [file.path for file in node.requests[0].files]
    assert "No template is the default for data.toml" in one_sentence(
        mesh("submit", "data.toml", "--engine", "command", "--detach")
    )


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_files_from_windows_keep_their_values_and_lines(encoding):
    text = "priority = 2\r\n\r\n[[job]]\r\n  File = “Küche.blend”\r\n"
    (entry,) = parse_job_file(Path("job.toml"), text.encode(encoding), lambda _warning: None)
    assert entry.keys["priority"].place == "job.toml, line 1"
    assert entry.keys["file"] == replace(entry.keys["file"], value="Küche.blend", place="job.toml, line 4")
