"""The built-in renderer's pixels are pinned, and its build name follows from the pins and from what a machine measures."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest

from mesh.engines.builtin.build import Installation, installed_libraries
from mesh.engines.builtin.pins import DEPENDS_ON, PINS, PIXEL_VERSION, VERIFIED, build_name
from mesh.engines.builtin.self_check import measure

BUILDS = {1: "builtin-46d94f3a8935"}
"""The build name of every pixel version. Add lines; never change one, because stored jobs refer to it."""
SHARED = BUILDS[PIXEL_VERSION]
OTHER_PILLOW = VERIFIED | {"pillow": "11.0.0"}
UNTIL_DONE = 300.0


@pytest.mark.parametrize("stage", PINS)
def test_the_reference_files_give_the_pinned_pixels(stage: str) -> None:
    assert measure(stage) == PINS[stage], "pixels changed: update the pin and raise PIXEL_VERSION in pins.py"


def test_the_pins_belong_to_the_declared_pixel_version() -> None:
    assert build_name(PINS) == SHARED, "a pin changed: raise PIXEL_VERSION and add its build name to BUILDS"


@pytest.mark.parametrize("stage", PINS)
def test_changing_any_pin_changes_the_build_name(stage: str) -> None:
    assert build_name(PINS | {stage: "0" * 16}) not in BUILDS.values()


def test_the_verified_libraries_are_those_that_the_tests_run_with(pytestconfig: pytest.Config) -> None:
    constraints = (pytestconfig.rootpath / "constraints.txt").read_text().split()
    assert {f"{name}=={version}" for name, version in VERIFIED.items() if name != "python"} <= set(
        constraints
    )
    assert set().union(*DEPENDS_ON.values()) == VERIFIED.keys() == installed_libraries().keys()


def printing(text: str) -> tuple[str, ...]:
    """A command in place of the self-check."""
    return (sys.executable, "-S", "-c", f"print({text!r})")


def checked(libraries: dict[str, str], cache: Path, *command: str) -> tuple[str, ...]:
    installation = Installation(libraries, cache, command) if command else Installation(libraries, cache)
    installation.check(UNTIL_DONE)
    return installation.builds()


def test_verified_libraries_need_no_self_check(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    assert checked(VERIFIED, tmp_path, "/no/such/program") == (SHARED,)
    assert not caplog.records


def test_other_libraries_share_jobs_once_they_have_produced_the_same_pixels(tmp_path: Path) -> None:
    (own,) = Installation(OTHER_PILLOW, tmp_path).builds()
    assert own != SHARED

    assert checked(OTHER_PILLOW, tmp_path) == (SHARED, own)

    # The next process knows the result at once. It does not apply to a third version.
    assert Installation(OTHER_PILLOW, tmp_path).builds() == (SHARED, own)
    assert {SHARED, own}.isdisjoint(Installation(VERIFIED | {"pillow": "11.1.0"}, tmp_path).builds())
    (result,) = tmp_path.iterdir()
    assert list(json.loads(result.read_text())) == ["textures"], "Pillow alone needs no kernels compiled"


def test_libraries_with_other_pixels_share_jobs_only_with_their_like(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    first, same, third = (
        checked(VERIFIED | {"pillow": version}, tmp_path, *printing(json.dumps({"textures": digest})))
        for version, digest in (("11.0.0", "a"), ("11.1.0", "a"), ("11.2.0", "b"))
    )

    assert SHARED not in (*first, *same, *third)
    assert first[0] == same[0]
    assert set(first).isdisjoint(third)
    assert "with pillow 11.0.0, the built-in renderer's textures differ" in caplog.text


def test_another_platform_shares_jobs_only_after_every_stage_is_checked(tmp_path, monkeypatch):
    monkeypatch.setattr("sysconfig.get_platform", lambda: "macosx-11.0-universal2")
    monkeypatch.setattr("platform.machine", lambda: "arm64")
    libraries = installed_libraries()

    assert libraries["platform"] == "macosx-arm64"
    assert SHARED not in checked(libraries, tmp_path / "a", *printing(json.dumps({"frames": PINS["frames"]})))
    assert SHARED not in checked(libraries, tmp_path / "b", *printing(json.dumps(PINS | {"geometry": "0"})))
    assert SHARED in checked(libraries, tmp_path / "c", *printing(json.dumps(PINS)))


@pytest.mark.parametrize("command", [printing("ImportError: libjpeg"), printing("{}"), ("/no/such/program",)])
def test_a_failed_self_check_is_reported_and_proves_nothing(
    tmp_path: Path, command: tuple[str, ...], caplog: pytest.LogCaptureFixture
) -> None:
    (own,) = checked(OTHER_PILLOW, tmp_path, *command)

    assert own != SHARED
    assert "self-check failed" in caplog.text
    assert list(tmp_path.iterdir()) == []


def test_a_damaged_result_is_measured_again(tmp_path: Path) -> None:
    correct = printing(json.dumps(PINS))
    builds = checked(OTHER_PILLOW, tmp_path, *correct)
    (result,) = tmp_path.iterdir()
    result.write_bytes(result.read_bytes()[:20])

    assert Installation(OTHER_PILLOW, tmp_path).builds() == builds[1:]
    assert checked(OTHER_PILLOW, tmp_path, *correct) == builds
