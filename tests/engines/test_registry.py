"""Which engines a process finds."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock

import pytest

from mesh.engines import registry
from mesh.engines.command import Command
from mesh.engines.contract import CONTRACT_VERSION
from mesh.engines.registry import TEST_ENGINES, EngineTooNew, _points
from mesh.engines.sleep import Sleep


@pytest.mark.parametrize("asked", ["", "1"])
def test_engines_for_tests_are_found_only_where_they_are_asked_for(
    monkeypatch: pytest.MonkeyPatch, asked: str
) -> None:
    monkeypatch.setenv(TEST_ENGINES, asked)
    assert ("sleep" in _points.__wrapped__()) == bool(asked)


def test_an_engine_that_needs_a_newer_contract_is_refused_by_name(monkeypatch, capsys):
    class Future(Sleep):
        needs_contract = CONTRACT_VERSION + 1

    # Sleep declares no version, like every engine written for 03456bd.
    points = {"future": Mock(load=lambda: Future), "sleep": Mock(load=lambda: Sleep)}
    monkeypatch.setattr(registry, "_points", lambda: points)
    monkeypatch.setattr(registry, "engine", registry.engine.__wrapped__)
    refusal = f"The engine future needs version {CONTRACT_VERSION + 1} of the engine contract"
    with pytest.raises(EngineTooNew, match=refusal):
        registry.engine("future")
    assert [type(one) for one in registry.engines.__wrapped__()] == [Sleep]
    assert refusal in capsys.readouterr().err


def test_an_installed_engine_keeps_an_extension_that_a_shipped_template_also_has(monkeypatch):
    class Studio(Sleep):
        endings = (".pov",)

    installed = {"command": Command(), "studio": Studio()}
    monkeypatch.setattr(registry, "engines", installed.values)

    assert registry.engine_for(Path("room.pov")) is installed["studio"]
    assert registry.engine_for(Path("cut.mlt")) is installed["command"]
