"""Which renderers a machine offers: none that runs programs of scenes where it cannot confine them, until its owner says so."""

from __future__ import annotations

from pathlib import Path

import pytest

from mesh.config.load import load_config
from mesh.node.rendering.installed import installed_engines, limit_problem, why_withheld, withheld
from mesh.system.confined import Confined
from mesh.system.linux import sandbox

POVRAY = {"command": {"anything": {"run": ["true", "{scene}"], "output": ".png"}}}


@pytest.fixture(params=[Confined(0, seccomp=True), Confined(3, seccomp=False)], ids=["Landlock", "seccomp"])
def lacking(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Confined:
    """A system that has only one of the two."""
    assert isinstance(request.param, Confined)
    monkeypatch.setattr(sandbox, "confinement", lambda: request.param)
    return request.param


def offered(config: str, folder: Path) -> set[str]:
    file = folder / "mesh.toml"
    file.write_text(config)
    without = withheld(unconfined=load_config(file).unconfined)
    return {one.told.name for one in installed_engines(POVRAY, without)}


def test_programs_of_scenes_are_run_only_where_they_are_confined_or_allowed(
    lacking: Confined, tmp_path: Path
) -> None:
    assert not lacking.whole
    assert offered("", tmp_path) & {"builtin", "command", "blender"} == {"builtin"}
    assert offered("unconfined = true", tmp_path) >= {"builtin", "command"}


def test_the_owner_is_told_which_and_what_to_write_where(lacking: Confined, tmp_path: Path) -> None:
    said = why_withheld(withheld(unconfined=False), tmp_path / "mesh.toml")
    assert "command" in said and "blender" in said and "builtin" not in said
    assert "`unconfined = true`" in said and str(tmp_path / "mesh.toml") in said


@pytest.mark.skipif(not sandbox.confinement().whole, reason="this system cannot confine renderers")
def test_where_they_are_confined_nothing_is_withheld() -> None:
    assert withheld(unconfined=False) == ()


def test_a_renderer_that_cannot_be_announced_is_logged_only_at_the_first_scan(
    caplog: pytest.LogCaptureFixture,
) -> None:
    settings = {"command": {f"surplus{number}": POVRAY["command"]["anything"] for number in range(20)}}
    installed_engines(settings)
    assert "at most 16 renderers" in caplog.text
    caplog.clear()
    installed_engines(settings)
    assert not caplog.records


def test_templates_never_displace_our_own_renderers() -> None:
    settings = {"command": {f"tool{number}": POVRAY["command"]["anything"] for number in range(20)}}

    left_out, message = limit_problem(settings)

    assert set(installed_engines(settings)) >= set(installed_engines({}))
    assert {one.name for one in left_out} == {"command"} and left_out[0].build in message
