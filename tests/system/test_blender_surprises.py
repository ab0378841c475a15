"""What would come out of a real Blender otherwise than people expect is mended, or told at submit."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Plan, Wish
from tests.system.test_blender import opened, render

SCRIPT = Path(__file__).with_name("blender_surprises.py")


def planned(
    blender: Path, scene: Path, size: tuple[int, int] | None = None, **asked: object
) -> Plan[Options]:
    options = Options(**asked)  # type: ignore[arg-type]
    return Blender().plan(Wish(scene, options, size=size, settings={"programs": [str(blender)]}))


@pytest.mark.needs("blender")
def test_style_modules_of_freestyle_are_scripts_like_any_other(tmp_path: Path) -> None:
    """Debian's Blender runs them whatever it is told of scripts."""
    debians, scene = Path(shutil.which("blender") or ""), tmp_path / "styled.blend"
    subprocess.run([debians, "-b", "--python", SCRIPT, "--", tmp_path], check=True, capture_output=True)

    for allowed in (False, True):
        session = opened(debians, scene, tmp_path / "work", Options(allow_scripts=allowed), (64, 48))
        render(session, 1)
        session.close()
        assert (tmp_path / "ran").exists() is allowed

    (problem,) = planned(debians, scene).problems
    assert "the Freestyle module style.py. Allow it" in str(problem)
