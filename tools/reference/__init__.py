"""Generate the reference pages in docs/reference from the code: `python -m tools.reference`.

commands    commands.md, from the help of every command
settings    settings.md, from the dataclasses of mesh.toml and the docstrings of their fields
api         api.md, from the OpenAPI document
problems    problems.md, from the kinds of problem
markdown    tables and escaping
"""

from __future__ import annotations

from pathlib import Path

from tools.reference import api, commands, problems, settings

FOLDER = Path(__file__).parents[2] / "docs" / "reference"
_NOTICE = "<!-- Generated from the code by `python -m tools.reference`. Do not edit. -->"


def pages() -> dict[Path, str]:
    """Return the text that each generated page should have."""
    blocks = {
        "commands.md": commands.page(),
        "settings.md": settings.page(),
        "api.md": api.page(),
        "problems.md": problems.page(),
    }
    return {FOLDER / name: "\n\n".join((_NOTICE, *page)) + "\n" for name, page in blocks.items()}
