"""Quotes the arguments of a program for cmd and PowerShell. These rules make no system calls."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from enum import Enum

_PLAIN = re.compile(r"--?[\w-]*|(?:--[\w-]+=|(?!-))[\w./\\:+-]+")
"""PowerShell splits a word such as `-o.png` at the dot."""
_INTERPRETED = re.compile(r'["“”„$`%]|\\\Z|\A\Z')
"""What at least one shell interprets or drops, even within double quotes."""
_BATCH_SYNTAX = re.compile(r'["%!&|<>^\r\n]')
_ESCAPED_QUOTE = re.compile(r'(?:--[\w-]+=)?([A-Za-z]:|[^"\\]*\\[^"]*)"(?: [^"]*)?')
"""A path, a single double quote, and the rest of the command line."""


class Shell(Enum):
    """Each value is the name of the shell's program."""

    CMD = "cmd.exe"
    WINDOWS_POWERSHELL = "powershell.exe"
    POWERSHELL_7 = "pwsh.exe"


def quote(word: str, shell: Callable[[], Shell]) -> str:
    """Quote a word so that every shell reads it alike. `shell` is called only if there is no such form."""
    if _PLAIN.fullmatch(word) and word != "--":
        return word
    if not _INTERPRETED.search(word):
        return f'"{word}"'
    match shell():
        case Shell.CMD:
            # A caret protects a percent sign, but only outside quotes.
            return "^%".join(part and _for_cmd(part) for part in word.split("%")) or '""'
        case Shell.WINDOWS_POWERSHELL:
            return _literal(_for_legacy_arguments(word))
        case Shell.POWERSHELL_7:
            return _literal(word)


def _for_cmd(text: str) -> str:
    doubled = re.sub(r'(\\+)(?="|\Z)', r"\1\1", text).replace('"', '""')
    return f'"{doubled}"'


def _for_legacy_arguments(word: str) -> str:
    """Windows PowerShell escapes nothing when it starts a program. It only puts quotes around a word with spaces."""
    escaped = re.sub(r'(\\*)"', r'\1\1\\"', word)
    return (re.sub(r"(\\+)\Z", r"\1\1", escaped) if re.search(r"\s", word) else escaped) or '""'


def _literal(text: str) -> str:
    """PowerShell also ends a string at a typographic quote."""
    return "'" + re.sub("['‘’‚‛]", r"\g<0>\g<0>", text) + "'"


def escaped_quote_warning(arguments: Sequence[str]) -> str:
    r"""Explain an argument that was typed as `"D:\my renders\"`. PowerShell's tab completion writes folders like that."""
    found = next(filter(None, map(_ESCAPED_QUOTE.fullmatch, arguments)), None)
    if found is None:
        return ""
    return (
        f'Windows reads the \\" in "{found[1]}\\" as part of the path, and not as its end. '
        "Leave out the last backslash."
    )


def unsafe_for_batch_file(word: str) -> bool:
    """Return whether cmd, which runs batch files, could read part of this argument as a command or a variable."""
    return bool(_BATCH_SYNTAX.search(word))
