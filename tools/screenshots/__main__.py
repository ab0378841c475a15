"""Start three nodes, let a Blender use them, and save pictures of the add-on, the status view and the web page."""

from __future__ import annotations

import io
import re
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from rich.console import Console

from mesh.control.submission import submitter
from mesh.model.status import ENDED, MeshStatus
from mesh.ui.status_view import render_status
from tools.harness.processes import NodeProcess, running_mesh
from tools.screenshots.addon import save_addon
from tools.screenshots.page import save_page

IMAGES = Path(__file__).parents[2] / "docs" / "images"
_NODES = ("workstation", "render-1", "render-2")
_COLUMNS = 96


def busy_status(node: NodeProcess, folder: Path) -> MeshStatus:
    """Return the status in the middle of an animation."""
    script = Path(__file__).with_name("scene.py")
    subprocess.run(
        ("blender", "--background", "--factory-startup", "--python", script), cwd=folder, check=True
    )
    animation = ("shot.blend", "--name", "turntable", "--resolution", "160x112", "--deliver")
    subprocess.run(
        (sys.executable, "-m", "mesh.cli", "submit", *animation), cwd=folder, env=node.environment, check=True
    )
    with node.connect() as client:
        status = client.status()
        while status.jobs[0].frames_done < 20 and status.jobs[0].state not in ENDED:
            status = client.wait_status(status.revision, 1.0)
    return status


def anonymous(status: MeshStatus) -> MeshStatus:
    """Replace this machine's user and host name."""
    private, shown = submitter(), f"artist@{_NODES[0]}"
    return replace(
        status,
        jobs=tuple(replace(job, submitter=shown) for job in status.jobs),
        events=tuple(replace(event, text=event.text.replace(private, shown)) for event in status.events),
    )


def status_svg(status: MeshStatus) -> str:
    console = Console(file=io.StringIO(), record=True, width=_COLUMNS, force_terminal=True)
    console.print(render_status(status, _COLUMNS))
    svg = console.export_svg(title="mesh status").replace("<svg ", '<svg xml:space="preserve" ', 1)
    return re.sub(r"\s*@font-face \{.*?\}", "", svg, flags=re.DOTALL)  # do not load fonts from the web


def main() -> None:
    options = dict.fromkeys(_NODES, ("--threads", "1"))
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        with running_mesh(folder, _NODES, options) as nodes:
            status = busy_status(nodes[_NODES[0]], folder)
        (IMAGES / "status.svg").write_text(status_svg(anonymous(status)), "utf-8")
        with running_mesh(folder / "web", _NODES, options) as nodes:
            save_page(nodes[_NODES[0]], IMAGES / "web.png")
        save_addon(folder, IMAGES)


if __name__ == "__main__":
    main()
