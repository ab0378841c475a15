"""A node's settings as they are in force: defaults, then `mesh.toml`, then flags, validated once.

What `load_config` returns is right; what it refuses it names, with the file, the setting and what is allowed.
"""

from __future__ import annotations

import re
import socket
import tomllib
from collections.abc import Callable, Iterator, Mapping
from dataclasses import MISSING, Field, fields, is_dataclass, replace
from pathlib import Path
from typing import Any

from mesh.config.settings import NodeConfig
from mesh.errors import BadConfig, BadOption, Mistakes

Wrong = Callable[[str, str, str], None]
"""Hears of a setting that is wrong: its dotted name, why, and what to do about it."""
_LOGIN = re.compile(r"//[^/@]*@")
"""Of an address: no error repeats a password."""


def load_config(
    file: Path | None = None,
    flags: Mapping[str, object] | None = None,
    options: Mapping[str, str] | None = None,
) -> NodeConfig:
    """Defaults, then `file` where it exists, then `flags` by dotted name, such as `{"listen.port": 0}`.

    Flags whose value is None are left out. Raises BadConfig for each wrong setting, naming the field and what is allowed;
    and BadOption for a flag that people know by another name, by its dotted one in `options`.
    """
    mistakes = Mistakes()
    known = options or {}

    def in_file(field: str, reason: str, hint: str) -> None:
        mistakes.add(BadConfig(field=field, where=str(file), reason=reason, hint=hint))

    def in_flag(field: str, reason: str, hint: str) -> None:
        if field in known:
            mistakes.add(BadOption(field=known[field], reason=reason, hint=hint))
        else:
            mistakes.add(BadConfig(field=field, where="the command line", reason=reason, hint=hint))

    config = NodeConfig()
    if file is not None:
        config = _read_table(config, _read_file(file, in_file), "", in_file)
    for name, value in (flags or {}).items():
        if value is None:
            continue
        *tables, key = name.split(".")
        nested: dict[str, object] = {key: value}
        for table in reversed(tables):
            nested = {table: nested}
        config = _read_table(config, nested, "", in_flag)
    mistakes.tell()
    if not config.name:
        config = replace(config, name=_own_name())
    return config


def _own_name() -> str:
    """The host name up to its first dot, with what a name may not hold replaced."""
    cleaned = re.sub(r"[^A-Za-z0-9._-]", "-", socket.gethostname().split(".")[0]).lstrip("._-")
    return cleaned[:63] or "node"


def _read_file(file: Path, wrong: Wrong) -> dict[str, Any]:
    """Nothing where it is not there, or makes no sense."""
    try:
        return tomllib.loads(file.read_text("utf-8"))
    except (FileNotFoundError, NotADirectoryError):
        return {}
    except (OSError, UnicodeDecodeError, tomllib.TOMLDecodeError) as error:
        wrong("file", getattr(error, "strerror", None) or str(error), "Correct or remove it.")
        return {}


def _read_table(base: Any, table: object, path: str, wrong: Wrong) -> Any:
    """`base`, a settings dataclass, with what `table` says replaced; what is wrong is said, and stays as it was."""
    if not isinstance(table, dict):
        wrong(path, f"{table!r} is not a table", f"Write [{path}], and under it {_names(base)}.")
        return base
    changes: dict[str, Any] = {}
    for key, known, value, full in _known_settings(type(base), table, path, wrong):
        if is_dataclass(current := getattr(base, key)):
            changes[key] = _read_table(current, value, full, wrong)
        elif "each" in known.metadata:
            changes[key] = _read_each(known.metadata["each"], value, full, wrong)
        else:
            _read_setting(changes, known, value, full, wrong)
    return replace(base, **changes)


def _read_each(kind: type, tables: object, path: str, wrong: Wrong) -> tuple[Any, ...]:
    """A `kind` for each table of a list, such as `[[site.links]]`; those that are wrong are said and left out."""
    if not isinstance(tables, list) or not all(isinstance(table, dict) for table in tables):
        wrong(path, f"{tables!r} is not a list of tables", f"Write [[{path}]] before each.")
        return ()
    found = []
    for number, table in enumerate(tables, start=1):
        here = _numbered(number, wrong)
        values: dict[str, Any] = {}
        for _, known, value, full in _known_settings(kind, table, path, here):
            _read_setting(values, known, value, full, here)
        needed = {one.name for one in fields(kind) if one.default is MISSING}
        for name in sorted(needed - table.keys()):
            here(f"{path}.{name}", "it is missing", f"Every [[{path}]] needs one.")
        if needed <= values.keys():
            found.append(kind(**values))
    return tuple(found)


def _numbered(number: int, wrong: Wrong) -> Wrong:
    """Says of settings in which of several tables they are."""
    return lambda field, reason, hint: wrong(f"{field} (number {number})", reason, hint)


def _known_settings(
    kind: type, table: Mapping[str, object], path: str, wrong: Wrong
) -> Iterator[tuple[str, Field[Any], object, str]]:
    """Name, field, value and dotted name of each setting that there is; the others are said."""
    known = {one.name: one for one in fields(kind)}
    for key, value in table.items():
        full = f"{path}.{key}" if path else key
        if key in known:
            yield key, known[key], value, full
        else:
            wrong(full, "there is no such setting", _near(key, kind, path))


def _read_setting(into: dict[str, Any], known: Field[Any], value: object, full: str, wrong: Wrong) -> None:
    try:
        into[known.name] = known.metadata["read"](value)
    except ValueError as error:
        wrong(full, f"it is {_LOGIN.sub('//…@', repr(value))}", f"Allowed: {error}.")


def _near(word: str, kind: type, path: str) -> str:
    """A hint at the setting that may have been meant, among those of a table and of the tables in it."""
    import difflib  # only for the sentence of an error

    for table in fields(kind):
        inner = table.metadata.get("each", table.default_factory)
        if is_dataclass(inner) and word in {one.name for one in fields(inner)}:
            name = f"{path}.{table.name}".lstrip(".")
            return (
                f"It belongs under [[{name}]]." if "each" in table.metadata else f"It belongs under [{name}]."
            )
    close = difflib.get_close_matches(word, [one.name for one in fields(kind)], n=2)
    return f"Did you mean {' or '.join(close)}?" if close else f"There are: {_names(kind)}."


def _names(table: Any) -> str:
    return ", ".join(one.name for one in fields(table))
