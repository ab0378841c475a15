"""Start three nodes, let a Blender use them, and save pictures of the add-on, the status view and the web page."""

from __future__ import annotations

import io
import os
import re
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from PIL import Image
from rich.console import Console

from mesh.control.submission import submitter
from mesh.model.status import MeshStatus
from mesh.ui.status_view import render_status
from tools.harness.processes import NodeProcess, running_mesh
from tools.screenshots.page import save_page

IMAGES = Path(__file__).parents[2] / "docs" / "images"
_NODES = ("workstation", "render-1", "render-2")
_SCREEN = "1040x760x24"
_COLUMNS = 96


def run_blender(node: NodeProcess, folder: Path) -> None:
    """Leave screen.png in the folder, and an animation rendering on the mesh."""
    environment = {**node.environment, "HOME": str(folder), "XDG_CONFIG_HOME": str(folder)}
    environment["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{environment['PATH']}"
    subprocess.run(["mesh", "addon"], cwd=folder, env=environment, check=True)
    screen = ("xvfb-run", "--auto-servernum", f"--server-args=-screen 0 {_SCREEN}")
    blender = ("blender", "--factory-startup", "--enable-event-simulate")
    script = ("--python", str(Path(__file__).with_name("inside.py")))
    subprocess.run([*screen, *blender, *script], cwd=folder, env=environment, check=True)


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
            run_blender(nodes[_NODES[0]], folder)
            with nodes[_NODES[0]].connect() as client:
                (IMAGES / "status.svg").write_text(status_svg(anonymous(client.status())), "utf-8")
        with running_mesh(folder / "web", _NODES, options) as nodes:
            save_page(nodes[_NODES[0]], IMAGES / "web.png")
        with Image.open(folder / "screen.png") as screen:
            screen.convert("RGB").save(IMAGES / "addon.jpg", quality=88, subsampling=0, optimize=True)


if __name__ == "__main__":
    main()
