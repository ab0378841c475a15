"""Reads a spec from the API or from Python. It takes the JSON form of `JobSpec`, and the keys and values of a job file."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from mesh.api.convert import BadValue, Json, from_json
from mesh.api.plain_options import check_resolution, options_from
from mesh.engines.contract import Engine
from mesh.errors import BadOption, MeshError, Mistakes
from mesh.jobs.spec.job_spec import BadSpec, JobSpec
from mesh.jobs.spec.keys import Key, engine_keys
from mesh.jobs.spec.options import FIELDS, guess_engine, implied_engine, read_value, with_values, written_keys
from mesh.jobs.spec.values import NameList, on_this_machine


def spec_from_json(body: Mapping[str, Json]) -> JobSpec:
    """Paths stay as they are. Raises BadSpec or BadOption for every unknown field and invalid value."""
    if not isinstance(body, dict):
        raise BadSpec(reason="body must be an object.")
    spec, mistakes, rest = JobSpec(), Mistakes(), dict(body)
    for name in ("files", "file", "engine", "options"):  # they decide which other keys there are
        with mistakes:
            if name in rest:
                first = FIELDS.get(name, FIELDS["files"])
                spec = replace(spec, **{first.name: _field(first, rest.pop(name))})
    renderer = _engine(
        replace(spec, engine=spec.engine or implied_engine((*rest, *spec.options), spec.files))
    )
    keys = written_keys(renderer)
    given = list(_written_options(renderer, spec.options))
    if rest.get("percent") and rest.get("resolution"):
        mistakes.add(BadSpec(reason="percent and resolution cannot be used together."))
    for name, value in rest.items():
        field, key = FIELDS.get(name), keys.get(name.replace("_", "-"))
        with mistakes:
            if field and not (field.of_pixels and key and key.of_engine and value != field.default):
                given.append((field, _field(field, value)))
            elif key is None:
                raise BadSpec(reason=f"There is no field {name[:64]}. The fields are: {', '.join(FIELDS)}.")
            elif value is not None:
                given.append((key, _read(key, value)))
    mistakes.tell()
    return with_values(spec, given)


def with_local_paths(spec: JobSpec) -> JobSpec:
    """Expand `~` and translate the paths of shared volumes, as the command does. Raises BadSpec."""

    def local(value: Any) -> Any:
        if isinstance(value, list | tuple):
            return type(value)(map(local, value))
        return on_this_machine(value) if isinstance(value, str) else value

    names = {name for key in engine_keys(_engine(spec)) if key.path for name in (key.name, key.flag)}
    try:
        paths = {
            name: local(getattr(spec, name)) for name, key in FIELDS.items() if key.path or name == "folder"
        }
        options = {name: local(value) if name in names else value for name, value in spec.options.items()}
    except ValueError as error:
        raise BadSpec(reason=f"{error}.") from error
    return replace(spec, options=options, **paths)


def _engine(spec: JobSpec) -> Engine[Any]:
    with suppress(MeshError):  # the planner reports it
        return guess_engine(spec.engine, spec.files)
    return guess_engine(None, spec.files)


def _written_options(renderer: Engine[Any], options: Mapping[str, Json]) -> Iterator[tuple[Key, Any]]:
    """Yield the engine's options that are valid only as a job file would have them. The planner reports invalid ones."""
    keys = {name: key for key in engine_keys(renderer) for name in (key.flag.replace("-", "_"), key.name)}
    for name, value in options.items():
        try:
            options_from(renderer, {name: value})
        except BadOption:
            with suppress(KeyError, BadSpec):
                key = keys[name.replace("-", "_")]
                yield replace(key, name=name), _read(key, value)


def _field(key: Key, given: Json) -> Any:
    try:
        value = getattr(from_json(JobSpec, {key.name: given}), key.name)
    except BadValue as error:
        if given is None or not (key.help or key.path):
            raise BadSpec(reason=f"{error}.") from error
        return _read(key, given)
    if value == key.default or (isinstance(key.read, NameList) and value == (key.read.nothing,)):
        return key.default
    if key.name == "resolution":
        check_resolution(value)
    elif key.path and "\0" in "".join(value):
        raise BadSpec(reason=f"{key.name} contains a null character.")
    elif key.name != "memory" and not (key.is_switch or isinstance(value, tuple)):  # its number is in bytes
        try:
            key.read(str(value))
        except ValueError as error:
            raise BadSpec(reason=f"{key.name}: {error}.") from error
    return value


def _read(key: Key, given: Json) -> Any:
    try:
        value = read_value(key, given)
    except ValueError as error:
        raise BadSpec(reason=error) from error
    return key.default if value is None else value
