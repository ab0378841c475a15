"""A project of many files goes from one real node to another, and is stored there once for all of its versions."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from mesh.model.status import JobState
from tests.support.real_nodes import PATIENCE, wait_for
from tests.support.store_lab import noise
from tools.harness.processes import running_mesh

# The frame lists the checksum and inode of every file, after the job has tried to change them.
TEMPLATE = """
[engines.command.list]
run = ["sh", "-c", '''cd "$0"; for file in data/*; do (echo spoilt >> $file) 2>/dev/null; done
sha256sum data/* > "$1"; stat -c '%i %n' data/* >> "$1"''', "{folder}", "{output}"]
output = ".txt"
"""


def test_a_large_project_is_read_by_the_node_and_its_versions_share_unchanged_files(tmp_path: Path) -> None:
    project = tmp_path / "project"
    (project / "data").mkdir(parents=True)
    (project / "shot.txt").write_text("shot")
    for number, size in enumerate([0, 100, 3_000_000, *[20_000] * 40]):
        (project / f"data/{number}.bin").write_bytes(noise(size, number))
    for name in ("ada", "grace"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "mesh.toml").write_text(TEMPLATE)

    def render(name: str) -> dict[str, str]:
        """Returns the inode of each file on the rendering node."""
        options = ["--engine", "command", "--template", "list", "--with", "data", "--on", "grace", "--json"]
        done = subprocess.run(
            [sys.executable, "-m", "mesh.cli", "submit", "shot.txt", *options, "-o", f"../{name}/"],
            cwd=project,
            env={**os.environ, "MESH_HOME": str(tmp_path / "ada")},
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        assert json.loads(done.stdout.splitlines()[0])["event"] == "submitted"
        (frame,) = (tmp_path / name).iterdir()
        expected = subprocess.check_output(
            "sha256sum data/*", shell=True, cwd=project, text=True
        ).splitlines()
        lines = frame.read_text().splitlines()
        assert sorted(lines[: len(expected)]) == sorted(expected)
        return {line.split()[1]: line.split()[0] for line in lines[len(expected) :]}

    with running_mesh(tmp_path, ("ada", "grace")) as nodes, nodes["grace"].connect() as client:
        if "command" not in str(
            wait_for(client, lambda status: not status.nodes[0].exploring).nodes[0].engines
        ):
            pytest.skip("this system has no sandbox for commands")
        first = render("first")
        (project / "data/7.bin").write_bytes(noise(20_000, 99))
        second = render("second")
        status = wait_for(client, lambda status: [job.state for job in status.jobs] == [JobState.DONE] * 2)

    assert {name for name in first if first[name] != second[name]} - {"data/0.bin", "data/1.bin"} == {
        "data/7.bin"
    }
    assert 3_800_000 < status.cache_bytes < 3_900_000
    assert len(list((tmp_path / "ada/blocks/files").iterdir())) == 42
