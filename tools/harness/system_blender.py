"""The Blenders that tests of the system use: a 4.5 and a 5.0 from PyPI, set up by the command that the mesh proposes, once for all their runs."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import platformdirs

from tools.harness.processes import START_SECONDS, NodeProcess, running_mesh

USUAL, NEWEST = "4.5", "5.0"


def set_up(version: str = USUAL) -> Path:
    """Its Python. Takes half a minute where it is not there yet, and needs a network then."""
    home = platformdirs.user_cache_path("mesh-tests") / "home"
    python = home / "engines" / "blender" / version / "bin" / "python"
    if not python.exists():
        command = (sys.executable, "-m", "mesh.cli", "engines", "install", "blender", version)
        subprocess.run(command, env={**os.environ, "MESH_HOME": str(home)}, check=True)
    return python


@contextmanager
def blender_mesh(
    folder: Path, blender: Path, names: tuple[str, ...], idle: str = ""
) -> Iterator[dict[str, NodeProcess]]:
    """Nodes of one thread each, once the first knows that all have found this Blender; the `idle` one does not render."""
    for name in names:
        (folder / name).mkdir()
        (folder / name / "mesh.toml").write_text(
            f'threads = 1\n[engines.blender]\nprograms = ["{blender}"]\n'
        )
    with running_mesh(folder, names, {idle: ("--no-render",)}) as nodes:
        with nodes[names[0]].connect() as client:
            status, deadline = client.status(), time.monotonic() + START_SECONDS
            while not all(
                node.name == idle
                or any(name == "blender" and build.startswith(USUAL) for name, build, _ in node.builds)
                for node in status.nodes
            ):
                assert time.monotonic() < deadline, "not all nodes have found their Blender"
                status = client.wait_status(status.revision, 1.0)
        yield nodes
