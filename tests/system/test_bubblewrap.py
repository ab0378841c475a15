"""Where bubblewrap is installed, it stands around programs as well."""

from __future__ import annotations

import json
import shutil
import sys
from pathlib import Path

import pytest

from mesh.system.linux import bubblewrap
from tests.security.people import does
from tools.harness.processes import running_mesh

TOUCHES = """
import os, sys
try:
    os.utime(os.open(sys.argv[1], os.O_RDONLY), (0, 0))
    said = "touched"
except OSError as error:
    said = error.strerror
open(sys.argv[2], "w").write(said)
"""
"""The date of a file that it may read is something that Landlock and seccomp leave to it."""


@pytest.mark.needs("bwrap")
def test_a_program_finds_all_but_its_work_read_only_also_after_people_tidied_up(tmp_path: Path) -> None:
    if bubblewrap.program() is None:
        pytest.skip("this system lets bubblewrap make no namespaces")
    program, scene = tmp_path / "touches.py", tmp_path / "scene.txt"
    program.write_text(TOUCHES)
    scene.write_text("a scene")
    run = json.dumps([sys.executable, str(program), "{scene}", "{output}"])
    (tmp_path / "ada").mkdir()
    (tmp_path / "ada" / "mesh.toml").write_text(f"[engines.command.touch]\nrun = {run}\noutput = '.txt'\n")
    with running_mesh(tmp_path, ("ada",)) as nodes:
        ada = nodes["ada"]
        assert "bubblewrap" in does(ada, "nodes", "ada")
        for output in (tmp_path / "first", tmp_path / "second"):
            does(ada, "submit", str(scene), "--engine", "command", "--template", "touch", "-o", str(output))
            assert [file.read_text() for file in output.glob("*.txt")] == ["Read-only file system"]
            shutil.rmtree(ada.paths.spool / "pixels")
