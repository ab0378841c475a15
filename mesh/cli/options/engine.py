"""Builds the engine-specific options of submit from the engine's options dataclass, so that each is defined once."""

from __future__ import annotations

import types
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import Field, fields
from enum import Enum
from pathlib import Path
from typing import Annotated, Any, Union, get_args, get_origin, get_type_hints

import click

from mesh.cli.shared.completers import complete_files
from mesh.cli.shared.numbers import Finite, Whole
from mesh.cli.shared.volume_paths import translate_paths
from mesh.engines.contract import Engine
from mesh.engines.options import How, how_of, is_for_people
from mesh.engines.registry import NoEngine, engine, engines
from mesh.model.bounds import Range

_CHOSEN = "mesh.engine"
_PREFIX = "engine_"
"""The prefix of parameter names, which keeps an engine's options from colliding with those of submit."""


class EngineOption(click.Option):
    """An engine's option. `section` is the help heading that starts at this option, if any."""

    def __init__(self, *args: Any, section: str = "", **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.section = section


class _Read(click.ParamType[Any]):
    """A value that the engine parses with its own function."""

    name = "TEXT"

    def __init__(self, read: Callable[[str], Any]) -> None:
        self._read = read

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if not isinstance(value, str):
            return value
        try:
            return self._read(value)
        except ValueError as error:
            self.fail(str(error), param, ctx)


class _Member(click.Choice[Any]):
    """A choice among an enum's values, converted to the member."""

    def __init__(self, kind: type[Enum]) -> None:
        super().__init__([str(member.value) for member in kind])
        self._kind = kind

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if isinstance(value, self._kind):
            return value
        return next(m for m in self._kind if str(m.value) == super(_Member, self).convert(value, param, ctx))


def find_engine(words: Sequence[str]) -> Engine[Any]:
    """The engine that a command line selects: the one named by --engine, otherwise the one for the first scene file,
    otherwise the first registered. Raises click.BadParameter for an unknown name."""
    for index, word in enumerate(words):
        name = words[index + 1] if word == "--engine" and index + 1 < len(words) else ""
        name = name or (word.removeprefix("--engine=") if word.startswith("--engine=") else "")
        if name:
            try:
                if engine(name).internal:
                    raise click.BadParameter(
                        f"{name} renders no scenes; see `mesh encode --help`", param_hint="--engine"
                    )
                return engine(name)
            except NoEngine as error:
                raise click.BadParameter(str(error), param_hint="--engine") from error
    for word in words:
        for one in engines():
            if not word.startswith("-") and Path(word).suffix.lower() in one.endings:
                return one
    return engines()[0]


def choose_engine(ctx: click.Context, words: Sequence[str]) -> None:
    """Make the current command accept the options of the engine that `words` select."""
    try:
        ctx.meta[_CHOSEN] = find_engine(words)
    except click.BadParameter:
        if not ctx.resilient_parsing:  # shell completion must stay silent
            raise


def chosen_engine(ctx: click.Context) -> Engine[Any]:
    found = ctx.meta.get(_CHOSEN) or engines()[0]
    assert isinstance(found, Engine)
    return found


def options_of(renderer: Engine[Any]) -> Iterator[EngineOption]:
    hints = get_type_hints(renderer.options, include_extras=True)
    for field in fields(renderer.options):
        if is_for_people(field):
            yield _option(field, hints[field.name], how_of(field), field.name == renderer.scene_option)


def chosen_scenes(renderer: Engine[Any], given: Mapping[str, Any]) -> tuple[str, ...]:
    """The scenes that a command chooses within each file. Empty means the file's default."""
    return tuple(given[_PREFIX + renderer.scene_option] or ()) if renderer.scene_option else ()


def is_specified(ctx: click.Context, field: str) -> bool:
    """Whether the user has specified this option of the engine, even if with its default value."""
    return ctx.get_parameter_source(_PREFIX + field) is click.ParameterSource.COMMANDLINE


def read_options(renderer: Engine[Any], given: Mapping[str, Any], scene: str = "") -> Any:
    """The engine's options for one of the `chosen_scenes`, from a command's parameters."""
    return renderer.options(
        **{
            field.name: scene if field.name == renderer.scene_option else given[_PREFIX + field.name]
            for field in fields(renderer.options)
            if is_for_people(field)
        }
    )


def _option(field: Field[Any], hint: Any, how: How, chooses_scene: bool) -> EngineOption:
    settings: dict[str, Any] = {"help": how.help, "default": field.default, "section": how.section}
    if field.default and "Default:" not in how.help and isinstance(field.default, int | float | Enum):
        settings["show_default"] = True
    if how.metavar:
        settings["metavar"] = how.metavar
    if "FILE" in how.metavar.split("|"):
        settings |= {"shell_complete": complete_files, "callback": translate_paths}
    kind, limits = _kind(hint)
    if how.read is not None:
        settings["type"] = _Read(how.read)
    elif kind is bool:
        settings |= {"is_flag": True, "show_default": False}
    elif kind is int:
        settings["type"] = Whole(int(limits.low), int(limits.high))
    elif kind is float:
        settings["type"] = Finite(limits.low, limits.high)
    elif get_origin(kind) is tuple:
        settings["multiple"] = True
    elif kind is not str:
        settings["type"] = _Member(kind)
    if chooses_scene:
        settings |= {
            "multiple": True,
            "default": (),
            "help": f"{how.help} Repeat it to submit a job for each.",
        }
    flag = how.flag or field.name.replace("_", "-")
    return EngineOption([f"--{flag}", _PREFIX + field.name], **settings)


def _kind(hint: Any) -> tuple[Any, Range]:
    """The underlying type of a field, and its range if it is a number."""
    if get_origin(hint) in (Union, types.UnionType):
        (hint,) = (one for one in get_args(hint) if one is not type(None))
    limits = Range(-(2**63), 2**63 - 1)
    if get_origin(hint) is Annotated:
        hint, *notes = get_args(hint)
        limits = next((note for note in notes if isinstance(note, Range)), limits)
    return hint, limits
