"""Describes one option of a request, whether `JobSpec` or an engine declares it."""

from __future__ import annotations

import dataclasses
import types
from collections.abc import Iterator
from dataclasses import replace
from enum import Enum, auto
from typing import Annotated, Any, Union, get_args, get_origin, get_type_hints

from mesh.engines.contract import Engine
from mesh.engines.options import how_of, is_for_people
from mesh.jobs.files.restrictions import runs_template
from mesh.jobs.spec.values import FiniteNumber, OneOf, ValueReader, WholeNumber
from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import Range

_KEY = "key"


class Permission(Enum):
    """What an option needs if it comes from somebody other than the node's owner."""

    NONE = auto()
    READ = auto()
    """It names files to read. They must be in the watched folder or the upload."""
    WRITE = auto()
    """It has files written on the node's machine."""
    OUTSIDE = auto()
    """It can reach files that its value does not name."""
    CHECKOUT = auto()
    SCRIPTS = auto()
    TEMPLATE = auto()


class PathBase(Enum):
    """Where a relative path starts."""

    FOLDER = auto()
    """At `JobSpec.folder`, or in the checkout."""
    CURRENT = auto()
    """At the current folder of the process that plans the job."""


@dataclass(frozen=True, slots=True)
class Key:
    help: str = ""
    """If it is empty, only programs set the field, and it is neither an option nor a key of job files."""
    permission: Permission | None = None
    """None means that watched folders and uploads refuse the option."""
    read: ValueReader = str
    path: PathBase | None = None
    """It is set if the value is a path."""
    metavar: str = ""
    flag: str = ""
    """Its name on the command line and in job files, without dashes in front. The default follows from the field's name."""
    short: str = ""
    aliases: tuple[str, ...] = ()
    """Further names, like `flag`."""
    repeats: bool = False
    """It can be given several times, and its value is a tuple."""
    section: str = ""
    """The heading of the help that begins with this option."""
    before: str = ""
    """The field that it precedes in the help. New fields come last in the class, because programs may pass them by position."""
    of_pixels: bool = False
    """It has no effect on files that the renderer writes itself."""
    name: str = ""
    default: Any = None
    of_engine: bool = False
    negatable: bool = False

    @property
    def is_switch(self) -> bool:
        return self.read is bool


def key(default: Any, help: str = "", permission: Permission | None = None, **more: Any) -> Any:  # noqa: A002
    """Declare a field of `JobSpec`. `more` are further fields of `Key`."""
    read = {"read": bool} if isinstance(default, bool) else {}
    return dataclasses.field(default=default, metadata={_KEY: Key(help, permission, **read | more)})


def declared_keys(kind: Any) -> Iterator[Key]:
    """Yield a key for every field of a dataclass. One that `key` has not declared has no help and no permission."""
    for field in dataclasses.fields(kind):
        declared = field.metadata.get(_KEY, Key())
        default = field.default if field.default_factory is dataclasses.MISSING else field.default_factory()
        yield replace(
            declared, name=field.name, flag=declared.flag or field.name.replace("_", "-"), default=default
        )


def engine_keys(renderer: Engine[Any]) -> Iterator[Key]:
    """Yield the engine's own options. The files that they name are confined when the scene is planned."""
    hints = get_type_hints(renderer.options, include_extras=True)
    for field in filter(is_for_people, dataclasses.fields(renderer.options)):
        how, (kind, limits) = how_of(field), _kind(hints[field.name])
        chooses_scene = field.name == renderer.scene_option
        yield Key(
            f"{how.help} Repeat it to submit a job for each." if chooses_scene else how.help,
            _engine_permission(renderer, field.name),
            how.read or _reader(kind, limits),
            PathBase.FOLDER if "FILE" in how.metavar.split("|") else None,
            how.metavar,
            how.flag or field.name.replace("_", "-"),
            repeats=chooses_scene or (how.read is None and get_origin(kind) is tuple),
            section=how.section,
            name=field.name,
            default=() if chooses_scene else field.default,
            of_engine=True,
            negatable=how.negatable,
        )


def _engine_permission(renderer: Engine[Any], name: str) -> Permission:
    """Every engine that can run a scene's own code calls that option `allow_scripts`."""
    if name == "allow_scripts":
        return Permission.SCRIPTS
    return Permission.TEMPLATE if runs_template(renderer.name) and name == "template" else Permission.NONE


def _reader(kind: Any, limits: Range) -> ValueReader:
    if kind is bool:
        return bool
    if kind is int:
        return WholeNumber(int(limits.low), int(limits.high))
    if kind is float:
        return FiniteNumber(limits.low, limits.high)
    return str if kind is str or get_origin(kind) is tuple else OneOf(kind)


def _kind(hint: Any) -> tuple[Any, Range]:
    """Return the underlying type of a field, and its range if it is a number."""
    if get_origin(hint) in (Union, types.UnionType):
        (hint,) = (one for one in get_args(hint) if one is not type(None))
    limits = Range(-(2**63), 2**63 - 1)
    if get_origin(hint) is Annotated:
        hint, *notes = get_args(hint)
        limits = next((note for note in notes if isinstance(note, Range)), limits)
    return hint, limits
