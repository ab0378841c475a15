"""The pages on other renderers: their templates are accepted, and the example engine renders."""

from __future__ import annotations

import os
import tomllib
from pathlib import Path

import pytest

from mesh.engines.command.templates import read_templates
from mesh.errors import ExitCode
from tests.integration.test_commands import mesh_command
from tests.support.manual_pages import page


def test_its_templates_are_read_as_they_stand() -> None:
    pages = map(page, ("docs/command-templates.md", "docs/template-access.md"))
    text = "\n".join(block for one in pages for block in one.blocks("toml"))
    templates = read_templates(tomllib.loads(text)["engines"]["command"])
    assert list(templates) == ["povray", "vray", "corona", "paint"]


def test_its_engine_renders_once_it_is_installed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # given what `pip install` leaves of a package with the engine
    example = page("docs/writing-an-engine.md")
    (code,), (point,) = example.blocks("python"), example.blocks("toml")
    installed = tmp_path / "installed"
    (installed / "grey-1.0.dist-info").mkdir(parents=True)
    (installed / "grey_engine.py").write_text(code)
    (installed / "grey-1.0.dist-info" / "METADATA").write_text(
        "Metadata-Version: 2.1\nName: grey\nVersion: 1.0\n"
    )
    entry = point.splitlines()[1].strip().replace('"', "")
    (installed / "grey-1.0.dist-info" / "entry_points.txt").write_text(f"[mesh.engines]\n{entry}\n")
    path = os.pathsep.join([str(installed), *filter(None, [os.environ.get("PYTHONPATH")])])
    monkeypatch.setenv("PYTHONPATH", path)
    # when somebody uses it
    scene = tmp_path / "x.grey"
    scene.write_text("nothing in particular")
    monkeypatch.chdir(tmp_path)
    listed, helped, done = (
        mesh_command(tmp_path / "home", *line.split()[1:])
        for line in example.commands()
        if line.startswith("mesh ")
    )
    # then it is like any other
    assert "grey" in listed.stdout
    assert "--shade N" in helped.stdout
    assert done.returncode == ExitCode.DONE, done.stderr
    assert (tmp_path / "renders" / "x.0001.pgm").read_bytes() == b"P5 64 48 255\n" + bytes([200]) * 64 * 48
