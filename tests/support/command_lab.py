"""A renderer of a few lines, as the owner of a node would let jobs run it."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

PROGRAM = """
import pathlib, subprocess, sys, time
scene, output, frame, word = sys.argv[1:]
what = pathlib.Path(scene).read_text().strip()
print("reading", flush=True)
if what == "hang":
    # as wrapper scripts do, in a process of its own
    subprocess.run([sys.executable, "-c", "import time; print('asleep', flush=True); time.sleep(600)"])
if what == "fail":
    sys.exit("Unknown shader 'wood'.")
if what == "nothing":
    sys.exit()
for share in (25, 50, 75):
    print(f"Rendered {share} % of frame {frame}", end="\\r", flush=True)
output = pathlib.Path(output)
extra = pathlib.Path(scene).parent / "words" / "more.txt"
output.write_text(f"{what} {word} {frame} {extra.read_text() if extra.exists() else ''}".strip())
if what == "passes":
    output.with_suffix(".depth.txt").write_text("far")
    pathlib.Path("light.log").write_text("bright")
if what == "numbered":
    output.rename(output.with_suffix(f".{int(frame):04d}.txt"))
"""


def write_program(folder: Path) -> Path:
    program = folder / "scribble.py"
    program.write_text(PROGRAM)
    return program


def settings_for(program: Path) -> dict[str, Any]:
    """The table `[engines.command]` of a node that has it."""
    run = [sys.executable, str(program), "{scene}", "{output}", "{frame:04d}", "{word}"]
    arguments = {"word": {"choices": ["is", "was"], "default": "is"}}
    return {"scribble": {"run": run, "output": ".txt", "version": "2", "arguments": arguments}}


def as_toml(settings: dict[str, Any]) -> str:
    """What stands in mesh.toml."""
    table = settings["scribble"]
    words = ", ".join(f"'{word}'" for word in table["run"])
    return (
        f"[engines.command.scribble]\nrun = [{words}]\noutput = '.txt'\nversion = '2'\n"
        "[engines.command.scribble.arguments]\nword = { choices = ['is', 'was'], default = 'is' }\n"
    )
