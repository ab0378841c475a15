"""Lines of text that fit a terminal. Names and logs are never parsed as markup, and cannot move the cursor."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import Generic, Protocol, TypeVar

from rich.cells import cell_len, chop_cells
from rich.text import Text

from mesh.model.problems.fix import Fix
from mesh.model.status import EventStatus
from mesh.model.words import clock
from mesh.ui.pieces import QUIET, event_style

Item = TypeVar("Item")

_CONTROLS = (*range(32), *range(127, 160), *range(0x2028, 0x202F), *range(0x2066, 0x206A))
"""Control characters, line separators, and the marks that reverse the direction of text."""
_AS_SPACES = dict.fromkeys(_CONTROLS, " ")
_WORDS = re.compile(r" *[^ ]+")


def one_line(text: str) -> str:
    """Replace each control character with a space."""
    return text if text.isprintable() else text.translate(_AS_SPACES)


def fit(text: Text, width: int) -> Text:
    """Return the text as one line of at most `width` cells."""
    if text.plain.isprintable() and text.cell_len <= width:
        return text
    line = text.copy()
    line.plain = one_line(line.plain)
    line.truncate(max(1, width), overflow="ellipsis")
    return line


@lru_cache(256)
def wrap(text: str, width: int) -> tuple[str, ...]:
    """Break text at spaces, or within a word that is longer than a line. Nothing is left out."""
    width = max(2, width)
    return tuple(
        line for part in text.split("\n") for line in _wrap_line(one_line(part.expandtabs(4)), width)
    )


def _wrap_line(text: str, width: int) -> list[str]:
    if (len(text) if text.isascii() else cell_len(text)) <= width:
        return [text]
    lines, line = list[str](), ""
    for word in _WORDS.findall(text.rstrip(" ")):
        if cell_len(line + word) <= width:
            line += word
            continue
        if line:
            lines.append(line)
        *whole, line = chop_cells(word.lstrip(" "), width) or [""]  # a word may have no width
        lines += whole
    return [*lines, line]


def paragraph(text: str, width: int, style: str = "", label: str = "") -> list[Text]:
    """Wrap text to the right of `label`."""
    indent = " " * len(label)
    return [
        Text.assemble((f" {indent if number else label}", QUIET), (line, style))
        for number, line in enumerate(wrap(text, width - 1 - len(label)))
    ]


def note_lines(text: str, style: str, fixes: Sequence[Fix], width: int) -> list[Text]:
    """A problem with its fixes, for a screen on which no line may be longer than `width`."""
    return [*paragraph(text, width, style, "• "), *(line for fix in fixes for line in _fix_lines(fix, width))]


def _fix_lines(fix: Fix, width: int) -> list[Text]:
    """A part of a command could do something else than the whole, so a command is never wrapped or cut."""
    indent = "    "
    if not fix.command or cell_len(f" {indent}{fix.proposal}") <= width:
        return paragraph(fix.proposal, width, label=indent)
    text = fix.text[:1].lower() + fix.text[1:]
    purpose = f"{text} on {fix.where}" if fix.where else text
    if cell_len(fix.command) < width:
        margin = " " * min(len(indent) + 3, width - cell_len(fix.command))
        return [*paragraph(f"{purpose} with:", width, label=indent), Text(margin + one_line(fix.command))]
    return paragraph(f"{purpose}: `mesh status --once` prints the command", width, label=indent)


def shortened(lines: list[Text], count: int, width: int) -> list[Text]:
    """Return the first `count` lines, with an ellipsis if there are more."""
    if count <= 0:
        return []
    if len(lines) <= count:
        return lines
    return [*lines[: count - 1], fit(lines[count - 1] + " …", width)]


def fact_lines(facts: Mapping[str, str], width: int) -> list[Text]:
    return [
        line for name, text in facts.items() if text for line in paragraph(text, width, label=f"{name:<11}")
    ]


def event_lines(event: EventStatus, width: int) -> list[Text]:
    return paragraph(event.text, width, event_style(event), f"{clock(event.unix_ms)}  ")


def rule(title: str, width: int, *remarks: str | Text) -> Text:
    """The line above a section: `─ Jobs ─ 1–9 of 40 ─────`."""
    line = Text.assemble(("─ ", QUIET), (title, "bold"), " ")
    for remark in remarks:
        if remark:
            line.append("─ ", QUIET).append(remark).append(" ")
    return line.append("─" * (width - line.cell_len), QUIET)


def highlighted(line: Text, width: int) -> Text:
    """Mark the selected line, in a way that needs no colour. Its first cell must be blank."""
    marked = Text(f"›{fit(line, width).plain[1:]}")
    marked.pad_right(width - marked.cell_len)
    marked.stylize("reverse")
    return marked


def position(shown: range, count: int) -> str:
    """`10–18 of 40`. It is empty if everything is shown."""
    return f"{shown.start + 1}–{shown.stop} of {count}" if len(shown) < count else ""


class LineBlock(Protocol):
    """A list of lines, or `LazyLines`."""

    def __len__(self) -> int: ...

    def __getitem__(self, part: slice, /) -> Sequence[Text]: ...


class LazyLines(Generic[Item]):
    """A line for each item, which is formatted only if it is visible."""

    def __init__(self, items: Sequence[Item], draw: Callable[[Item], Text]) -> None:
        self._items, self._draw = items, draw

    def __len__(self) -> int:
        return len(self._items)

    def __getitem__(self, part: slice, /) -> list[Text]:
        return [self._draw(item) for item in self._items[part]]


def visible_lines(blocks: Sequence[LineBlock], shown: range) -> list[Text]:
    """Return some of the lines that the blocks have together."""
    lines, start = list[Text](), 0
    for block in blocks:
        lines += block[max(0, shown.start - start) : max(0, shown.stop - start)]
        start += len(block)
    return lines
