"""An engine's options. One frozen dataclass defines the flags of `mesh submit`, their help, and their form in the manifest.

    @dataclass(frozen=True, slots=True)
    class Options:
        samples: Annotated[int, Range(1, 4096)] = option(64, "Per pixel.")
        camera: str = option("", "Camera of the scene. Default: its own choice.", metavar="NAME")
        device: Device | None = option(None, "What renders. Default: as the file says.")

A field is a bool, int, float, str, Enum, a tuple of str, or one of these or None. A number has a `Range`, which is
enforced whether the options come from the command line or from another node.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Sequence
from typing import Any, Protocol, TypeVar, runtime_checkable

from mesh.errors import MeshError
from mesh.model.extensible import feature_metadata
from mesh.model.features import Feature
from mesh.model.traits import MAX_OPTIONS
from mesh.wire.codec import BadMessage, decode_record, encode_record

_HOW = "option"

Options = TypeVar("Options")


class BadOptions(MeshError):
    """The {engine} engine on this machine cannot read the job's options: {reason}. Submit the job from a machine with the same version."""

    kind = "BadOptions"


@dataclasses.dataclass(frozen=True, slots=True)
class How:
    """How an option appears on the command line."""

    help: str
    metavar: str
    flag: str
    """The flag without its dashes, if it differs from the field's name."""
    section: str
    """The section of the help that begins with this option."""
    read: Callable[[str], Any] | None
    """A parser for a special syntax. It raises ValueError with the end of a sentence, such as `'x' is no layer`."""
    negatable: bool = False
    """A switch that also has a flag with `no-`, because its default depends on a setting."""


def option(
    default: Any,
    help: str,  # noqa: A002 - as everywhere
    *,
    metavar: str = "",
    flag: str = "",
    section: str = "",
    read: Callable[[str], Any] | None = None,
    feature: Feature | None = None,
    negatable: bool = False,
) -> Any:
    """A field of an engine's options, with its default.

    An option that is added to one of our own engines goes last and names a new `feature`. A job that sets it then runs
    only on nodes that know it, and all other jobs keep their bytes. An engine from another package changes the names of
    its builds instead.
    """
    how = How(help, metavar, flag, section, read, negatable)
    added = {} if feature is None else feature_metadata(feature)
    return dataclasses.field(default=default, metadata={_HOW: how, **added})


def how_of(field: dataclasses.Field[Any]) -> How:
    """Return the metadata that `option` attached to a field."""
    how = field.metadata[_HOW]
    assert isinstance(how, How)
    return how


def is_for_people(field: dataclasses.Field[Any]) -> bool:
    """Whether users can set the field. A plain field is internal, and the engine sets it when it plans the job."""
    return _HOW in field.metadata


def chosen_options(options: Any) -> dict[str, object]:
    """The options that users can set and that differ from their defaults, by their flags."""
    return {
        how_of(field).flag or field.name.replace("_", "-"): getattr(options, field.name)
        for field in dataclasses.fields(options)
        if is_for_people(field) and getattr(options, field.name) != field.default
    }


def pack(options: object) -> bytes:
    """Encode options for a manifest. Equal options give equal bytes."""
    return encode_record(options)


def unpack(kind: type[Options], data: bytes, engine: str) -> Options:
    """Decodes the options. Raises BadOptions, also for an unknown option: ignoring it would render something else."""
    try:
        return decode_record(kind, data, MAX_OPTIONS, strict=True)
    except BadMessage as error:
        raise BadOptions(engine=engine, reason=error) from None


@runtime_checkable
class DependsOnFrames(Protocol):
    """An engine has this method if its planned options depend on the requested frames."""

    def for_frames(self, options: Any, frames: Sequence[int]) -> Any:
        """Return the options for these frames of a job. Some of the job's own frames must still look as they did."""
        ...
