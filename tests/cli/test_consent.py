"""The question whether a machine without a sandbox may render scenes that can run programs."""

from __future__ import annotations

import io
from dataclasses import replace

import pytest

from mesh.cli.local.consent import ask_once, before_submitting
from mesh.config.consent import consent, save_consent
from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.system import locations, sandbox
from mesh.system.confined import Confined


@pytest.fixture
def paths(tmp_path, monkeypatch):
    monkeypatch.setenv("MESH_HOME", str(tmp_path / "home"))
    monkeypatch.setattr(sandbox, "confinement", lambda: Confined(0, seccomp=False))
    monkeypatch.setattr(locations, "SYSTEM", "windows")
    return Paths.locate()


@pytest.mark.parametrize(("typed", "answer"), [("y\n", True), ("\n", False)])
def test_the_owner_is_asked_once_and_the_default_is_no(paths, monkeypatch, capsys, typed, answer):
    monkeypatch.setattr("sys.stdin", io.StringIO(typed))
    for _ in range(2):
        ask_once(paths, load_config())
    assert capsys.readouterr().err.count("[y/N]") == 1
    assert consent(paths, load_config()) is answer


def test_nobody_is_asked_if_the_question_does_not_arise(paths, monkeypatch, capsys):
    ask_once(paths, replace(load_config(), slots=0))
    ask_once(paths, replace(load_config(), unconfined=True))
    monkeypatch.setattr(sandbox, "confinement", lambda: Confined(6, seccomp=True))
    ask_once(paths, load_config())
    assert capsys.readouterr() == ("", "")


def test_a_script_on_linux_meets_no_new_question(paths, monkeypatch, capsys):
    monkeypatch.setattr(locations, "SYSTEM", "linux")
    ask_once(paths, load_config())
    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize("damaged", ["", "[]", '{"unconfined": "no"}'])
def test_a_damaged_answer_is_no_answer(paths, damaged):
    save_consent(paths, allow=True)
    (paths.home / "consent.json").write_text(damaged)
    assert consent(paths, load_config()) is None


def test_submitting_explains_why_this_machine_does_not_render_until_the_owner_agrees(paths, capsys):
    before_submitting("blender")
    assert "`mesh join --allow-unconfined`" in capsys.readouterr().err
    save_consent(paths, allow=True)
    before_submitting("blender")
    assert capsys.readouterr().err == ""
