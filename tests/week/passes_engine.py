"""The command engine, with a file whose name the scene chooses, as a File Output node does. Scenes named `v1`, `v2`... have it."""

import shutil
from dataclasses import replace
from pathlib import Path

from mesh.engines.command import Command
from mesh.engines.command.session import CommandSession
from mesh.engines.contract import File
from mesh.engines.registry import TEST_GROUP


class _PassSession(CommandSession):
    def render(self, unit, control):
        done = super().render(unit, control)
        (frame,) = (file.content for file in done.files if file.name == "*.png")
        return replace(done, files=(File(f"mask.{unit.frame:04}.png", frame.read_bytes()), *done.files))


class WithPasses(Command):
    def open(self, scene):
        return _PassSession(scene) if scene.entry.startswith("v") else super().open(scene)


def install(folder: Path) -> dict[str, str]:
    """Return the environment in which this replaces the command engine."""
    about = folder / "passes-1.dist-info"
    about.mkdir(parents=True)
    (about / "METADATA").write_text("Metadata-Version: 2.1\nName: passes\nVersion: 1\n")
    (about / "entry_points.txt").write_text(f"[{TEST_GROUP}]\ncommand = passes_engine:WithPasses\n")
    shutil.copy(__file__, folder)
    return {"PYTHONPATH": str(folder)}
