"""Reads mesh.toml as editors and shells save it, and as people type or paste it.

Valid TOML keeps its meaning, with two exceptions: a Windows path in double quotes has no escape sequences, and a comment that
begins with `#[since RELEASE]` is a setting from that release on.
"""

from __future__ import annotations

import codecs
import json
import re
import tomllib
import unicodedata
from collections.abc import Callable
from typing import Any

import mesh
from mesh.config.releases import is_at_least

_LOGIN = re.compile(r"[^\s/\"']*:(?!//)[^\s]*@|(?<=//)[^/@]*@")
_URL_TOKENS = re.compile(r"""(\bhttp://[^\s/?"']*[/?]|\b(?!http:)\w{1,32}://)[^\s"']+""")
"""The part of a URL that may hold a token. Notification services also put them where a host would be."""
_SINCE = re.compile(r"^[ \t]*#\[since (\d{1,9}(?:\.\d{1,9})*)\]", re.MULTILINE)
_WINDOWS_PATH = r'(?:[A-Za-z]:|\\\\[\w.-]+)\\(?!\\)[^"\n]*'
# Comments and valid strings are matched whole, so that nothing inside them is changed.
_TOKEN = re.compile(
    "|".join(
        (
            r"#.*",
            r'"""(?:\\[\s\S]|[^\\])*?"{3,5}',
            r"'''[\s\S]*?'{3,5}",
            rf'"(?P<path>{_WINDOWS_PATH})"',
            r'"(?:\\.|[^"\\\n])*"',
            r"'[^'\n]*'",
            r'["“”„«»](?P<double>[^"“”„«»\n]*)["“”«»]',
            r"['‘’‚](?P<single>[^'‘’‚\n]*)['‘’]",
            r"(?P<space>[^\S \t\n]|[\u200b\u2060\ufeff])",
        )
    )
)


class BadToml(ValueError):
    """The file cannot be parsed. The arguments are the reason and the remedy."""


def without_passwords(text: str) -> str:
    """Hide the logins and tokens in URLs, for text that an error repeats."""
    return _URL_TOKENS.sub(r"\1…", _LOGIN.sub("…@", text))


def parse_toml(data: bytes, warn: Callable[[str], None]) -> dict[str, Any]:
    """Raises BadToml."""
    text = _decode(data, warn).replace("\r\n", "\n").replace("\r", "\n").rstrip("\x1a")
    text = _TOKEN.sub(_repair, _SINCE.sub(_enable, text))
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise _explain(str(error), text) from None


def _decode(data: bytes, warn: Callable[[str], None]) -> str:
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        try:
            return data.decode("utf-16")
        except UnicodeDecodeError:
            raise BadToml("it is only partly UTF-16", "Save it again as UTF-8.") from None
    # PowerShell's `>>` appends UTF-16 to a file of any encoding. Without its zero bytes, Western text is Windows-1252.
    lines = []
    for number, line in enumerate(data.removeprefix(codecs.BOM_UTF8).replace(b"\0", b"").splitlines(), 1):
        try:
            lines.append(line.decode("utf-8"))
        except UnicodeDecodeError:
            lines.append(line.decode("cp1252", "replace"))
            if not line.lstrip().startswith(b"#") or _SINCE.match(lines[-1]):
                warn(
                    f"line {number} is not UTF-8, and is read as Windows-1252: {without_passwords(lines[-1])}. "
                    "Save the file as UTF-8"
                )
    return "\n".join(lines)


def _enable(marker: re.Match[str]) -> str:
    return "" if is_at_least(mesh.__version__, marker[1]) else marker[0]


def _repair(token: re.Match[str]) -> str:
    if token.lastgroup is None:
        return token[0]
    return " " if token.lastgroup == "space" else json.dumps(token[token.lastgroup], ensure_ascii=False)


def _explain(message: str, text: str) -> BadToml:
    """Turn the parser's message into one that quotes the line and, if possible, shows its correction."""
    problem, _, place = message.rpartition(" (at ")
    lines = text.rstrip("\n").split("\n")
    number, column = map(int, re.findall(r"\d+", place) or (len(lines), 0))
    line = lines[min(number, len(lines)) - 1]
    reason = f"line {number} is not valid TOML ({problem}): {without_passwords(line.strip())[:200]!r}"
    if (corrected := _corrected(line)) is not None:
        # The parser does not know the setting's type, and quotes do not turn a word into a number.
        is_word = re.search(r'= "[A-Za-z]+"$', corrected) and '"' not in line
        caveat = "A number needs digits, and text needs quotes. For text, write" if is_word else "Write"
        return BadToml(reason, f"{caveat}: {without_passwords(corrected)}")
    character = line[column - 1 : column]
    if character and not (character.isascii() and character.isprintable()):
        name = f"U+{ord(character):04X} {unicodedata.name(character, 'control character')}"
        return BadToml(reason, f"Replace or remove the character {name} in column {column}.")
    return BadToml(reason, "Correct or remove that line.")


def _corrected(line: str) -> str | None:
    """Return the line with `=` as its separator and its value in quotes, if that is what it lacks."""
    match = re.fullmatch(r"\s*([\w.-]+)\s*([=:])\s*(\S.*?)(?:\s+#.*)?\s*", line, re.ASCII)
    if match is None:
        return None
    key, separator, value = match.groups()
    if value.lower() in ("true", "yes", "on", "false", "no", "off"):
        candidates = ["true" if value.lower() in ("true", "yes", "on") else "false"]
    elif value.startswith(("[", '"')):
        candidates = [value, value.replace('"', "'")] if "\\" in value else [value]
    else:
        candidates = [value, json.dumps(value.strip("'"), ensure_ascii=False)]
    for candidate in candidates:
        try:
            tomllib.loads(f"{key} = {candidate}")
        except tomllib.TOMLDecodeError:
            continue
        return None if (separator, candidate) == ("=", value) else f"{key} = {candidate}"
    return None
