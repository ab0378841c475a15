"""The addon command, which writes the Blender add-on as a zip file."""

from __future__ import annotations

import json
import os
import shutil
import sys
import zipfile
from importlib import resources
from importlib.resources.abc import Traversable
from pathlib import Path

import click

from mesh.cli.misuse import MeshCommand
from mesh.config.paths import Paths
from mesh.errors import MeshError

PACKAGE = "render_mesh"
_DATE = (2024, 1, 1, 0, 0, 0)
"""The date of every file in the archive. It is fixed so that the archive is reproducible."""
_ATTACH = resources.files("mesh.engines") / "blender" / "inside" / "attach.py"
"""The add-on attaches baked caches with the same code as the farm's Blenders."""


class CannotWriteAddon(MeshError):
    """Cannot write the add-on to {path}: {reason}. Choose another file with `-o`."""


@click.command(cls=MeshCommand)
@click.option(
    "-o",
    "--output",
    type=click.Path(path_type=Path),
    default=Path(f"{PACKAGE}.zip"),
    show_default=True,
    help="The zip file to write.",
)
def addon(output: Path) -> None:
    """Write the Blender add-on to a zip file.

    Install the file in Blender 3.4 or later, under Edit > Preferences > Add-ons. The add-on adds a panel to the Render
    properties, with buttons that render the current frame or the animation on the mesh.

    \b
    Examples:
      mesh addon
      mesh addon -o ~/Downloads/render_mesh.zip
    """
    try:
        with zipfile.ZipFile(output, "w", zipfile.ZIP_DEFLATED) as archive:
            for name, content in sorted(_files(resources.files("mesh.addon") / PACKAGE, PACKAGE)):
                archive.writestr(zipfile.ZipInfo(name, _DATE), content)
            archive.writestr(zipfile.ZipInfo(f"{PACKAGE}/attach.py", _DATE), _ATTACH.read_bytes())
            archive.writestr(zipfile.ZipInfo(f"{PACKAGE}/installed.json", _DATE), json.dumps(_installed()))
    except OSError as error:
        raise CannotWriteAddon(path=output, reason=error.strerror) from error
    click.echo(f"Wrote {output}.")
    click.echo(
        "In Blender: Edit > Preferences > Add-ons > Install..., choose that file, and tick Render mesh."
    )
    click.echo("Its buttons are in Properties > Render > Render mesh.")


def _files(folder: Traversable, name: str) -> list[tuple[str, bytes]]:
    found = []
    for entry in folder.iterdir():
        if entry.is_dir():
            if entry.name != "__pycache__":
                found += _files(entry, f"{name}/{entry.name}")
        else:
            found.append((f"{name}/{entry.name}", entry.read_bytes()))
    return found


def _installed() -> dict[str, str]:
    """The paths of this installation, which the add-on has no other way to find."""
    home = os.environ.get("MESH_HOME", "")
    paths = Paths.locate()
    return {"program": own_program(), "home": home and str(paths.home), "control": str(paths.control)}


def own_program() -> str:
    """The path of the running `mesh` program. Blender started from a menu does not have the shell's PATH."""
    beside = Path(sys.executable).parent / "mesh"
    return os.fspath(beside) if beside.exists() else shutil.which("mesh") or "mesh"
