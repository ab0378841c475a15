"""Whatever is wrong with a command is told at once, a line for each thing, and nothing is done."""

from __future__ import annotations

from pathlib import Path

import pytest

from mesh.config.paths import Paths
from mesh.errors import ExitCode
from tests.support.command_line import Mesh, Outcome, files
from tests.support.fake_service import FakeService

pytest_plugins = ("tests.support.cli_fixtures",)


def told(outcome: Outcome) -> list[str]:
    """What is wrong: each a full sentence on a line of its own."""
    lines = outcome.err.strip().splitlines()
    assert all(line.startswith("mesh: ") and line.endswith((".", "?")) for line in lines), outcome.err
    return [line.removeprefix("mesh: ") for line in lines]


def check(outcome: Outcome, *beginnings: str) -> None:
    """That these are told, in this order, and nothing else."""
    lines = told(outcome)
    assert len(lines) == len(beginnings), outcome.err
    assert all(line.startswith(beginning) for line, beginning in zip(lines, beginnings, strict=True)), lines


def test_submit_tells_of_options_scene_output_look_and_nodes_at_once(mesh: Mesh, node: FakeService) -> None:
    node.unknown = frozenset(("render9",))
    before = files()
    outcome = mesh(
        *("submit", "nowhere.glb", "--samples", "0", "--frames", "9-1", "--environment", "sun.hdr"),
        *("--focus", "3", "-o", "out.####.jpg", "--view", "nice", "--on", "render9"),
    )
    check(
        outcome,
        "--samples: 0 is not valid",
        "The frame set '9-1' is not valid",
        "--view: 'nice' is not one of",
        "--focus needs --f-stop",
        "The environment image sun.hdr does not exist.",
        "There is no scene file nowhere.glb.",
        "The output 'out.####.jpg' is not valid",
        "No node is called 'render9'.",
    )
    assert outcome.code == ExitCode.USAGE
    assert outcome.err.count("See `mesh submit --help`.") == 1
    assert files() == before
    assert node.requests == []


def test_submit_tells_of_all_that_the_scene_lacks(mesh: Mesh, node: FakeService) -> None:
    Path("triangle.bin").unlink()
    outcome = mesh("submit", "triangle.gltf", "--camera", "Side", "--clip", "Walk", "--name", "a/b")
    check(
        outcome,
        "The job name 'a/b' cannot be used",
        "triangle.gltf has no camera named 'Side'.",
        "triangle.gltf has no clip named 'Walk'.",
        "triangle.gltf needs a file that cannot be read: triangle.bin.",
    )
    assert node.blobs == {}


def test_an_option_that_there_is_not_hides_nothing_else(mesh: Mesh, node: FakeService) -> None:
    # taken for the one that is proposed, so that its value is not taken for the scene
    outcome = mesh("submit", "--frame", "9-1", "nowhere.glb")
    check(
        outcome,
        "There is no option --frame. Did you mean --frames",
        "The frame set '9-1' is not valid",
        "There is no scene file nowhere.glb.",
    )


def test_an_option_is_not_proposed_for_its_dashes(mesh: Mesh, node: FakeService) -> None:
    """To click, --memory is like --category."""
    assert (
        told(mesh("edit", "film", "--memory", "1GB"))[0]
        == "There is no option --memory. See `mesh edit --help`."
    )


@pytest.mark.parametrize(
    "typed",
    [
        ("triangle.gltf", "--xyzzy"),
        ("triangle.gltf", "--xyzzy", "3"),
        ("--xyzzy", "3", "triangle.gltf"),
        ("--xyzzy=3", "triangle.gltf"),
    ],
)
def test_beside_an_option_that_is_like_none_the_scene_is_looked_at(
    mesh: Mesh, node: FakeService, typed: tuple[str, ...]
) -> None:
    outcome = mesh("submit", *typed, "--camera", "Side")
    check(outcome, "There is no option --xyzzy.", "triangle.gltf has no camera named 'Side'.")


def test_a_job_left_to_the_mesh_where_no_node_runs_is_told_with_the_rest(mesh: Mesh) -> None:
    check(
        mesh("submit", "triangle.gltf", "--detach", "--camera", "Side"),
        "triangle.gltf has no camera named 'Side'.",
        "--detach leaves the job to the mesh, but no node is running on this machine",
    )


def test_collect_tells_of_options_job_and_look_at_once(mesh: Mesh, node: FakeService) -> None:
    check(
        mesh("collect", "beach", "--exr-bits", "12", "--display", "sRGB", "--overwrite", "--skip-existing"),
        "--exr-bits: '12' is not one of",
        "--overwrite and --skip-existing cannot be used together.",
        "--display requires --ocio.",
        "No job is called 'beach'.",
    )


@pytest.mark.parametrize(
    "arguments", [("edit", "beach", "--on", "render8,render9"), ("exclude", "beach", "render8", "render9")]
)
def test_changing_a_job_tells_of_every_name_that_stands_for_nothing(
    mesh: Mesh, node: FakeService, arguments: tuple[str, ...]
) -> None:
    node.unknown = frozenset(("render8", "render9"))
    lines = told(mesh(*arguments))
    assert sorted(line.partition(".")[0] for line in lines) == [
        "No job is called 'beach'",
        "No node is called 'render8'",
        "No node is called 'render9'",
    ]
    assert node.changes == []


def test_join_tells_of_its_options_and_of_mesh_toml_at_once(mesh: Mesh, home: Paths) -> None:
    home.config.mkdir(parents=True)
    home.config_file.write_text("threads = 'all'\n[listen]\nprot = 7402\n")
    outcome = mesh("join", "--port", "x", "--name", "a b")
    check(
        outcome,
        "--port: x is not valid",
        f"The setting threads in {home.config_file} is wrong",
        f"The setting listen.prot in {home.config_file} is wrong",
        "--name: it is 'a b'.",
    )
    assert outcome.code == ExitCode.USAGE


@pytest.mark.parametrize(
    ("typed", "beginnings"),
    [
        ("submit --samples 0", ("SCENE is missing.", "--samples: 0")),
        ("replay still-life a b c", ("FRAME: a", "X: b", "Y: c")),
        ("invite --uses 0 --hours nan", ("--uses: 0", "--hours: nan")),
        ("logs still-life a --lines b", ("FRAME: a", "--lines: b")),
        ("jobs --state idle --last 0", ("--state: 'idle'", "--last: 0")),
        ("show a b", ("Unexpected argument: b.",)),
        (
            "submit triangle.gltf --keep-passes",
            ("There is no option --keep-passes. It applies only to Blender files",),
        ),
        ("submit --xyzzy a.glb --samples 0", ("There is no option --xyzzy.", "--samples: 0")),
        (
            "submit a.glb --samples",
            (
                "Option '--samples' requires an argument.",
                "There is no scene file a.glb.",
            ),
        ),
    ],
)
def test_every_command_tells_all_that_was_typed_wrongly(
    mesh: Mesh, typed: str, beginnings: tuple[str, ...]
) -> None:
    outcome = mesh(*typed.split())
    check(outcome, *beginnings)
    assert outcome.code == ExitCode.USAGE
