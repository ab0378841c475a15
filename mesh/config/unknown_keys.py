"""Decides whether an unknown key in mesh.toml is a mistake, which is refused, or a newer release's, which is ignored."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from dataclasses import fields, is_dataclass
from typing import Any

from mesh.config.settings import NodeConfig

_SIMILARITY = 0.75
"""Two swapped letters in a word of four reach this; `idle_minutes` and `stall_minutes` do not."""

_ACCESS_TABLES = ("listen", "control", "discovery")
_ACCESS_WORDS = re.compile(
    r"allow|deny|block(?:ed|list)|auth(?!or$)|access|trust|secur|confine|sandbox|passw|token|secret|encrypt|tls|proxy"
)
"""If a key in these tables or with these words were ignored, the node could be more open than its owner intends."""

_FLAGS = {
    "no_render": "Write slots = 0 at the top of the file.",
    "no_discovery": "Write enabled = false under [discovery].",
    "loopback": 'Write host = "127.0.0.1" under [listen], and loopback_only = true under [discovery].',
    "at": 'Write seeds = ["HOST:PORT"] at the top of the file.',
}
"""Flags of `mesh join` whose settings have other names."""

_NEWER = "If it belongs to a newer release, put `#[since RELEASE]` before it."


def names_of(table: Any) -> list[str]:
    """Return the keys of a settings dataclass."""
    return [field.name for field in fields(table)]


def similar(word: str, known: Collection[str]) -> list[str]:
    """Return the known names of which `word` may be a misspelling or a shortening."""
    import difflib  # only needed for unknown keys

    word = _plain(word)
    parts = set(word.split("_"))
    close = difflib.get_close_matches(word, known, n=2, cutoff=_SIMILARITY)
    return close or [name for name in known if parts < set(name.split("_"))][:2]


def remedy_for(key: str, value: object, table: type, path: str) -> str | None:
    """Return how to correct an unknown key of the table at `path`, or None if it is safe to ignore."""
    if close := similar(key, names_of(table)):
        return f"Did you mean {' or '.join(close)}?"
    if _plain(key) in _FLAGS:
        return _FLAGS[_plain(key)]
    if places := _places(key):
        return f"It belongs {' or '.join(places)}."
    inner = list(_keys_in(value))
    # A line that is added to the end of a file becomes part of its last table.
    if misplaced := [name for name in inner if name in ("exclusive", "slots", "loopback_only")]:
        return f"The key {misplaced[0]} in it belongs {_places(misplaced[0])[0]}."
    if path in _ACCESS_TABLES or any(_ACCESS_WORDS.search(name.lower()) for name in (key, *inner)):
        return (
            f"It may restrict access to this node, so it is not ignored. {_NEWER} "
            f"There are: {', '.join(names_of(table))}."
        )
    return None


def _plain(key: str) -> str:
    return re.sub(r"[-\s]+", "_", key.lower()).strip("_")


def _places(key: str, table: Any = NodeConfig, path: str = "", header: str = "") -> list[str]:
    """Return where in the file a setting called `key` exists."""
    found = []
    for field in fields(table):
        inner, name = field.metadata.get("each", field.default_factory), f"{path}.{field.name}".lstrip(".")
        if field.name == _plain(key):
            found.append(f"under {header}" if header else "at the top of the file, before any [table]")
        if is_dataclass(inner):
            found += _places(key, inner, name, f"[[{name}]]" if "each" in field.metadata else f"[{name}]")
    return found


def _keys_in(value: object) -> Iterator[str]:
    if isinstance(value, dict):
        yield from value
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from _keys_in(item)
