"""Shell completion: commands, options, choices and files, and the names that the running node knows."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path

import pytest

from mesh.config.paths import Paths
from mesh.control.client import Client
from tests.support.command_line import Mesh
from tests.support.fake_service import FakeService
from tests.support.real_nodes import PATIENCE
from tests.support.statuses import job_status, mesh_status, node_status

pytest_plugins = ("tests.support.cli_fixtures",)

Complete = Callable[[str], list[str]]
FILES = ["<files>"]
PATIENT_MESH = f"""
import sys
from mesh.cli import main
from mesh.cli.shared import completers
completers._TIMEOUT = {PATIENCE}
sys.argv[0] = "mesh"
main()
"""
HOSTILE = job_status("x$(touch owned)\nplain\n;touch owned\n_")
JOBS = (
    job_status("beach"),
    job_status("bedroom"),
    job_status("twin"),
    job_status("twin", short="abab-abab"),
    HOSTILE,
)
NODES = (
    node_status("ada", site="paris/floor2", tags=("gpu", "a b")),
    node_status("grace", tags=("gpu", "fast")),
)


@pytest.fixture
def service() -> FakeService:
    return FakeService(shown=mesh_status(jobs=JOBS, nodes=NODES))


@pytest.fixture
def complete(mesh: Mesh, monkeypatch: pytest.MonkeyPatch) -> Complete:
    """The candidates that zsh gets for a Tab at the end of a line. Completion must never print an error."""

    def press_tab(line: str) -> list[str]:
        monkeypatch.setenv("_MESH_COMPLETE", "zsh_complete")
        monkeypatch.setenv("COMP_WORDS", f"mesh {line}")
        monkeypatch.setenv("COMP_CWORD", str(len(shlex.split(f"{line}_"))))
        outcome = mesh()
        assert (outcome.code, outcome.err) == (0, "")
        lines = outcome.out.strip().splitlines()
        return [
            word if kind == "plain" else FILES[0] for kind, word in zip(lines[::3], lines[1::3], strict=True)
        ]

    return press_tab


@pytest.mark.parametrize(
    ("line", "candidates"),
    [
        ("inv", ["invite", "invites"]),
        ("--deb", ["--debug"]),
        ("sites ch", ["check"]),
        ("collect beach --ov", ["--overwrite-older", "--overwrite"]),
        ("invite --role a", ["artist", "admin"]),
        ("collect beach --view f", ["filmic"]),
        ("collect beach --format exr,", ["exr,png"]),
        ("submit --engine bl", ["blender"]),
        ("submit shot.glb --turn", ["--turntable"]),
        ("submit shot.blend --turn", []),
        ("submit shot.blend --device op", ["optix"]),
        ("submit --engine blender --view-l", ["--view-layer"]),
        ("submit sh", FILES),
        ("submit shot.glb --environment ", FILES),
        ("collect beach -o ", FILES),
        ("sumbit --fra", []),
        ("submit --engine nothing --fra", ["--frames", "--frame-timeout"]),
    ],
)
def test_commands_options_choices_and_files_are_completed(
    complete: Complete, line: str, candidates: list[str]
) -> None:
    assert complete(line) == candidates


def test_names_come_from_the_running_node(complete: Complete, node: FakeService) -> None:
    for command in ("show", "collect", "logs", "cancel twin", "edit", "exclude", "replay", "submit --after"):
        assert complete(f"{command} be") == ["beach", "bedroom"], command
    for command in ("nodes", "remove", "grant", "revoke", "include beach", "edit beach --on"):
        assert complete(f"{command} gr") == ["grace"], command
    assert complete(f"show {JOBS[0].short[:6]}") == [JOBS[0].short]
    assert complete("submit --on ") == ["ada", "grace", "any", "local"]
    assert complete("submit --on ada,") == ["ada,grace"]
    assert complete("submit --site p") == ["paris/floor2"]


def test_a_name_that_is_ambiguous_or_not_a_plain_word_is_never_offered(
    complete: Complete, node: FakeService
) -> None:
    assert complete("show ") == ["beach", "bedroom", JOBS[2].short, "abab-abab", HOSTILE.short]
    assert complete("submit --tags ") == ["gpu", "fast"]
    assert complete("submit --tags 'a b',") == []


def test_without_a_node_no_names_are_offered_and_no_node_is_started(complete: Complete, home: Paths) -> None:
    assert complete("show ") == []
    assert complete("submit triangle.gltf --on ") == ["any", "local"]
    assert not home.home.exists()


def test_a_node_that_does_not_answer_does_not_block_the_shell(
    complete: Complete, node: FakeService, monkeypatch: pytest.MonkeyPatch
) -> None:
    released = threading.Event()
    monkeypatch.setattr(Client, "jobs", lambda _: released.wait(PATIENCE) or JOBS)
    monkeypatch.setattr("mesh.cli.shared.completers._TIMEOUT", 0.01)
    assert complete("show ") == []
    released.set()


def test_completing_a_command_imports_no_command(complete: Complete, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "mesh.cli.app.LazyGroup.get_command", lambda *_: pytest.fail("a command was imported")
    )
    assert "submit" in complete("")


@pytest.mark.parametrize(("shell", "needs"), [("zsh", "#compdef mesh"), ("fish", 'string split --max 1 ","')])
def test_each_shell_gets_its_own_script(mesh: Mesh, shell: str, needs: str) -> None:
    script = mesh("completion", shell).out
    assert f"_MESH_COMPLETE={shell}_complete" in script
    assert needs in script


def test_tab_completes_in_a_real_bash(node: FakeService, tmp_path: Path) -> None:
    # Each line is completed with Tab. Ctrl-A then puts `echo` in front of it, which prints the result.
    lines = ("mesh coll\t bea\t", "mesh submit triangle.gl\t", "mesh show x\t")
    keys = 'eval "$(mesh completion bash)"\n' + "".join(f"{line}\x01echo \n" for line in lines)
    program = tmp_path / "mesh"
    program.write_text(f'#!/bin/sh\nexec {shlex.join((sys.executable, "-c", PATIENT_MESH))} "$@"\n')
    program.chmod(0o755)
    path = f"{tmp_path}{os.pathsep}{os.environ['PATH']}"
    done = subprocess.run(
        ["bash", "--norc", "-i"],
        input=keys,
        env={**os.environ, "PATH": path, "HISTFILE": "", "INPUTRC": os.devnull, "TERM": "dumb"},
        capture_output=True,
        text=True,
        check=True,
        start_new_session=True,
        timeout=PATIENCE,
    )
    assert done.stdout.splitlines() == ["mesh collect beach", "mesh submit triangle.gltf", "mesh show x"]
    assert not Path("owned").exists()
