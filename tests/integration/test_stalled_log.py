"""What remains of a renderer that was ended because it showed no progress."""

from __future__ import annotations

import json
import sys

from tests.integration.test_commands import mesh_command
from tools.harness.processes import running_mesh


def test_the_log_shows_where_it_hung_and_the_failure_names_the_setting(tmp_path):
    home, scene = tmp_path / "ada", tmp_path / "shot.py"
    home.mkdir()
    run = json.dumps([sys.executable, "{scene}", "{output}"])
    (home / "mesh.toml").write_text(
        "[jobs]\nattempts = 1\nstall_minutes = 0.1\n"
        f"[engines.command.hang]\nrun = {run}\noutput = '.txt'\nsandbox = false\n"
    )
    scene.write_text("import time; print('loading the teapot', flush=True); time.sleep(9999)")

    with running_mesh(tmp_path, ("ada",)):
        mesh_command(
            home, "submit", str(scene), "-o", f"{tmp_path}/out/", "--engine", "command", "--template", "hang"
        )
        logs = [mesh_command(home, "logs", "shot", "1", *full).stdout for full in ((), ("--full",))]

    for log in logs:
        assert "loading the teapot" in log
        assert "`stall_minutes`" in log
