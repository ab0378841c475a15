"""Markdown for the generated pages."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence


def prose(text: str) -> str:
    """Put plain text on one line, and escape what Markdown would interpret outside of `code`."""
    parts = " ".join(text.split()).split("`")
    parts[::2] = [re.sub(r"[*<\\]", r"\\\g<0>", part) for part in parts[::2]]
    return "`".join(parts)


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = (header, ["---"] * len(header), *rows)
    return "\n".join("| " + " | ".join(cell.replace("|", r"\|") for cell in line) + " |" for line in lines)


def code_block(language: str, text: str) -> str:
    return f"```{language}\n{text}\n```"


def link_to(title: str) -> str:
    """Link to the heading with this title on the same page."""
    return f"[{title}](#{title.lower().replace(' ', '-')})"
