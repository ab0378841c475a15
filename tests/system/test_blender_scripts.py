"""A real Blender that hangs, loses a frame, grows or pries, because a script in its file has it do so; and what it says as it renders."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from mesh.api.bodies.missing import FileDecision
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.engines.blender import sleep_watch
from mesh.engines.blender.program import Program
from mesh.engines.blender.progress import ProgressEstimator
from mesh.engines.blender.session import BlenderSession, NotAllWritten
from mesh.engines.blender.settings import Options
from mesh.engines.blender.sleep_watch import Hanging
from mesh.model.units import Unit
from tests.engines.test_blender import Control
from tests.integration.test_commands import mesh_command
from tests.support.real_nodes import job_in, wait_for
from tests.system.test_blender import opened, render

Opens = Callable[..., BlenderSession]


@pytest.fixture(scope="module")
def scenes(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("scripts")
    subprocess.run([blender, "-I", Path(__file__).with_name("blender_scripts.py"), folder], check=True)
    return folder


@pytest.fixture
def opens(blender: Path, scenes: Path, tmp_path: Path) -> Iterator[Opens]:
    there = []

    def opens(name: str, samples: int = 1) -> BlenderSession:
        options = Options(allow_scripts=True, samples=samples)
        session = opened(blender, scenes / f"{name}.blend", tmp_path / "work", options, (64, 48))
        assert isinstance(session, BlenderSession)
        there.append(session)
        return session

    yield opens
    for session in there:
        session.close()


def test_a_hidden_simulation_that_a_script_could_show_is_reported(
    blender: Path, scenes: Path, tmp_path: Path
) -> None:
    with Program(str(blender), "inspect", tmp_path) as program:
        facts = program.ask("look", file=str(scenes / "hidden.blend"), wishes=Options().wishes(None))

    assert (facts["simulated"], facts["scripts_may_show"]) == ([], ["Cube"])


def test_a_blender_that_hangs_is_found_out(opens: Opens, monkeypatch: pytest.MonkeyPatch) -> None:
    session = opens("troubles")
    monkeypatch.setattr(sleep_watch, "BLENDER_ASLEEP_SECONDS", 2.0)
    monkeypatch.setattr(sleep_watch, "CHECK_SECONDS", 0.5)

    with pytest.raises(Hanging, match="waiting for a licence"):
        render(session, 2)


def test_a_frame_without_its_file_is_no_success_and_the_next_one_comes(opens: Opens) -> None:
    session = opens("troubles")

    with pytest.raises(NotAllWritten, match=r"frame 3 .* did not write \*\.png"):
        render(session, 3)

    assert render(session, 1)["*.png"].stat().st_size


def test_a_blender_that_has_grown_is_ended_after_its_frame(
    opens: Opens, capsys: pytest.CaptureFixture[str]
) -> None:
    session = opens("troubles")
    render(session, 1)
    render(session, 5)
    assert "memory use grew" not in capsys.readouterr().err

    assert render(session, 4)["*.png"].stat().st_size

    assert "it is restarted for the next frame" in capsys.readouterr().err


def test_progress_is_read_from_what_blender_says(opens: Opens, scenes: Path) -> None:
    """Of a first frame nothing else is known. It has four tiles."""
    (scenes / "said").write_text("")
    control, pace, told = Control(), ProgressEstimator(layers=1), []

    opens("tells", samples=1024).render(Unit(1, 0, 1), control)

    for words in (scenes / "said").read_text().splitlines():
        pace.hear(words)
        told.append(pace.fraction(0.0))
    assert control.told
    assert {int(4 * fraction) for fraction in told} == {0, 1, 2, 3}
    assert told[-1] > 0.9


def test_meshes_are_kept_from_one_frame_to_the_next(opens: Opens, scenes: Path) -> None:
    session, said = opens("tells"), []

    for frame in (1, 2):
        (scenes / "said").write_text("")
        render(session, frame)
        said.append((scenes / "said").read_text())

    assert ["Sample 1/1" in words for words in said] == [True, True]
    assert ["BVH" in words for words in said] == [True, False]


def test_a_script_on_a_node_reaches_its_scene_and_neither_other_files_nor_the_network(
    node: Path, scenes: Path, tmp_path: Path
) -> None:
    (scenes / ".private").write_text("of whoever runs the node")

    submitted = mesh_command(
        node, "submit", str(scenes / "pries.blend"), "--allow-scripts", "--detach", "--json"
    )
    job = json.loads(submitted.stdout)["job"]
    with Client.connect(Paths(node, node)) as client:
        (asked,) = job_in(wait_for(client, lambda status: bool(job_in(status, job).missing)), job).missing
        client.decide_files(job, FileDecision(without=(asked,)))
    collected = mesh_command(node, "collect", job, "-o", str(tmp_path))

    assert (asked, collected.returncode) == (str(scenes / ".private"), 0), collected.stderr
    assert (tmp_path / "pries.0001.txt").read_text().splitlines() == [
        "its scene is open",
        *(f"{what} is refused" for what in ("a private file", "a new file", "the network")),
    ]
    assert not (scenes / "planted").exists()
