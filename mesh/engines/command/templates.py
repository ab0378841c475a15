"""Templates: what the owner of a node lets jobs run on it, and what jobs may fill in.

    [engines.command.povray]
    run = ["povray", "+I{scene}", "+O{output}", "+W{width}", "+H{height}", "+SF{frame}", "+Q{quality}", "-D"]
    output = ".png"
    [engines.command.povray.arguments]
    quality = { from = 0, to = 11, default = 9 }

A word of `run` stays one word, whatever is filled in: there is no shell. The program itself is never filled in.
"""

from __future__ import annotations

import json
import re
import reprlib
import string
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, field
from itertools import product
from pathlib import PurePath
from typing import Any

from mesh.config.values import Reader, flag, integer
from mesh.engines.command import grant_values
from mesh.engines.grants import NO_GRANTS, Grants
from mesh.engines.sandbox.setting import KEY as SANDBOX
from mesh.engines.sandbox.setting import is_sandboxed
from mesh.errors import BadConfig
from mesh.lazy.dataclasses import dataclass

_NAME = re.compile(r"[a-z][a-z0-9-]{0,23}")
_ARGUMENT = re.compile(r"[a-z][a-z0-9_]{0,31}")
_ENDING = re.compile(r"\.[A-Za-z0-9]{1,8}")
_VERSION = re.compile(r"[A-Za-z0-9.+_-]{0,20}")
_FORMAT = re.compile(r"(0\d{1,2}d)?")
_TEXT = r"\w[\w .,:+=-]{0,255}"
"""The default pattern for text arguments. No matching value can be mistaken for an option or a path."""
_KEYS = (
    "run",
    "output",
    "version",
    "arguments",
    "gpu",
    "read",
    "write",
    "ports",
    "env",
    "pass_env",
    SANDBOX,
    "batch",
    "whole",
    "scan",
    "watch",
    "relative_paths",
    "fails_on",
    "options_for",
    "remedies",
)

_RESERVED = ("scene", "folder", "output", "frame", "width", "height", "threads")
_FRAMES = ("frame", "start", "end", "first", "last")
GIVEN = (*_RESERVED, *_FRAMES[1:], "library", "skipped_track")
"""The built-in placeholders. An owner's argument takes precedence over one that is not reserved."""
Value = str | int | tuple[str, ...]


class BadArgument(ValueError):
    """What is wrong with an argument, as the end of a sentence."""


@dataclass(frozen=True, slots=True)
class Argument:
    """A template argument that a job may set: a number from `low` to `high`, one of `choices`, or text
    that matches `pattern`."""

    default: str | None
    low: float | None = None
    high: float | None = None
    whole: bool = False
    choices: tuple[str, ...] = ()
    pattern: str = _TEXT

    def read(self, value: str) -> str:
        """The value as the command gets it. Raises BadArgument."""
        if self.choices:
            if value not in self.choices:
                raise BadArgument(f"one of {', '.join(self.choices)}")
        elif self.low is not None and self.high is not None:
            try:
                number = int(value) if self.whole else float(value)
            except ValueError:
                number = float("nan")
            if not self.low <= number <= self.high:
                kind = "a whole number" if self.whole else "a number"
                raise BadArgument(f"{kind} from {self.low:g} to {self.high:g}")
            return str(number)
        elif re.fullmatch(self.pattern, value) is None:
            raise BadArgument(f"text that matches {self.pattern}")
        return value


@dataclass(frozen=True, slots=True)
class Template:
    run: tuple[str, ...]
    output: str
    """The ending of what it writes."""
    version: str = ""
    """Nodes with the same one share a job."""
    arguments: Mapping[str, Argument] = field(default_factory=dict)
    gpu: bool = False
    """Whether the program renders on graphics cards."""
    grants: Grants = NO_GRANTS
    env: Mapping[str, str] = field(default_factory=dict)
    """Variables for the program alone. The renderer process that starts it does not use them."""
    pass_env: tuple[str, ...] = ()
    """Variables that the program inherits from the node."""
    batch: int = 1
    """The most frames that one process renders."""
    whole: bool = False
    """The job is a single movie, and has no frames to choose from."""
    scan: bool = False
    """The files that the scene names are uploaded with it."""
    watch: bool = True
    """The files that the program misses are noticed."""
    fails_on: str = ""
    """A regular expression. A line of output that contains it fails the frame."""
    options_for: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """Words that follow the program if the scene has this file extension."""
    relative_paths: bool = False
    """Uploaded files also appear in the working folder, where many programs look for settings and code."""
    remedies: Mapping[str, str] = field(default_factory=dict)
    """Advice for failures, by a regular expression that their message contains."""

    def uses(self, placeholder: str) -> bool:
        """Return whether the command has this built-in placeholder."""
        names = (name for word in self.run[1:] for _, name, _, _ in string.Formatter().parse(word))
        return placeholder not in self.arguments and placeholder in names

    def with_remedy(self, reason: str) -> str:
        """Return the message of a failure, followed by the first advice that fits."""
        fitting = (text for sign, text in self.remedies.items() if re.search(sign, reason))
        return f"{reason} {next(fitting, '')}".rstrip()

    def fill_in(self, given: Mapping[str, Value], chosen: Mapping[str, str]) -> tuple[str, ...]:
        """The command. `given` are values for `GIVEN`, `chosen` the job's own. Raises KeyError for an argument that is not
        there, BadArgument for what it may not be."""
        values = dict(given)
        for name, argument in self.arguments.items():
            value = chosen.get(name, argument.default)
            if value is None:
                raise BadArgument(f"{name} has no default and must be set")
            try:
                values[name] = argument.read(value)
            except BadArgument as error:
                raise BadArgument(f"{name}={value} is not valid; expected {error}") from None
        unknown = set(chosen) - set(self.arguments)
        if unknown:
            there = ", ".join(self.arguments) or "none"
            raise BadArgument(
                f"it has no argument named {', '.join(sorted(unknown))} (its arguments: {there})"
            )
        options = self.options_for.get(PurePath(str(given.get("scene"))).suffix.lower(), ())
        return (self.run[0], *options, *_filled(self.run[1:], values))


def _filled(words: Sequence[str], values: Mapping[str, Value]) -> list[str]:
    """A word with a list is repeated for each item. If it is only the placeholder, so is an option before it."""
    lists = {name: value for name, value in values.items() if isinstance(value, tuple)}
    filled: list[str] = []
    for before, word in zip(("", *words), words, strict=False):
        names = list(
            {name: None for _, name, _, _ in string.Formatter().parse(word) if name and name in lists}
        )
        is_value = bool(names) and word == f"{{{names[0]}}}" and before.startswith("-") and "{" not in before
        option = [filled.pop()] if is_value else []
        for items in product(*(lists[name] for name in names)):
            filled += (*option, word.format_map({**values, **dict(zip(names, items, strict=True))}))
    return filled


def read_templates(settings: Mapping[str, object]) -> dict[str, Template]:
    """The table `[engines.command]`. Raises BadConfig."""
    tables = {name: table for name, table in settings.items() if name != SANDBOX or isinstance(table, dict)}
    sandboxed = is_sandboxed("command", settings)
    return {name: _read_template(name, table, sandboxed=sandboxed) for name, table in tables.items()}


def write_template(template: Template) -> str:
    """For the renderer process of this machine."""
    return json.dumps(asdict(template))


def template_of(text: str) -> Template:
    """What `write_template` wrote."""
    said = json.loads(text)
    arguments = {
        name: Argument(**{**argument, "choices": tuple(argument["choices"])})
        for name, argument in said["arguments"].items()
    }
    run, grants, inherited = tuple(said["run"]), Grants.from_json(said["grants"]), tuple(said["pass_env"])
    return Template(**said | {"run": run, "arguments": arguments, "grants": grants, "pass_env": inherited})


# --- reading mesh.toml ------------------------------------------------------------------------------------


class _Reader:
    """Reads one template, and knows its place for errors."""

    def __init__(self, name: str, table: Mapping[str, Any]) -> None:
        self._path = f"engines.command.{name}"
        self._table = table

    def wrong(self, key: str, reason: str, allowed: str) -> BadConfig:
        where = f"{self._path}.{key}" if key else self._path
        return BadConfig(field=where, where="mesh.toml", reason=reason, hint=f"Allowed: {allowed}.")

    def text(self, key: str, pattern: re.Pattern[str], allowed: str, default: str | None = None) -> str:
        value = self._table.get(key, default)
        if not isinstance(value, str) or pattern.fullmatch(value) is None:
            raise self.wrong(key, "it is missing" if value is None else f"it is {value!r}", allowed)
        return value

    def value(self, key: str, read: Reader, default: object) -> Any:
        value = self._table.get(key, default)
        try:
            return read(value)
        except ValueError as error:
            shown = "not valid" if key == "env" else reprlib.repr(value)  # variables may hold passwords
            raise self.wrong(key, f"it is {shown}", str(error)) from None

    def known(self, table: Mapping[str, Any], path: str, names: tuple[str, ...]) -> None:
        for key in table:
            if key not in names:
                raise self.wrong(f"{path}{key}", "there is no such setting", ", ".join(names))


def _read_template(name: str, table: object, *, sandboxed: bool) -> Template:
    if not isinstance(table, dict):
        raise _Reader(name, {}).wrong("", f"it is {table!r}", f"a table, [engines.command.{name}]")
    reader = _Reader(name, table)
    if _NAME.fullmatch(name) is None:
        raise reader.wrong("", "its name cannot be used", "up to 24 lowercase letters, digits and dashes")
    reader.known(table, "", _KEYS)
    arguments = table.get("arguments", {})
    if not isinstance(arguments, dict):
        raise reader.wrong("arguments", f"it is {arguments!r}", "a table with one entry for each argument")
    read = {key: _read_argument(reader, key, value) for key, value in arguments.items()}
    run = table.get("run")
    if not isinstance(run, list) or not run or not all(isinstance(word, str) for word in run):
        raise reader.wrong(
            "run", f"it is {run!r}", 'a command as a list of strings, such as ["povray", "+I{scene}"]'
        )
    if any("\0" in word for word in run):
        raise reader.wrong("run", "it contains a null character", "ordinary text")
    if "{" in run[0]:
        raise reader.wrong("run", f"its program is {run[0]!r}", "a program name or a full path")
    for word in run[1:]:
        _check_word(reader, word, tuple(read))
    output = reader.text("output", _ENDING, "the file extension of the output, such as .png")
    version = reader.text("version", _VERSION, "up to 20 letters, digits, dots and dashes", "")
    grants = Grants(
        reader.value("read", grant_values.paths, []),
        reader.value("write", grant_values.paths, []),
        reader.value("ports", grant_values.ports, []),
        reader.value(SANDBOX, flag, sandboxed),
    )
    if grants.sandbox and not sandboxed:
        reason = "[engines.command] turns the sandbox off for all templates"
        raise reader.wrong(SANDBOX, reason, "`sandbox = false` in only the templates that need it")
    env = reader.value("env", grant_values.variables, {})
    inherited = reader.value("pass_env", grant_values.names, [])
    gpu = reader.value("gpu", flag, default=False)
    template = Template(
        *(tuple(run), output, version, read, gpu, grants, env, inherited),
        batch=reader.value("batch", integer(1, 10_000), 1),
        whole=reader.value("whole", flag, default=False),
        scan=reader.value("scan", flag, default=False),
        # A watched program cannot gain rights, which an AppImage or sudo needs outside the sandbox.
        watch=reader.value("watch", flag, grants.sandbox),
        fails_on=reader.value("fails_on", _expression, ""),
        options_for=reader.value("options_for", _words_by_extension, {}),
        relative_paths=reader.value("relative_paths", flag, default=False),
        remedies=reader.value("remedies", _texts_by_expression, {}),
    )
    if template.batch > 1 and not template.uses("end"):
        raise reader.wrong("batch", "`run` has no {end}", "a command that renders from {start} to {end}")
    return template


def _expression(value: object) -> str:
    with suppress(re.error):
        if isinstance(value, str):
            return re.compile(value).pattern
    raise ValueError("a regular expression, such as 'ERROR|cannot load'")


def _texts_by_expression(value: object) -> dict[str, str]:
    with suppress(ValueError):
        if isinstance(value, dict) and all(isinstance(text, str) for text in value.values()):
            return {_expression(sign): text for sign, text in value.items()}
    raise ValueError("""a sentence for each regular expression, such as { 'no licen[cs]e' = "Ask Ann." }""")


def _words_by_extension(value: object) -> dict[str, list[str]]:
    if isinstance(value, dict) and all(
        _ENDING.fullmatch(key) and isinstance(words, list) and all(isinstance(word, str) for word in words)
        for key, words in value.items()
    ):
        return {key.lower(): words for key, words in value.items()}
    raise ValueError('a list of words for each file extension, such as { ".txt" = ["-f", "concat"] }')


def _check_word(reader: _Reader, word: str, arguments: tuple[str, ...]) -> None:
    """Check that every placeholder exists, and that only frame numbers have a format."""
    names = tuple(dict.fromkeys((*GIVEN, *arguments)))
    allowed = ", ".join(f"{{{name}}}" for name in names) + ", {frame:04d}; write {{ for a brace"
    try:
        parts = list(string.Formatter().parse(word))
    except ValueError as error:
        raise reader.wrong("run", f"{word!r} cannot be parsed ({error})", allowed) from None
    for _, name, form, conversion in parts:
        if name is None:
            continue
        formed = form and (name not in _FRAMES or name in arguments or _FORMAT.fullmatch(form) is None)
        if name not in names or formed or conversion:
            raise reader.wrong("run", f"{word!r} contains an unknown placeholder or format", allowed)


def _read_argument(reader: _Reader, name: str, table: object) -> Argument:
    path = f"arguments.{name}"
    kinds = "{ from = 0, to = 11 }, { choices = [...] } or { text = 'a regular expression' }, and a default"
    if _ARGUMENT.fullmatch(name) is None or name in _RESERVED:
        raise reader.wrong(
            path,
            "its name cannot be used",
            "lowercase letters, digits and _, other than the name of a built-in placeholder",
        )
    if not isinstance(table, dict):
        raise reader.wrong(path, f"it is {table!r}", kinds)
    reader.known(table, f"{path}.", ("from", "to", "choices", "text", "default"))
    default = None if table.get("default") is None else str(table["default"])
    match table:
        case {"from": int() | float() as low, "to": int() | float() as high} if low <= high:
            found = Argument(default, low, high, isinstance(low, int) and isinstance(high, int))
        case {"choices": [str(), *_] as choices}:
            found = Argument(default, choices=tuple(map(str, choices)))
        case {"text": str() as pattern}:
            try:
                re.compile(pattern)
            except re.error as error:
                raise reader.wrong(
                    f"{path}.text", f"it is not a valid regular expression ({error})", kinds
                ) from None
            found = Argument(default, pattern=pattern)
        case _ if not {"from", "to", "choices", "text"} & set(table):
            found = Argument(default)
        case _:
            raise reader.wrong(path, f"it is {table!r}", kinds)
    if default is not None:
        try:
            found.read(default)
        except BadArgument as error:
            raise reader.wrong(f"{path}.default", f"it is {default!r}", str(error)) from None
    return found


def program_name(template: Template) -> str:
    return PurePath(template.run[0]).name
